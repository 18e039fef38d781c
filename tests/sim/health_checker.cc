#include "tests/sim/health_checker.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "controller/service/health_inputs.h"
#include "metadata/view/health_view.h"
#include "proto/types/internal_topics.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kHealthInterval = absl::Milliseconds(500);

bool HasKindAmong(const v1::HealthFinding& finding,
                  std::initializer_list<v1::HealthKind> kinds) {
  return std::find(kinds.begin(), kinds.end(), finding.kind()) != kinds.end();
}

bool IsAboutTopic(const v1::HealthFinding& finding, const std::string& name) {
  return finding.subject() == "topic " + name;
}

// Returns true if the finding leads an operator to a possible cause of the
// stall. `image` has the partition of the subject.
bool ExplainsStall(const v1::HealthFinding& finding,
                   const HealthChecker::Subject& subject,
                   const image::ClusterImage& image) {
  using Work = HealthChecker::Work;
  if (finding.hint().empty() || finding.kind() == v1::HEALTH_KIND_RECORDS_LOST)
    return false;
  if (IsAboutTopic(finding, image.FindTopic(subject.partition.topic)->name))
    return true;
  if (subject.work == Work::kQueue &&
      finding.subject() == "queue " + subject.queue)
    return true;
  if (HasKindAmong(finding, {v1::HEALTH_KIND_PARTITION_UNAVAILABLE,
                             v1::HEALTH_KIND_UNDER_MIN_ISR})) {
    // Queues store their progress in the first topic. Queues and uploads stop
    // at a transaction that cannot end.
    return (subject.work == Work::kQueue &&
            IsAboutTopic(finding, kOffsetsTopic)) ||
           (subject.work != Work::kPartition &&
            IsAboutTopic(finding, kTransactionsTopic));
  }
  const auto& replicas = image.FindPartition(subject.partition)->replicas;
  if (std::none_of(replicas.begin(), replicas.end(), [&](BrokerId id) {
        return finding.subject() == "broker " + id.ToString();
      }))
    return false;
  if (finding.kind() == v1::HEALTH_KIND_REMOTE_BEHIND)
    return subject.work == Work::kUpload;
  if (HasKindAmong(finding, {v1::HEALTH_KIND_REMOTE_UNAVAILABLE,
                             v1::HEALTH_KIND_REMOTE_DAMAGED,
                             v1::HEALTH_KIND_REMOTE_FOREIGN}))
    return subject.work != Work::kPartition;
  return HasKindAmong(
      finding, {v1::HEALTH_KIND_BROKER_FENCED, v1::HEALTH_KIND_BROKER_ISOLATED,
                v1::HEALTH_KIND_DISK_FULL, v1::HEALTH_KIND_DISK_STALLED,
                v1::HEALTH_KIND_DISK_FAILED, v1::HEALTH_KIND_LOG_DAMAGED});
}

std::string NameOfWork(const HealthChecker::Subject& subject) {
  switch (subject.work) {
    case HealthChecker::Work::kPartition:
      return "the replication";
    case HealthChecker::Work::kQueue:
      return "the queue " + subject.queue;
    case HealthChecker::Work::kUpload:
      return "the upload";
  }
  return "";
}

std::string LineOfFinding(const v1::HealthFinding& finding) {
  return absl::StrCat("\n  ", v1::HealthKind_Name(finding.kind()), " ",
                      finding.subject(), ": ", finding.message());
}

std::string TextOfHealth(const v1::CheckHealthResponse& health) {
  if (health.healthy()) return ", but the cluster is healthy";
  std::string text = ", but no finding concerns that:";
  for (const auto& finding : health.findings()) text += LineOfFinding(finding);
  return text;
}

}  // namespace

void HealthChecker::OnWaiting(const Subject& subject) {
  const absl::Duration now = deps_.clock->Monotonic();
  stalls_.try_emplace(subject, Stall{now, now + kStallMax});
}

void HealthChecker::OnLost(const TopicPartition& partition) {
  if (lost_.insert(partition).second)
    unreported_[partition] = deps_.clock->Monotonic() + kStallMax;
}

ControllerNode* HealthChecker::Active() const {
  ControllerNode* const leader = LeaderAmong(*deps_.controllers);
  return leader != nullptr && leader->driver().core().CheckReady().ok()
             ? leader
             : nullptr;
}

