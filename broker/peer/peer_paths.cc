#include "broker/peer/peer_paths.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/host_port.h"

namespace barnabas::broker {
namespace {

using PeerResult = absl::StatusOr<transaction::Answer>;

absl::Status NoPathTo(BrokerId broker, const std::string& why) {
  return MakeError(ErrorCode::kBrokerNotAvailable,
                   absl::StrCat("broker ", broker.value(), " ", why),
                   "`barnabas cluster health`");
}

bool HasReachedPeer(const PeerResult& result) {
  return result.ok() ||
         CodeOf(result.status()) != ErrorCode::kBrokerNotAvailable;
}

transaction::Call WrapDetour(uint64_t number,
                             const internal::v1::DetourCall& detour) {
  transaction::Call call;
  call.set_number(number);
  call.mutable_subject()->set_subject(
      internal::v1::SubjectCall::SUBJECT_DETOUR);
  call.mutable_subject()->set_once(true);
  call.mutable_subject()->set_body(detour.SerializeAsString());
  return call;
}

PeerResult UnwrapDetour(BrokerId broker, const PeerResult& wrapped) {
  transaction::Answer answer;
  if (!wrapped.ok() || !answer.ParseFromString(wrapped->body()))
    return NoPathTo(
        broker,
        absl::StrCat("cannot be reached through another broker either: ",
                     wrapped.status().message()));
  if (answer.has_error()) return FromProto(answer.error());
  return answer;
}

}  // namespace

bool PeerPaths::NeedsDetour(BrokerId broker) const {
  const auto silence = silent_.find(broker);
  return silence != silent_.end() &&
         Now() - silence->second.since >= kDetourAfter;
}

BrokerId PeerPaths::ChooseDetour(const image::ClusterImage& image,
                                 BrokerId failed) const {
  BrokerId chosen = kNoBroker;
  image.ForEachBroker([&](const image::BrokerState& each) {
    if (each.fenced || each.id == deps_.self || NeedsDetour(each.id)) return;
    if (chosen == kNoBroker || (chosen <= failed && each.id > failed))
      chosen = each.id;
  });
  return chosen;
}

void PeerPaths::Send(const image::ClusterImage& image, BrokerId broker,
                     transaction::Call call, const TransactionDone& done) {
  const absl::Duration now = Now();
  Silence& silence = silent_.try_emplace(broker, Silence{now}).first->second;
  silence.stalled_since = std::min(silence.stalled_since, now);
  const BrokerId through =
      NeedsDetour(broker) ? ChooseDetour(image, silence.failed) : kNoBroker;
  if (through == kNoBroker)
    return SendDirectly(image, broker, std::move(call), done);
  LOG_IF(WARNING, !std::exchange(silence.logged, true))
      << "Broker " << broker
      << " does not answer, so its calls go through broker " << through
      << "; check the network between the peer listeners";
  const uint64_t number = call.number();
  detours_[number] = through;
  internal::v1::DetourCall detour;
  detour.set_broker_id(broker.value());
  *detour.mutable_call() = std::move(call);
  SendDirectly(image, through, WrapDetour(number, detour),
               [=, this](const PeerResult& wrapped) {
                 PeerResult result = UnwrapDetour(broker, wrapped);
                 EndDetour(broker, number, HasReachedPeer(result));
                 done(std::move(result));
               });
}

void PeerPaths::SendDirectly(const image::ClusterImage& image, BrokerId broker,
                             transaction::Call call,
                             const TransactionDone& done) {
  const image::BrokerState* const state = image.FindBroker(broker);
  const image::BrokerEndpoint* const peer =
      state == nullptr ? nullptr : state->FindEndpoint("peer");
  if (peer == nullptr || deps_.network == nullptr)
    return done(NoPathTo(broker, "has no listener for other brokers"));
  deps_.network->Send(broker, JoinHostPort(peer->host, peer->port),
                      std::move(call), [this, broker, done](PeerResult result) {
                        if (HasReachedPeer(result)) EndSilence(broker);
                        done(std::move(result));
                      });
}

void PeerPaths::Forget(BrokerId broker, uint64_t number) {
  deps_.network->Forget(EndDetour(broker, number, /*answered=*/false), number);
}

BrokerId PeerPaths::EndDetour(BrokerId broker, uint64_t number, bool answered) {
  const auto detour = detours_.extract(number);
  if (detour.empty()) return broker;
  if (const auto silence = silent_.find(broker); silence != silent_.end()) {
    if (answered) {
      silence->second.stalled_since = absl::InfiniteDuration();
    } else {
      silence->second.failed = detour.mapped();
    }
  }
  return detour.mapped();
}

void PeerPaths::EndSilence(BrokerId broker) {
  const auto silence = silent_.extract(broker);
  if (!silence.empty() && silence.mapped().probe != 0)
    deps_.network->Forget(broker, silence.mapped().probe);
}

void PeerPaths::Serve(const std::string& body, const TransactionDone& done) {
  internal::v1::DetourCall detour;
  if (!detour.ParseFromString(body)) return done(MalformedPeerMessage());
  if (!detour.has_call()) return done(transaction::Answer());
  if (passed_calls_ == kPassedCallsMax)
    return done(MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(kPassedCallsMax, " calls already wait for other brokers"),
        "try again later"));
  ++passed_calls_;
  const auto reply = [this, done](PeerResult result) {
    --passed_calls_;
    if (!result.ok()) {
      const absl::Status error = result.status();
      *result.emplace().mutable_error() = ToProto(error);
    }
    transaction::Answer wrapped;
    wrapped.set_body(result->SerializeAsString());
    done(std::move(wrapped));
  };
  const BrokerId broker(detour.broker_id());
  const uint64_t number = detour.call().number();
  const env::TimerId timer = deps_.loop->After(kPassedTimeout, [=, this] {
    deps_.network->Forget(broker, number);
    reply(NoPathTo(broker, "did not answer in time"));
  });
  SendDirectly(deps_.partitions->image(), broker,
               std::move(*detour.mutable_call()), [=, this](PeerResult result) {
                 deps_.loop->Cancel(timer);
                 reply(std::move(result));
               });
}

