#include "broker/remote/remote_context.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "metadata/config/effective.h"
#include "metadata/config/tiering.h"
#include "metadata/image/image_parts.h"
#include "proto/types/error.h"
#include "proto/types/internal_topics.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {

std::set<TopicId> BackedUpTopics(const image::ClusterImage& image) {
  std::set<TopicId> topics;
  bool tiered = false;
  image.ForEachTopic([&](const image::TopicState& each) {
    if (!config::IsTiered(image, each)) return;
    tiered = true;
    if (config::TieringOf(image, each).IsBackedUp()) topics.insert(each.id);
  });
  for (const char* name : {kOffsetsTopic, kTransactionsTopic}) {
    const image::TopicState* const topic = image.FindTopic(name);
    if (topic != nullptr && tiered) topics.insert(topic->id);
  }
  return topics;
}

bool HasObjects(const image::ClusterImage& image) {
  bool found = !image.remote_store().source().empty();
  image.parts()->remote.ForEach(
      [&](const TopicPartition&, const image::RemoteLink& each) {
        found |= !each->manifest().empty();
      });
  return found;
}

std::optional<archive::PointName> NewestPointOf(
    const image::ClusterImage& image) {
  const image::RemoteStore& store = image.remote_store();
  return archive::PointName::Parse(store.point().empty() ? store.source()
                                                         : store.point());
}

std::vector<BrokerId> UnfencedBrokers(const image::ClusterImage& image) {
  std::vector<BrokerId> brokers;
  image.ForEachBroker([&](const image::BrokerState& each) {
    if (!each.fenced) brokers.push_back(each.id);
  });
  return brokers;
}

absl::Status NotYet(const std::string& why) {
  return MakeError(ErrorCode::kVersionMismatch, why,
                   "check that all brokers run and are in sync");
}

absl::Status SilentStore() {
  return MakeError(ErrorCode::kRemoteUnavailable, "the store does not answer",
                   "check the store, its mount and the network");
}

absl::Duration TransferTimeout(int64_t bytes) {
  constexpr int64_t kSlowBytesPerSecond = 256 * kKiB;
  return absl::Seconds(20 + bytes / kSlowBytesPerSecond);
}

void ByteRate::Charge(int64_t bytes, int64_t rate, absl::Duration now) {
  const absl::Duration owed =
      std::max(Delay(now), absl::ZeroDuration()) * std::exchange(rate_, rate) +
      absl::Seconds(bytes);
  paid_ = rate <= 0 ? absl::ZeroDuration()
                    : now + absl::Trunc(owed / rate, absl::Microseconds(1));
}

void RemoteContext::RunOnWorker(env::Task work) const {
  env::RunOnWorker(loop.get(), workers, absl::Milliseconds(20),
                   std::move(work));
}

void RemoteContext::Suspect(const std::string& name) {
  // A read-only cluster has no keeper, and another store proves nothing.
  if (MayWrite()) damage_.Suspect(name);
}

void RemoteContext::set_access(const absl::Status& access) {
  access_ = access;
  failing_since_ =
      access.ok() ? absl::InfiniteDuration() : std::min(failing_since_, Now());
}

absl::Duration RemoteContext::CheckInterval() const {
  return std::min(
      kCheckIntervalMax,
      absl::Milliseconds(
          config::ClusterConfigOf(image()).remote_point_interval_ms()));
}

void RemoteContext::CallWithin(BrokerId broker, RemoteCall call,
                               absl::Duration timeout,
                               const RemoteReply& done) const {
  call.set_version(image().version().value());
  SubjectCall envelope;
  envelope.set_subject(SubjectCall::SUBJECT_REMOTE);
  envelope.set_broker_id(broker.value());
  envelope.set_once(true);
  envelope.set_body(call.SerializeAsString());
  peers->CallSubject(
      std::move(envelope), timeout,
      On([broker, done](const absl::StatusOr<std::string>& body) {
        if (!body.ok())
          return done(
              WithContext(body.status(), "broker " + broker.ToString()));
        RemoteAnswer answer;
        answer.ParseFromString(*body) ? done(std::move(answer))
                                      : done(MalformedPeerMessage());
      }));
}

