#include "tools/cli/queue/unfinished_jobs.h"

#include <algorithm>
#include <cstdint>
#include <set>

#include "absl/strings/str_cat.h"
#include "client/admin/queue_admin.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::cli {

std::string UnfinishedJobsText(const v1::DescribeQueueResponse& queue,
                               const std::string& topic) {
  int64_t jobs = 0;
  bool is_known = true;
  for (const v1::QueueProgress& one : queue.partitions()) {
    if (one.topic() != topic) continue;
    jobs += one.backlog() + one.leased() + one.delayed() + one.dead();
    // The backlog leaves out the records behind an open transaction.
    is_known &= !one.has_error() &&
                one.obstacle().code() != v1::ERROR_CODE_TRANSACTION_BUSY;
  }
  if (is_known && jobs == 0) return "";
  return absl::StrCat(
      "queue ", queue.queue().name(),
      is_known ? absl::StrCat(" has ", jobs) : " may have",
      is_known && jobs == 1 ? " unfinished job" : " unfinished jobs",
      " in topic ", topic, ", which will never run");
}

std::vector<std::string> WarningsForDeletion(
    client::ClientOptions options, const std::vector<std::string>& topics) {
  constexpr absl::Duration kLookupTimeout = absl::Seconds(5);
  options.request_timeout = std::min(options.request_timeout, kLookupTimeout);
  client::QueueAdmin queues(options);
  const auto listed = queues.ListAllQueues();
  // Such a cluster has no queues.
  if (CodeOf(listed.status()) == ErrorCode::kUnsupportedFeature ||
      absl::IsUnimplemented(listed.status()))
    return {};
  const v1::ListQueuesResponse all = listed.value_or(v1::ListQueuesResponse());
  absl::Status failure = listed.status();
  if (!all.errors().empty()) failure = FromProto(all.errors(0));
  const std::set<std::string> deleted(topics.begin(), topics.end());
  std::vector<std::string> warnings;
  for (const v1::QueueSummary& queue : all.queues()) {
    if (deleted.contains(queue.dead_letter_topic())) {
      warnings.push_back(absl::StrCat("topic ", queue.dead_letter_topic(),
                                      " holds the dead letters of queue ",
                                      queue.name()));
    }
    if (std::none_of(queue.topics().begin(), queue.topics().end(),
                     [&](const auto& each) { return deleted.contains(each); }))
      continue;
    v1::DescribeQueueRequest request;
    request.set_queue(queue.name());
    const auto described = queues.DescribeQueue(request);
    failure.Update(described.status());
    for (const std::string& topic : queue.topics()) {
      if (described.ok() && deleted.contains(topic))
        warnings.push_back(UnfinishedJobsText(*described, topic));
    }
  }
  std::erase(warnings, "");
  if (!failure.ok()) {
    warnings.push_back(absl::StrCat(
        "it is not known whether queues have unfinished jobs in these topics: ",
        failure.message()));
  }
  return warnings;
}

}  // namespace barnabas::cli
