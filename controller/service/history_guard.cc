#include "controller/service/history_guard.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/image/data_origin.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/host_port.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::controller {
namespace {

constexpr size_t kAwaitedNamesMax = 10;

std::string NameOf(NodeId node, bool broker) {
  return absl::StrCat(broker ? "broker " : "controller ", node.value());
}

absl::Status MetadataOutdated(const std::map<NodeId, bool>& witnesses) {
  const std::string node =
      NameOf(witnesses.begin()->first, witnesses.begin()->second);
  return MakeError(
      ErrorCode::kVersionMismatch,
      absl::StrCat("the controllers lack metadata that ", node,
                   " has: they were restored from older copies or lost their "
                   "disks, and they accept no brokers and no changes"),
      "start all controllers and brokers, then: barnabas quorum recover");
}

absl::Status OtherHistory(NodeId node, bool broker) {
  const std::string name = NameOf(node, broker);
  return MakeError(
      ErrorCode::kVersionMismatch,
      absl::StrCat(
          name,
          " is refused: it has metadata that the active controller and most "
          "brokers lack, so its data directory does not belong to theirs"),
      absl::StrCat("start ", name, " with an empty directory",
                   broker ? "; to continue with its data instead: barnabas "
                            "quorum recover --from "
                          : ", then: barnabas quorum replace ",
                   node.value()));
}

}  // namespace

void HistoryGuard::Start() {
  deps_.driver->Subscribe([this](const CommittedStep& step) {
    if (image::RecoveredAt(step.after) > image::RecoveredAt(step.before)) {
      deps_.driver->Suspend(absl::OkStatus());
    }
  });
}

bool HistoryGuard::MostBrokersRunWithout(const Nodes& doubted) const {
  const int64_t running = std::count_if(
      running_from_.begin(), running_from_.end(), [&](const auto& each) {
        return each.second <= doubted_since_ &&
               !doubted.contains(NodeId(each.first.value()));
      });
  return 2 * running > deps_.driver->image().totals().brokers;
}

void HistoryGuard::Refuse(Nodes nodes) {
  for (const auto& [node, broker] : nodes) {
    const absl::Status why = OtherHistory(node, broker);
    LOG(ERROR) << why.message() << "; " << HintOf(why);
  }
  refused_.merge(nodes);
}

void HistoryGuard::SettleDoubts() {
  if (!witnesses_.empty() &&
      deps_.driver->suspension() == MetadataOutdated(witnesses_) &&
      MostBrokersRunWithout(witnesses_)) {
    LOG(WARNING) << "The metadata is not outdated: most brokers run with it";
    deps_.driver->Suspend(absl::OkStatus());
    Refuse(std::exchange(witnesses_, {}));
  }
  if (doubted_.empty()) return;
  if (MostBrokersRunWithout(doubted_)) {
    return Refuse(std::exchange(doubted_, {}));
  }
  const int64_t differing =
      std::count_if(doubted_.begin(), doubted_.end(),
                    [](const auto& each) { return each.second; });
  if (2 * differing < deps_.driver->image().totals().brokers &&
      deps_.loop->clock().Monotonic() - doubted_since_ < kSecondBrokerWait) {
    return;
  }
  witnesses_ = std::exchange(doubted_, {});
  const absl::Status outdated = MetadataOutdated(witnesses_);
  LOG(ERROR) << "The metadata is outdated: " << outdated.message()
             << "; to repair it, " << HintOf(outdated);
  deps_.driver->Suspend(outdated);
}

absl::Status HistoryGuard::Require(NodeId node, bool broker,
                                   Condition condition) {
  ActiveDriver* const driver = deps_.driver;
  SettleDoubts();
  if (condition(driver->image())) return absl::OkStatus();
  RETURN_IF_ERROR(driver->CheckNotSuspended());
  if (refused_.contains(node)) return OtherHistory(node, broker);
  if (driver->leading() && !doubted_.contains(node) &&
      !std::exchange(confirming_, true)) {
    driver->ReadCurrent(
        [this, driver, node, broker,
         condition = std::move(condition)](const absl::Status& current) {
          confirming_ = false;
          if (!current.ok() || condition(driver->image())) return;
          if (doubted_.empty())
            doubted_since_ = deps_.loop->clock().Monotonic();
          doubted_.emplace(node, broker);
          SettleDoubts();
        });
  }
  return MakeError(
      ErrorCode::kControllerNotAvailable,
      absl::StrCat("this controller does not have all metadata of ",
                   NameOf(node, broker), " yet"),
      "call another controller, or try again");
}