bool PeerPaths::Tick(const image::ClusterImage& image) {
  const absl::Duration now = Now();
  std::vector<BrokerId> stalled;
  for (auto next = silent_.begin(); next != silent_.end();) {
    const BrokerId broker = next->first;
    Silence& silence = (next++)->second;
    const image::BrokerState* const state = image.FindBroker(broker);
    // Below that level, brokers may not understand a probe.
    if (state == nullptr || state->fenced || deps_.network == nullptr ||
        image::LevelOf(image, image::kMetadataFeature) < image::kQueuesLevel) {
      EndSilence(broker);
      continue;
    }
    if (now >= silence.stalled_since + kFindingAfter) stalled.push_back(broker);
    if (now - silence.probed_at < kProbeAfter) continue;
    silence.probed_at = now;
    deps_.network->Forget(broker,
                          std::exchange(silence.probe, --probe_number_));
    // Any answer ends the silence, also the refusal of an older broker.
    SendDirectly(image, broker, WrapDetour(probe_number_, {}),
                 [](const auto&) {});
  }
  const absl::MutexLock lock(&mutex_);
  stalled_ = std::move(stalled);
  return !silent_.empty() || !stalled_.empty();
}

void PeerPaths::AddFindings(internal::v1::BrokerFaults* faults) {
  const absl::MutexLock lock(&mutex_);
  if (stalled_.empty()) return;
  internal::v1::BrokerFinding& finding = *faults->add_findings();
  finding.set_level(v1::HEALTH_LEVEL_WARNING);
  finding.set_kind(v1::HEALTH_KIND_BROKER_ISOLATED);
  finding.set_message(
      absl::StrCat("gets no answer from broker ", stalled_.front().value(),
                   stalled_.size() > 1 ? " and others" : "",
                   ", so transactions, queues or uploads are delayed"));
  finding.set_hint(
      "check the network between their peer listeners, in both directions and "
      "with large packets");
}

absl::Status MalformedPeerMessage() {
  return MakeError(ErrorCode::kProtocolError,
                   "a message of another broker is malformed",
                   "check the versions of the brokers");
}

}  // namespace barnabas::broker
