#include "broker/remote/store_users.h"

#include <algorithm>
#include <memory>

#include "storage/env/callbacks.h"

namespace barnabas::broker {

bool StoreUsers::CanUseStore(BrokerId broker) const {
  return broker == context_->self ? !context_->LacksStore()
                                  : !unable_.contains(broker);
}

bool StoreUsers::IsKeeper() const {
  const image::ClusterImage image = context_->image();
  const Brokers brokers = UnfencedBrokers(image);
  if (brokers.empty() || image.remote_store().read_only()) return false;
  const auto able =
      std::find_if(brokers.begin(), brokers.end(),
                   [this](BrokerId id) { return CanUseStore(id); });
  return (able == brokers.end() ? brokers.front() : *able) == context_->self;
}

void StoreUsers::Tick() {
  const image::ClusterImage image = context_->image();
  if (image.remote_store().version() == 0 || !poll_.TryBegin()) return;
  Brokers asked;
  for (const BrokerId id : UnfencedBrokers(image)) {
    if (id != context_->self) asked.push_back(id);
    if (CanUseStore(id)) break;
  }
  RemoteCall call;
  call.set_wants_verdict(true);
  const std::set<std::string>& suspects = context_->damage().suspects();
  call.mutable_damaged()->Assign(suspects.begin(), suspects.end());
  Ask(asked, std::move(call), [this](const Brokers&) {
    poll_.End(absl::OkStatus(), context_->CheckInterval());
  });
}

void StoreUsers::Ask(const Brokers& brokers, RemoteCall call,
                     const std::function<void(Brokers)>& done) {
  // A call without a step and an attempt has no effect, also on older brokers.
  call.mutable_cut();
  const auto answered = std::make_shared<Brokers>();
  const auto ask = [=, this](size_t i, const archive::Done& end) {
    const BrokerId id = brokers[i];
    context_->Call(id, call, 0,
                   [=, this](const absl::StatusOr<RemoteAnswer>& answer) {
                     unable_.erase(id);
                     if (answer.ok()) answered->push_back(id);
                     if (answer.ok() && answer->lacks_store())
                       unable_.insert(id);
                     // An older keeper has no verdict, and would never dismiss
                     // a suspect.
                     if (answer.ok() && call.wants_verdict() &&
                         CanUseStore(id) && !IsKeeper()) {
                       for (const std::string& name : call.damaged())
                         context_->damage().Dismiss(name);
                       context_->damage().SetVerdict(answer->verdict());
                     }
                     end(absl::OkStatus());
                   });
  };
  env::RunSteps(brokers.size(), brokers.size(), ask,
                [answered, done](const absl::Status&) { done(*answered); });
}

}  // namespace barnabas::broker
