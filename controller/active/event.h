// Event: the input of the active controller.
//
// Events of one source are in order: a session registers before it sends
// heartbeats, and entries commit in the order of their offsets. Tick only
// advances the time. `wall_ms` is milliseconds since 1970; `monotonic` counts
// from a fixed moment of the process.
#ifndef BARNABAS_CONTROLLER_ACTIVE_EVENT_H_
#define BARNABAS_CONTROLLER_ACTIVE_EVENT_H_

#include <cstdint>
#include <optional>
#include <variant>

#include "absl/time/time.h"
#include "barnabas/internal/v1/cluster_record.pb.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/active/auto_moves.h"
#include "controller/active/request_plans.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/strong_int.h"

namespace barnabas::active {

// Assigned by the driver. Not used again during the run of the process.
using SessionId = StrongInt<struct SessionIdTag, int64_t>;
using CorrelationId = StrongInt<struct CorrelationIdTag, int64_t>;

struct Instant {
  absl::Duration monotonic;
  int64_t wall_ms = 0;
};

// This controller leads the quorum. Its next entry gets the offset `log_end`;
// earlier entries may still be uncommitted.
struct GainedLeadership {
  Term term;
  LogIndex log_end;
};

// Another controller leads, or no leader is known.
struct LostLeadership {
  std::optional<NodeId> leader;
};

// An entry was committed, also one of another controller. Each entry after the
// initial image is delivered once, in order, to leaders and standbys, except
// for those that a snapshot replaces.
struct Committed {
  LogIndex offset;
  Term term;
  internal::v1::MetadataEntry entry;
};

// Replaces the committed image, because earlier entries exist only in a
// snapshot. Does not occur while this controller leads.
struct SnapshotLoaded {
  image::ClusterImage image;
};

struct Request {
  CorrelationId id;
  AdminRequest request;
  access::Caller caller = {};
};

// The first frame of a broker session.
struct SessionRegister {
  SessionId session;
  internal::v1::RegisterBroker registration;
};

struct SessionHeartbeat {
  SessionId session;
  internal::v1::BrokerHeartbeat heartbeat;
};

enum class Evidence {
  // The stream ended. The broker may still be running and has until the session
  // timeout to reconnect.
  kStreamEnded,
  // The broker's port refuses connections, so its process has ended. May follow
  // kStreamEnded for the same session.
  kProcessGone,
};

struct SessionClosed {
  SessionId session;
  Evidence evidence = Evidence::kStreamEnded;
};

// Another controller has sent the time of its wall clock just now.
struct VoterClock {
  NodeId voter;
  int64_t wall_ms = 0;
};

// The answer to Effects::balance. `plan` is null if no worker could make it.
struct MovesPlanned {
  AutoMoves::Input input;
  AutoMoves::Plan plan;
};

struct Tick {};

using Event =
    std::variant<GainedLeadership, LostLeadership, SnapshotLoaded, Committed,
                 Request, SessionRegister, SessionHeartbeat, SessionClosed,
                 VoterClock, MovesPlanned, Tick>;

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_EVENT_H_