v1::CheckHealthResponse HealthChecker::Ask() const {
  if (ControllerNode* const node = Active()) {
    return view::CheckHealth(
        node->driver().image(),
        controller::HealthInputsOf(node->driver().core(), &node->quorum()));
  }
  // The command line makes this finding from the error of its call.
  v1::CheckHealthResponse health;
  v1::HealthFinding& finding = *health.add_findings();
  finding.set_level(v1::HEALTH_LEVEL_CRITICAL);
  finding.set_kind(v1::HEALTH_KIND_NO_CONTROLLER);
  finding.set_subject("controllers");
  finding.set_message("no controller leads");
  return health;
}

void HealthChecker::Check() {
  const absl::Duration now = deps_.clock->Monotonic();
  if (now < check_at_) return;
  check_at_ = now + kHealthInterval;
  if (unreported_.empty() &&
      std::all_of(stalls_.begin(), stalls_.end(), [&](const auto& each) {
        return each.second.deadline > now + kGapMax;
      }))
    return;
  const auto extend = [now](absl::Duration& deadline) {
    deadline = std::max(deadline, now + kGapMax);
  };
  ControllerNode* const node = Active();
  if (node == nullptr) {
    for (auto& [subject, stall] : stalls_) extend(stall.deadline);
    for (auto& [partition, deadline] : unreported_) extend(deadline);
    return;
  }
  const image::ClusterImage image = node->driver().image();
  const v1::CheckHealthResponse health = Ask();
  const auto reports = [&health](const auto& matches) {
    return std::any_of(health.findings().begin(), health.findings().end(),
                       matches);
  };
  for (auto& each : stalls_) {
    const Subject& subject = each.first;
    Stall& stall = each.second;
    // A deleted topic has no work.
    if (image.FindPartition(subject.partition) == nullptr) continue;
    if (reports([&](const auto& finding) {
          return ExplainsStall(finding, subject, image);
        })) {
      extend(stall.deadline);
      if (now - stall.since >= kStallMax && !std::exchange(stall.counted, true))
        ++counts_.reported_stalls;
    } else if (now >= stall.deadline) {
      return deps_.violations->Break(absl::StrCat(
          "H1: ", NameOfWork(subject), " of ",
          image.FindTopic(subject.partition.topic)->name,
          " has been stalled for ", absl::ToInt64Seconds(now - stall.since),
          " s", TextOfHealth(health)));
    }
  }
  for (auto [partition, deadline] : std::exchange(unreported_, {})) {
    const image::TopicState* const topic = image.FindTopic(partition.topic);
    if (topic == nullptr) continue;
    const auto has = [&](v1::HealthKind kind) {
      return reports([&](const v1::HealthFinding& finding) {
        return finding.kind() == kind && IsAboutTopic(finding, topic->name);
      });
    };
    if (has(v1::HEALTH_KIND_RECORDS_LOST)) {
      ++counts_.reported_losses;
      continue;
    }
    // The controller records the loss when it elects the next leader.
    if (has(v1::HEALTH_KIND_PARTITION_UNAVAILABLE)) extend(deadline);
    unreported_[partition] = deadline;
    if (now >= deadline) {
      deps_.violations->Break(absl::StrCat(
          "H2: ", topic->name, " has lost records", TextOfHealth(health)));
    }
  }
}

std::string HealthChecker::Settle() {
  Check();
  std::string text;
  for (const auto& [partition, deadline] : unreported_)
    absl::StrAppend(&text, "\n  no finding has the loss of ",
                    partition.ToString());
  const v1::CheckHealthResponse health = Ask();
  for (const v1::HealthFinding& finding : health.findings()) {
    // After a step of its clock, a broker does not sweep for a day.
    const bool delays_sweep =
        finding.kind() == v1::HEALTH_KIND_REMOTE_BEHIND &&
        absl::StrContains(finding.message(), "is in doubt");
    if (!delays_sweep &&
        !HasKindAmong(finding, {v1::HEALTH_KIND_RECORDS_LOST,
                                v1::HEALTH_KIND_CLOCK_CHANGED,
                                v1::HEALTH_KIND_CLOCK_DIFFERS}))
      text += LineOfFinding(finding);
  }
  return text;
}

}  // namespace barnabas::sim