void RemoteContext::Propose(internal::v1::PartitionProposal proposal,
                            const archive::Done& done) const {
  reporter->Propose(std::move(proposal), On([done](const absl::Status& status,
                                                   bool) { done(status); }));
}

void RemoteContext::ProposeStore(
    image::RemoteStore next, const archive::Result<image::ClusterImage>& done) {
  next.set_attempt(Draw());
  internal::v1::PartitionProposal proposal;
  *proposal.mutable_store() = next;
  // A repeated proposal is refused although it is committed, so only the
  // metadata tells the result.
  Propose(proposal, [=, this](const absl::Status& status) {
    Await([=,
           this] { return image().remote_store().version() != next.version(); },
          [=, this] {
            const image::ClusterImage now = image();
            if (now.remote_store().attempt() == next.attempt())
              return done(now);
            done(status.ok() ? NotYet("the metadata does not show the proposal")
                             : status);
          });
  });
}

void RemoteContext::Await(std::function<bool()> condition,
                          std::function<void()> done, int polls) {
  constexpr int kPollsMax = 63;
  if (polls == kPollsMax || condition()) return done();
  loop->After(absl::Milliseconds(polls + 1),
              [this, polls, condition = std::move(condition),
               done = std::move(done)]() mutable {
                Await(std::move(condition), std::move(done), polls + 1);
              });
}

void RemoteContext::ChargeUpload(int64_t bytes) {
  upload_rate_.Charge(bytes,
                      config::BrokerConfigOf(image(), self)
                          .remote_upload_max_bytes_per_second(),
                      Now());
}

bool RemoteContext::PostponeUpload(env::Task again) const {
  const absl::Duration delay = UploadDelay();
  if (delay <= absl::ZeroDuration()) return false;
  loop->After(std::min(delay, absl::Seconds(1)), std::move(again));
  return true;
}

internal::v1::Bundle RemoteContext::BeginBundle(int64_t stamp, int64_t size) {
  ChargeUpload(size);
  internal::v1::Bundle bundle;
  bundle.set_name(archive::BundleName(stamp, Draw()));
  bundle.set_size(size);
  bundle.set_time_ms(WallMs());
  return bundle;
}

void RemoteContext::Note(const std::string& what, const absl::Status& status,
                         v1::HealthKind kind) {
  const absl::MutexLock lock(&mutex_);
  if (status.ok()) {
    const auto ended = problems_.extract(what);
    LOG_IF(INFO, !ended.empty() && ended.mapped().logged)
        << "This problem has ended: " << what;
    return;
  }
  VLOG(1) << what << ": " << status.message();
  Problem& problem = problems_.try_emplace(what, Problem{Now()}).first->second;
  problem.kind = kind;
  problem.status = status;
}

void RemoteContext::AddFindings(internal::v1::BrokerFaults* faults) {
  const absl::MutexLock lock(&mutex_);
  std::map<v1::HealthKind, int> counts;
  for (auto& [what, problem] : problems_) {
    if (Now() - problem.since < kPatience ||
        ++counts[problem.kind] > kFindingsMax)
      continue;
    internal::v1::BrokerFinding& finding = *faults->add_findings();
    const bool critical = problem.kind == v1::HEALTH_KIND_REMOTE_DAMAGED ||
                          problem.kind == v1::HEALTH_KIND_REMOTE_FOREIGN;
    finding.set_level(critical ? v1::HEALTH_LEVEL_CRITICAL
                               : v1::HEALTH_LEVEL_WARNING);
    finding.set_kind(problem.kind);
    finding.set_message(
        ToUtf8(absl::StrCat(what, ": ", problem.status.message())));
    finding.set_hint(ToUtf8(HintOf(problem.status)));
    LOG_IF(WARNING, !std::exchange(problem.logged, true)) << finding.message();
  }
}

}  // namespace barnabas::broker