absl::Status HistoryGuard::CheckBroker(BrokerId id,
                                       const internal::v1::DataOrigin& origin) {
  if (origin.has_position()) {
    RETURN_IF_ERROR(Require(
        NodeId(id.value()), /*broker=*/true,
        [position = origin.position()](const image::ClusterImage& image) {
          return image::Continues(image::HistoryOf(image), position);
        }));
  }
  return absl::OkStatus();
}

absl::Status HistoryGuard::CheckRegistration(
    const internal::v1::RegisterBroker& broker) {
  if (broker.cluster_id() != deps_.cluster_id.ToString()) {
    return absl::OkStatus();
  }
  const BrokerId id(broker.broker_id());
  for (const internal::v1::BrokerEndpoint& endpoint : broker.endpoints()) {
    if (endpoint.listener() != "client") continue;
    if (callers_.size() < kBrokersMax || callers_.contains(id)) {
      callers_[id] = JoinHostPort(endpoint.host(), endpoint.port());
    }
  }
  const quorum::QuorumFacts facts = deps_.quorum->facts();
  if (broker.origin().has_position() && facts.log_end == LogIndex(0) &&
      !facts.leader.has_value()) {
    return MakeError(ErrorCode::kNotFormatted,
                     absl::StrCat("the metadata log of controller ",
                                  deps_.self.value(), " is empty"),
                     "call another controller");
  }
  const image::ClusterImage image = deps_.driver->image();
  if (!deps_.driver->leading() ||
      !image::CheckDataOrigin(image, id, broker.origin()).ok()) {
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(CheckBroker(id, broker.origin()));
  // The clean-stop marker names an entry too, and does not depend on the
  // broker's copy of the metadata.
  RETURN_IF_ERROR(Require(
      NodeId(id.value()), /*broker=*/true,
      [id, epoch = broker.previous_epoch()](const image::ClusterImage& now) {
        const image::BrokerState* const known = now.FindBroker(id);
        return known == nullptr || known->epoch.value() >= epoch;
      }));
  const image::BrokerState* const known = image.FindBroker(id);
  // A broker that continues to run has its position in memory.
  const bool starts = known == nullptr ||
                      known->incarnation.ToString() != broker.incarnation_id();
  if (!starts) {
    running_from_.try_emplace(id, -absl::InfiniteDuration());
    SettleDoubts();
  }
  RETURN_IF_ERROR(deps_.driver->CheckNotSuspended());
  if (agreeing_.size() < 2) agreeing_.insert(id);
  if (known != nullptr && restored_) compared_.insert(NodeId(id.value()));
  if (starts && !doubted_.empty()) {
    return MakeError(
        ErrorCode::kControllerNotAvailable,
        absl::StrCat("this controller may lack metadata of ",
                     NameOf(doubted_.begin()->first, doubted_.begin()->second)),
        "try again");
  }
  if (starts) RETURN_IF_ERROR(AwaitAllNodes());
  if (doubted_.empty()) SettleRestore();
  if (starts && broker.origin().has_partitions())
    RETURN_IF_ERROR(AwaitSecondBroker(id));
  refused_.erase(NodeId(id.value()));
  if (running_from_.size() < kBrokersMax) {
    running_from_.try_emplace(
        id, deps_.loop->clock().Monotonic() + kSecondBrokerWait);
  }
  return absl::OkStatus();
}

absl::Status HistoryGuard::CheckNoNodeIsAwaited() const {
  if (!restored_ || !deps_.driver->leading() || !running_from_.empty())
    return absl::OkStatus();
  std::vector<std::string> absent;
  const auto expect = [&](NodeId node, bool broker) {
    if (node != deps_.self && !compared_.contains(node))
      absent.push_back(NameOf(node, broker));
  };
  const image::ClusterImage image = deps_.driver->image();
  for (const image::VoterState& voter : image.voters())
    expect(voter.id, /*broker=*/false);
  image.ForEachBroker([&](const image::BrokerState& broker) {
    expect(NodeId(broker.id.value()), /*broker=*/true);
  });
  if (absent.empty()) return absl::OkStatus();
  // The text must fit into the status of a call.
  if (absent.size() > kAwaitedNamesMax) {
    absent.resize(kAwaitedNamesMax);
    absent.emplace_back("and others");
  }
  return MakeError(
      ErrorCode::kVersionMismatch,
      absl::StrCat("the controllers were restored from copies, and wait for "
                   "nodes that may have newer metadata: ",
                   absl::StrJoin(absent, ", ")),
      image::kAwaitedNodesHint);
}

absl::Status HistoryGuard::AwaitAllNodes() {
  absl::Status complete = CheckNoNodeIsAwaited();
  if (complete.ok()) return complete;
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (!waiting_since_.has_value()) waiting_since_ = now;
  if (now - *waiting_since_ >= kSecondBrokerWait) return complete;
  // Nodes that start together should log no error.
  return MakeError(ErrorCode::kControllerNotAvailable,
                   std::string(complete.message()), "try again");
}

void HistoryGuard::OnPingAfterRestore(NodeId peer,
                                      const internal::v1::PeerPing& ping) {
  if (!restored_ || !ping.has_position()) return;
  const internal::v1::MetadataHistory history =
      image::HistoryOf(deps_.driver->image());
  if (!image::Includes(history, ping.position())) return;
  if (deps_.quorum->facts().leader == peer && !ping.restored())
    return SettleRestore();
  // With an earlier position, the peer may still be replaying a longer log.
  if (deps_.driver->leading() &&
      ping.position().version() >= history.spans().rbegin()->begin())
    compared_.insert(peer);
}

void HistoryGuard::SettleRestore() {
  if (!restored_) return;
  // If the workers are busy, the next ping or registration tries again.
  restored_ =
      !deps_.workers->Run([restore = deps_.restore] { restore->Settle(); });
}

absl::Status HistoryGuard::AwaitSecondBroker(BrokerId id) {
  if (agreeing_.size() > 1 || deps_.driver->image().totals().brokers < 2) {
    return absl::OkStatus();
  }
  const absl::Duration now = deps_.loop->clock().Monotonic();
  if (!waiting_since_.has_value()) waiting_since_ = now;
  if (now - *waiting_since_ >= kSecondBrokerWait) return absl::OkStatus();
  return MakeError(
      ErrorCode::kControllerNotAvailable,
      absl::StrCat("broker ", id.value(), " waits up to ",
                   absl::FormatDuration(kSecondBrokerWait),
                   " until a second broker confirms the controllers' metadata"),
      "try again");
}

bool HistoryGuard::Admits(NodeId peer,
                          const internal::v1::RaftMessage& message) {
  if (message.has_append_reply() || message.has_snapshot_reply()) return true;
  const image::ClusterImage image = deps_.driver->image();
  replayed_ =
      replayed_ || image.version().Next() >= deps_.quorum->committed_end();
  // Raft repeats its messages.
  if (!replayed_) return false;
  const internal::v1::MetadataHistory& position = message.position();
  if (position.recovered_at() < image::RecoveredAt(image).value()) return false;
  const bool leads =
      message.has_append_request() || message.has_snapshot_chunk();
  if (!leads || !image::Contradicts(image, position)) return true;
  deps_.quorum->Withdraw(
      peer,
      std::min(image.version(), LogIndex(position.spans().rbegin()->begin())));
  return false;
}

void HistoryGuard::OnPeerPosition(
    const raft::ReplicaKey& peer,
    const internal::v1::MetadataHistory& position) {
  if (!deps_.driver->leading()) {
    const int64_t recovered = position.recovered_at();
    if (recovered > image::RecoveredAt(deps_.driver->image()).value() &&
        std::exchange(logged_recovery_, recovered) != recovered) {
      LOG(WARNING) << "Controller " << peer.id
                   << " has metadata from a later `quorum recover` than this "
                      "controller. If a controller leads, it repairs this, "
                      "after `barnabas quorum add` if this one is no voter. "
                      "Otherwise: barnabas quorum recover";
    }
    return deps_.quorum->OnCommittedElsewhere(LogIndex(position.version()));
  }
  const image::ClusterImage image = deps_.driver->image();
  for (const image::VoterState& voter : image.voters()) {
    if (voter.id != peer.id || voter.directory != peer.directory) continue;
    // The result matters only to a caller that waits for an answer.
    Require(peer.id, /*broker=*/false,
            [position](const image::ClusterImage& now) {
              return image::Continues(image::HistoryOf(now), position);
            })
        .IgnoreError();
  }
}

}  // namespace barnabas::controller
