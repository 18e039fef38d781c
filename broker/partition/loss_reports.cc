#include "broker/partition/loss_reports.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "barnabas/v1/cluster_admin.pb.h"
#include "proto/types/text.h"

namespace barnabas::broker {

LossReports::Loss LossReports::OfDeletedJobs(const std::string& queue,
                                             const std::string& topic) {
  return {"queue " + queue,
          "the deletion of topic " + topic + " has removed unfinished jobs",
          "produce them again, or restore the topic from a backup; redriven "
          "jobs are still in the dead-letter topic, see "
          "docs/reference/queue-details.md"};
}

bool LossReports::IsPending(const Loss& loss) {
  absl::MutexLock lock(&mutex_);
  return std::any_of(pending_.begin(), pending_.end(),
                     [&](const Pending& each) { return each.loss == loss; });
}

void LossReports::Add(Loss loss) {
  LOG(ERROR) << "Records may be lost ("
             << (loss.subject.empty() ? "this broker" : loss.subject)
             << "): " << loss.message;
  // The texts may contain names that clients have chosen.
  for (std::string* text : {&loss.subject, &loss.message, &loss.hint})
    *text = ToUtf8(text->substr(0, kTextBytesMax));
  absl::MutexLock lock(&mutex_);
  if (pending_.size() >= kPendingMax) {
    loss = {.message = "it has found more losses than are listed",
            .hint = "read its log"};
  }
  std::erase_if(pending_,
                [&](const Pending& each) { return each.loss == loss; });
  pending_.push_back({std::move(loss), ++added_});
}

void LossReports::Fill(bool stores, absl::Duration now,
                       internal::v1::BrokerHeartbeat& heartbeat) {
  absl::MutexLock lock(&mutex_);
  sent_ = added_;
  std::erase_if(pending_, [now](const Pending& each) {
    return now - each.first_warned.value_or(now) > kWarningTime;
  });
  for (Pending& each : pending_) {
    const auto describe = [&each](auto* report) {
      report->set_subject(each.loss.subject);
      report->set_message(each.loss.message);
      report->set_hint(each.loss.hint);
    };
    if (stores) {
      describe(heartbeat.add_losses());
      heartbeat.set_last_loss(each.number);
      continue;
    }
    each.first_warned = each.first_warned.value_or(now);
    auto* const finding = heartbeat.mutable_faults()->add_findings();
    describe(finding);
    finding->set_level(v1::HEALTH_LEVEL_WARNING);
    finding->set_kind(v1::HEALTH_KIND_RECORDS_LOST);
  }
}

bool LossReports::HasNews() {
  absl::MutexLock lock(&mutex_);
  return sent_ < added_;
}

void LossReports::OnReply(const internal::v1::BrokerHeartbeatReply& reply) {
  absl::MutexLock lock(&mutex_);
  std::erase_if(pending_, [&](const Pending& each) {
    return each.number <= reply.last_stored_loss();
  });
}

}  // namespace barnabas::broker
