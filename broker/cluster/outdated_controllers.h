// OutdatedControllers: whether the controllers lack metadata of this broker.
//
// It concludes this from the errors with which registrations fail: the active
// controller says so (VERSION_MISMATCH), or a majority of the voters has an
// empty log (NOT_FORMATTED). A successful registration ends the state.
// Thread-safe.
#ifndef BARNABAS_BROKER_CLUSTER_OUTDATED_CONTROLLERS_H_
#define BARNABAS_BROKER_CLUSTER_OUTDATED_CONTROLLERS_H_

#include <cstddef>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::broker {

class OutdatedControllers {
 public:
  // `voters` is their number in this broker's metadata. Returns whether
  // status() has changed.
  bool OnSessionFailed(const absl::Status& failure, size_t voters);
  void OnRegistered();

  // OK, or the cause with the repair as its hint. The code is that of the
  // errors above.
  absl::Status status() const;

 private:
  mutable absl::Mutex mutex_;
  absl::Status status_ ABSL_GUARDED_BY(mutex_);
  // The errors of empty controllers. Each names its controller, which may have
  // several addresses.
  std::set<std::string> empty_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_OUTDATED_CONTROLLERS_H_
