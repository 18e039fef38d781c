// ActiveDriver: runs the ActiveController on an event loop.
//
// It converts requests from gRPC threads, events of the quorum and timers to
// events of the ActiveController, carries out the effects in the order that
// effects.h prescribes, and publishes the committed image. ControllerProcess
// creates it, and the gRPC services post to it.
//
// Threads: Start, Drain and Stop, sessions and subscriptions on the loop;
// Submit, ReadCurrent, image and leading on any thread. Each Submit and
// ReadCurrent is answered exactly once, also after Stop.
//
// Errors: Submit fails with OVERLOADED (queue full), SHUTTING_DOWN, or an error
// of the ActiveController. on_failed is called once if the quorum or the
// ActiveController cannot continue; the process must then end.
#ifndef BARNABAS_CONTROLLER_SERVICE_ACTIVE_DRIVER_H_
#define BARNABAS_CONTROLLER_SERVICE_ACTIVE_DRIVER_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "controller/active/active_controller.h"
#include "controller/quorum/metadata_quorum.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/image_changes.h"
#include "proto/types/limits.h"
#include "storage/env/event_loop.h"

namespace barnabas::controller {

// The stream of a broker session. Called on the loop.
class SessionSink {
 public:
  virtual ~SessionSink() = default;
  virtual void Send(const internal::v1::BrokerSessionResponse& message) = 0;
  // Nothing is sent after this.
  virtual void End(const absl::Status& status) = 0;
};

// The change of the image by a committed entry or a snapshot. Valid during the
// call.
struct CommittedStep {
  const image::ClusterImage& before;
  const image::ClusterImage& after;
  const image::ImageChanges& changes;
  // nullptr for a snapshot.
  const active::Committed* entry;
};

class ActiveDriver final : private quorum::QuorumEvents {
 public:
  // All must outlive the driver.
  struct Deps {
    env::EventLoop* loop = nullptr;
    quorum::MetadataQuorum* quorum = nullptr;
    NodeId self;
    uint64_t seed = 0;
    std::function<void(const absl::Status&)> on_failed;
    // In-sync replicas of a new partition while brokers do not copy records.
    int32_t in_sync_max = kReplicasInSync;
    // Partitions of __consumer_offsets. Only simulations change it.
    int32_t offsets_partitions = kOffsetsPartitions;
    // They plan automatic moves. Without them, there are none. Stop the loop
    // and the workers before the driver is destroyed.
    env::WorkerPool* workers = nullptr;
  };
  using Done = absl::AnyInvocable<void(absl::StatusOr<active::AdminResponse>)>;

  explicit ActiveDriver(const Deps& deps);

  void Start();
  // Accepts no more requests. Calls `done` after all pending ones are answered.
  void Drain(absl::AnyInvocable<void()> done);
  // Calls `transfer` on the loop when no write is pending, also after Stop. New
  // writes get NOT_CONTROLLER until then. If `transfer` returns true, they also
  // do so until another controller leads, for at most two seconds.
  void DrainForTransfer(absl::AnyInvocable<bool()> transfer);
  // Answers pending requests with REQUEST_TIMED_OUT, because they may have
  // taken effect, and ends all sessions with SHUTTING_DOWN.
  void Stop();

  // Runs a write. `done` is called on the loop, or at once if the write is not
  // accepted.
  void Submit(active::AdminRequest request, Done done,
              const access::Caller& caller = {});

  // Prepares a linearizable read (R18). `done` is called on the loop when
  // image() includes every change answered before, or with NOT_CONTROLLER,
  // OVERLOADED or SHUTTING_DOWN.
  using ReadDone = absl::AnyInvocable<void(const absl::Status&)>;
  void ReadCurrent(ReadDone done);

  // Sessions. A sink must stay valid until End or CloseSession.
  active::SessionId OpenSession(std::shared_ptr<SessionSink> sink,
                                const internal::v1::RegisterBroker& frame);
  void Heartbeat(active::SessionId session,
                 const internal::v1::BrokerHeartbeat& frame);
  void CloseSession(active::SessionId session, active::Evidence evidence);

  // Another controller has sent its wall time. Call on the loop.
  void OnVoterClock(NodeId voter, int64_t wall_ms);

  // While `why` is not OK, the active controller answers all writes,
  // registrations and heartbeats with it (history_guard.h). Call on the loop.
  void Suspend(const absl::Status& why) {
    suspension_ = why;
    core_.SetSuspended(!why.ok());
  }
  const absl::Status& suspension() const { return suspension_; }
  // Returns the suspension if this controller leads.
  absl::Status CheckNotSuspended() const {
    return leading() ? suspension_ : absl::OkStatus();
  }

  // Calls `on_committed` on the loop after each committed entry or snapshot, in
  // order.
  void Subscribe(std::function<void(const CommittedStep&)> on_committed);

  image::ClusterImage image() const;
  bool leading() const { return standing_ == Standing::kLeading; }
  // Whether this controller leads or knows the leader.
  bool ready() const { return standing_ != Standing::kLost; }
  // Call on the loop.
  const active::ActiveController& core() const { return core_; }

 private:
  // kLost: no leader is known.
  enum class Standing { kLost, kFollowing, kLeading };

  void OnSnapshot(LogIndex index, const std::string& snapshot) override;
  absl::AnyInvocable<std::string()> CaptureSnapshot() override;
  void OnCommitted(const quorum::QuorumEntry& entry) override;
  void OnLeading(Term term, LogIndex log_end) override;
  void OnFollowing(Term term, std::optional<NodeId> leader) override;
  void OnFailed(const absl::Status& status) override { Fail(status); }

  void Notify(const CommittedStep& step);
  void BeginRead(std::shared_ptr<ReadDone> done);
  // Completes the reads whose entries have been applied.
  void AnswerReads();
  void Step(const active::Event& event);
  void CarryOut(active::Effects effects);
  void Answer(active::CorrelationId id,
              absl::StatusOr<active::AdminResponse> response);
  void AnswerWhenConfirmed(active::Reply reply);
  void PlanMoves(const active::AutoMoves::Input& input);
  void SetTick(const std::optional<absl::Duration>& deadline);
  void NotifyDrained();
  void Fail(const absl::Status& status);

  const Deps deps_;

  active::ActiveController core_;
  std::map<active::CorrelationId, Done> waiting_;
  // Confirmed reads, by the entry that they wait for.
  std::multimap<LogIndex, std::shared_ptr<ReadDone>> reads_;
  std::map<active::SessionId, std::shared_ptr<SessionSink>> sessions_;
  std::vector<std::function<void(const CommittedStep&)>> subscribers_;
  int64_t next_id_ = 1;
  env::TimerId tick_ = 0;
  bool failed_ = false;
  absl::Status suspension_;
  // Set while draining; contains null after it was called.
  std::optional<absl::AnyInvocable<void()>> drained_;
  std::vector<absl::AnyInvocable<bool()>> transfers_;
  absl::Duration transferring_until_ = -absl::InfiniteDuration();
  std::atomic<bool> stopped_ = false;
  std::atomic<Standing> standing_ = Standing::kLost;

  mutable absl::Mutex mutex_;
  image::ClusterImage image_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::controller

#endif  // BARNABAS_CONTROLLER_SERVICE_ACTIVE_DRIVER_H_
