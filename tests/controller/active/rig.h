// Rig: an ActiveController with a log that commits when the test says so.
//
// It carries out effects as the driver does and checks after every event: the
// image's invariants (C1, C2, C4, C5, C7); that the committed image is the
// replay of the committed log; that each request gets one response, not before
// its commit (C9); that appends follow the end of the log. Fault() returns the
// first violation, or an empty string. It starts with a formatted cluster
// without a leader.
#ifndef BARNABAS_TESTS_CONTROLLER_ACTIVE_RIG_H_
#define BARNABAS_TESTS_CONTROLLER_ACTIVE_RIG_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "controller/active/active_controller.h"
#include "controller/active/effects.h"
#include "controller/active/event.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::active {

// Small, so that large plans are split. No single request reaches it.
inline constexpr int64_t kEntryBytes = 2048;

// The brokers' side of their sessions.
class BrokerBench {
 public:
  struct Session {
    int32_t broker = 0;
    uint64_t life = 0;
    bool closed = false;
    std::optional<int64_t> epoch;
    std::optional<internal::v1::BrokerHeartbeatReply> reply;
    std::optional<absl::Status> end;
  };

  // Opens a session of a new incarnation if `anew`, otherwise of the same one.
  SessionId Open(SessionId session, int32_t broker, bool anew);
  // Returns the latest session of a broker that had one.
  SessionId NewestOf(int32_t broker) const { return newest_.at(broker); }
  Session& Of(int32_t broker) { return all_[NewestOf(broker)]; }
  Session& Get(SessionId session) { return all_[session]; }
  const std::map<SessionId, Session>& all() const { return all_; }
  // Processes a message from the controller. Returns a violation, or an empty
  // string.
  std::string Take(const SessionSend& send);
  std::string Take(const SessionEnd& end);
  // The controller's process ended, and all streams with it.
  void CloseAll();

 private:
  std::map<SessionId, Session> all_;
  std::map<int32_t, uint64_t> lives_;
  std::map<int32_t, SessionId> newest_;
};

class Rig {
 public:
  // `level` is that of the feature "metadata".
  explicit Rig(uint64_t seed = 1, int32_t level = 1);

  const ActiveController& controller() const { return *controller_; }
  const image::ClusterImage& image() const { return controller_->committed(); }
  const std::string& Fault() const { return fault_; }

  void Suspend(bool suspended) { controller_->SetSuspended(suspended); }
  // Makes the controller lead in the next term.
  void Lead();
  // Ends the leadership. `kept` of the uncommitted entries survive in the log.
  void Lose(size_t kept);
  // Restarts the controller with the committed image.
  void Restart(uint64_t seed);

  Effects Do(const Event& event);
  // Commits up to `count` entries; all by default.
  Effects Commit(size_t count = SIZE_MAX);
  // Advances the time and meets all deadlines.
  void Advance(int64_t ms);
  // Advances the time without running the driver.
  void Stall(int64_t ms) { now_ms_ += ms; }

  // Sends a request and commits everything.
  CorrelationId Ask(AdminRequest request);
  template <typename Response>
  absl::StatusOr<Response> Call(AdminRequest request);

  // Responses by request and by session.
  const std::map<CorrelationId, absl::StatusOr<AdminResponse>>& answers()
      const {
    return answers_;
  }
  BrokerBench& brokers() { return brokers_; }
  // Returns a new id.
  int64_t NextId() { return next_id_++; }

 private:
  struct Entry {
    Term term;
    internal::v1::MetadataEntry entry;
  };

  Instant Now() const;
  void Take(const Effects& effects);
  void TakeAppends(const Effects& effects);
  void TakeAnswers(const Effects& effects);
  void Check(const image::ClusterImage& before);
  void Blame(const std::string& what);

  std::unique_ptr<ActiveController> controller_;
  std::vector<Entry> log_;
  size_t committed_ = 0;
  image::ClusterImage replayed_;
  Term term_{0};
  int64_t now_ms_ = 1000;
  int64_t next_id_ = 1;
  std::map<CorrelationId, absl::StatusOr<AdminResponse>> answers_;
  std::map<CorrelationId, bool> asked_;
  BrokerBench brokers_;
  std::optional<absl::Duration> deadline_;
  std::string fault_;
};

// Actions of a broker.
SessionId Register(Rig& rig, int32_t broker, bool anew = true);
void Beat(Rig& rig, int32_t broker, bool want_fence = false,
          bool want_stop = false);
void Close(Rig& rig, SessionId session, Evidence evidence);

template <typename Response>
absl::StatusOr<Response> Rig::Call(AdminRequest request) {
  const CorrelationId id = Ask(std::move(request));
  Commit();
  const absl::StatusOr<AdminResponse>& answer = answers_.at(id);
  if (!answer.ok()) return answer.status();
  return std::get<Response>(*answer);
}

}  // namespace barnabas::active

#endif  // BARNABAS_TESTS_CONTROLLER_ACTIVE_RIG_H_
