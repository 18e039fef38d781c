// ControllerChoice: selects the controller to call.
//
// It knows the controllers in the node file and the voters in the metadata.
// After an error it selects the next one, or the leader named in the error. It
// also remembers the last known leader, so that callers can detect that a
// controller was replaced. Thread-safe.
#ifndef BARNABAS_BROKER_CLUSTER_CONTROLLER_CHOICE_H_
#define BARNABAS_BROKER_CLUSTER_CONTROLLER_CHOICE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::broker {

class ControllerChoice {
 public:
  explicit ControllerChoice(std::vector<std::string> endpoints);

  // Replaces the voters that were set before.
  void SetVoters(const std::vector<std::string>& voters);
  // Whether `endpoint` is that of a voter and not in the node file.
  bool IsOnlyVoter(const std::string& endpoint) const;

  // The controller to call now.
  std::string Current() const;
  // A call to `endpoint` failed with `status`. Selects the leader in its hint,
  // or the next controller. Ignored if another one was selected meanwhile.
  void Failed(const std::string& endpoint, const absl::Status& status);
  // `endpoint` gave a response that only the active controller gives.
  void Led(const std::string& endpoint);
  // Number of leader changes seen so far.
  int64_t leaders_seen() const;
  // Whether another controller than `endpoint` became leader after `seen`
  // changes.
  bool Replaced(const std::string& endpoint, int64_t seen) const;

 private:
  const std::vector<std::string> configured_;

  mutable absl::Mutex mutex_;
  // The configured controllers, then the other voters.
  std::vector<std::string> endpoints_ ABSL_GUARDED_BY(mutex_);
  std::string current_ ABSL_GUARDED_BY(mutex_);
  size_t next_ ABSL_GUARDED_BY(mutex_) = 0;
  // Empty until a leader was seen.
  std::string leader_ ABSL_GUARDED_BY(mutex_);
  int64_t leaders_seen_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_CLUSTER_CONTROLLER_CHOICE_H_
