// Effects: what the driver must do for the active controller.
//
// This is the result of ActiveController::Step. The driver carries out the
// lists in this order: appends (in order), sends, replies, ends. It then calls
// Step with Tick no later than next_deadline, which is monotonic time. If
// `failed` is not OK, a committed entry could not be replayed, and the process
// must end because its state is no longer valid.
#ifndef BARNABAS_CONTROLLER_ACTIVE_EFFECTS_H_
#define BARNABAS_CONTROLLER_ACTIVE_EFFECTS_H_

#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/active/event.h"
#include "controller/active/request_plans.h"
#include "proto/types/offsets.h"

namespace barnabas::active {

// Appends an entry to the quorum's log in `term`. If it would not get
// `expected_offset`, or the term is over, it must not be appended; a
// LostLeadership event then follows.
struct Append {
  LogIndex expected_offset;
  Term term;
  internal::v1::MetadataEntry entry;
};

struct Reply {
  CorrelationId id;
  absl::StatusOr<AdminResponse> response;
  // The request has changed nothing, so no commit shows that this controller
  // still leads. A majority must confirm it before the reply is sent (R18).
  bool needs_confirmation = false;
};

struct SessionSend {
  SessionId session;
  internal::v1::BrokerSessionResponse message;
};

// Finishes the stream with `status`. No SessionClosed event is necessary
// afterwards.
struct SessionEnd {
  SessionId session;
  absl::Status status;
};

struct Effects {
  std::vector<Append> appends;
  std::vector<SessionSend> sends;
  std::vector<Reply> replies;
  std::vector<SessionEnd> ends;
  std::optional<absl::Duration> next_deadline;
  absl::Status failed;
  // If set, a worker calls balance::PlanMoves with it, and MovesPlanned
  // follows.
  AutoMoves::Input balance = nullptr;
};

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_EFFECTS_H_
