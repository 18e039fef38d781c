#include "controller/quorum/invariant_watch.h"

#include <glog/logging.h>

#include <cstdlib>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"

namespace barnabas::quorum {
namespace {

bool IsRequested() {
#ifdef NDEBUG
  static const bool requested =
      std::getenv("BARNABAS_CHECK_INVARIANTS") != nullptr;
  return requested;
#else
  return true;
#endif
}

// Returns the last index that a message acknowledges as durable and equal to
// the leader's log.
LogIndex Acknowledged(const raft::Message& message) {
  const auto* reply = std::get_if<raft::AppendReply>(&message.body);
  return reply != nullptr && reply->accepted ? reply->match : raft::kNoIndex;
}

}  // namespace

InvariantWatch::InvariantWatch(const raft::Core* core, Broken broken)
    : core_(core), broken_(std::move(broken)) {}

bool InvariantWatch::on() const { return IsRequested() || broken_ != nullptr; }

void InvariantWatch::Notify(const std::string& what) {
  if (broken_ != nullptr) return broken_(what);
  LOG(FATAL) << "Violated invariant: " << what;
}

void InvariantWatch::AfterEvent() {
  if (!on()) return;
  const raft::Replica& replica = core_->replica();
  for (const std::string& what : raft::ViolationsIn(replica)) Notify(what);
  if (before_.has_value()) {
    for (const std::string& what : raft::ViolationsBetween(*before_, replica)) {
      Notify(what);
    }
  }
  before_ = raft::Remember(replica);
}

void InvariantWatch::BeforeSending(const raft::Message& message) {
  if (!on()) return;
  const LogIndex acknowledged = Acknowledged(message);
  const raft::ReplicaLog& log = core_->replica().log;
  if (acknowledged <= log.snapshot().index) return;
  const std::optional<Term> term = log.TermAt(acknowledged);
  if (term.has_value() && *term <= message.term) return;
  Notify(absl::StrCat("R9: node ", message.from.id.value(),
                      " acknowledges entry ", acknowledged.value(), " in term ",
                      message.term.value(),
                      ", which its log does not contain"));
}

}  // namespace barnabas::quorum
