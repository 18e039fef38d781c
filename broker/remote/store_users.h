// StoreUsers: knows which brokers can use the store, and chooses the keeper.
//
// The *keeper* is the unfenced broker with the lowest id that can use the
// store, or the lowest of all if none can. A broker counts as able unless its
// last answer has denied that, so a broken link creates no second keeper. Two
// brokers may still disagree briefly. The controller then refuses the second of
// their commits. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_STORE_USERS_H_
#define BARNABAS_BROKER_REMOTE_STORE_USERS_H_

#include <functional>
#include <set>
#include <vector>

#include "broker/remote/remote_context.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

class StoreUsers {
 public:
  using Brokers = std::vector<BrokerId>;

  explicit StoreUsers(RemoteContext* context) : context_(context) {}

  // Regularly asks the brokers whose answers decide who the keeper is. The
  // keeper gets the suspects of this broker, and returns its verdict.
  void Tick();
  // Asks all unfenced brokers, and passes those that have answered to `done`.
  void AskAll(const std::function<void(Brokers)>& done) {
    Ask(UnfencedBrokers(context_->image()), RemoteCall(), done);
  }
  bool CanUseStore(BrokerId broker) const;
  // Returns true if this broker is the keeper.
  bool IsKeeper() const;

 private:
  void Ask(const Brokers& brokers, RemoteCall call,
           const std::function<void(Brokers)>& done);

  RemoteContext* const context_;

  std::set<BrokerId> unable_;
  WorkSchedule poll_{context_->loop->clock()};
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_STORE_USERS_H_
