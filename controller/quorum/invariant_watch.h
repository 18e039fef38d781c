// InvariantWatch: checks the Raft invariants while a quorum runs.
//
// After every event it checks R1 to R17 as far as one node can
// (metadata/raft/invariants.h), and that the node acknowledges only entries in
// its log (R9). It is active in simulations, which get the violations through a
// callback. In debug builds, and in tests that set BARNABAS_CHECK_INVARIANTS, a
// violation ends the process.
#ifndef BARNABAS_CONTROLLER_QUORUM_INVARIANT_WATCH_H_
#define BARNABAS_CONTROLLER_QUORUM_INVARIANT_WATCH_H_

#include <functional>
#include <optional>
#include <string>

#include "metadata/raft/core.h"
#include "metadata/raft/invariants.h"

namespace barnabas::quorum {

class InvariantWatch {
 public:
  // Called with the name and a description of a violated invariant.
  using Broken = std::function<void(const std::string&)>;

  // `core` must outlive this object.
  InvariantWatch(const raft::Core* core, Broken broken);

  void AfterEvent();
  void BeforeSending(const raft::Message& message);

 private:
  bool on() const;
  void Notify(const std::string& what);

  const raft::Core* const core_;
  const Broken broken_;

  std::optional<raft::StateBeforeStep> before_;
};

}  // namespace barnabas::quorum

#endif  // BARNABAS_CONTROLLER_QUORUM_INVARIANT_WATCH_H_
