// LeaderFeed: the leader's end of a stream on which a follower copies
// partitions (replication.proto describes the protocol).
//
// It compares logs, reads the batches that the follower lacks and passes the
// follower's positions to the partitions. One object belongs to one stream. The
// owner passes received messages to OnMessage and takes messages to send from
// NextMessage.
//
//   OnMessage (open first) … Close
//
// OnMessage and Close run on the given loop, where everything else happens too.
// NextMessage and the methods of FollowerStream are thread-safe. `wake` is
// called when NextMessage has a new message. An error of OnMessage ends the
// stream; errors of a partition end only its session.
//
// Batches are sent right after the leader has appended them and before it syncs
// them, so that all replicas sync at the same time. The credit of the follower
// limits the bytes on the way; one batch may exceed it. Sessions take turns of
// at most kTurnBytesMax, those of in-sync and joining replicas first. The
// others may use half of the credit, kCatchingUpMax partitions take turns at a
// time, and all streams of the broker together stay below the rate of
// CatchUpLimit. So replicas that come back do not slow down producers. Small
// turns share a frame.
#ifndef BARNABAS_BROKER_REPLICATION_LEADER_FEED_H_
#define BARNABAS_BROKER_REPLICATION_LEADER_FEED_H_

#include <grpcpp/support/byte_buffer.h>

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/partition/partition.h"
#include "broker/partition/partition_table.h"
#include "broker/partition/replica_network.h"
#include "broker/replication/catch_up_limit.h"
#include "broker/requests/buffer_pool.h"
#include "proto/types/units.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class LeaderFeed final : public FollowerStream,
                         public std::enable_shared_from_this<LeaderFeed> {
 public:
  static constexpr int64_t kTurnBytesMax = 256 * kKiB;
  static constexpr size_t kCatchingUpMax = 4;
  // Frames that are prepared while another one is being written.
  static constexpr size_t kFramesAhead = 3;
  // Changes of the high watermark travel with batches, or after this time.
  static constexpr absl::Duration kMarksDelay = absl::Milliseconds(10);
  // The same if no reader waits at the follower.
  static constexpr absl::Duration kUnreadMarksDelay = absl::Milliseconds(100);
  // Probes wait like other marks if this many frames wait to be sent.
  static constexpr size_t kControlFramesMax = 64;
  static constexpr absl::Duration kHeartbeat = absl::Milliseconds(500);
  static constexpr absl::Duration kSilenceMax = absl::Seconds(2);

  struct Deps {
    BrokerId self;
    std::string cluster_id;
    env::EventLoop* loop = nullptr;
    PartitionTable* table = nullptr;
    BufferPool* buffers = nullptr;
    // Shared by the streams of this broker. May be null, for no limit.
    CatchUpLimit* limit = nullptr;
    std::function<void()> wake;
    // For the ready frame. May be empty.
    std::string socket_ticket = {};
  };

  explicit LeaderFeed(Deps deps) : deps_(std::move(deps)) {}

  absl::Status OnMessage(const grpc::ByteBuffer& message);
  // A part of the follower's next message has arrived. Call it on the loop.
  void OnProgress() { last_received_ = deps_.loop->clock().Monotonic(); }
  // Checks that the follower is not silent and sends heartbeats. Call it every
  // kHeartbeat.
  absl::Status OnTick();
  // The stream has ended, or shall end.
  void Close();

  // Returns false if there is nothing to send.
  bool NextMessage(grpc::ByteBuffer* message);

  // The follower, after its open frame.
  const std::optional<replica::Member>& follower() const { return follower_; }

  // FollowerStream.
  void OnAppended(uint32_t session) override {
    Notify(session, {.grew = true});
  }
  void OnMarksAdvanced(uint32_t session) override {
    Notify(session, {.marked = true});
  }
  void OnUnreadCommit(uint32_t session) override;
  void SendProbe(uint32_t session, uint64_t probe) override {
    Notify(session, {.probe = probe});
  }
  void OnLeadershipEnded(uint32_t session, const absl::Status& why) override;

 private:
  struct Session {
    std::shared_ptr<Partition> partition;
    LeaderEpoch epoch;
    // False while the logs are being compared.
    bool copying = false;
    // Whether it waits in `turns_` or `catching_up_`.
    bool queued = false;
    // There was more to send than the last turn could hold.
    bool catching_up = false;
    // The last turn has sent all that the log had.
    bool at_end = false;
    // The size of the log at the last tick, while the replica catches up.
    std::optional<int64_t> size_bytes = std::nullopt;
    Offset next;
    log::ReadCursor cursor;
    // That of the log when the logs were compared.
    Offset tombstone_floor;
    // What was sent last.
    Offset high_watermark;
    Offset log_start;
    Offset confirmed_start{0};
    // The probe to send with the next marks, or 0.
    uint64_t probe = 0;
  };
  struct Turn {
    int64_t bytes = 0;
    Offset next;
    std::vector<grpc::Slice> slices = {};
  };
  struct Changes {
    bool grew = false;
    bool marked = false;
    uint64_t probe = 0;
    // Set if the session must end.
    absl::Status ended;
  };

  absl::Status OnOpen(const internal::v1::FollowOpen& open);
  void Add(const internal::v1::ReplicaStart& start,
           internal::v1::ReplicaAnswer* answer);
  absl::Status Compare(const internal::v1::ReplicaStart& start,
                       internal::v1::ReplicaAnswer* answer);
  void OnPosition(const internal::v1::ReplicaPosition& position);
  // Ends the session here and informs its partition.
  void EndSession(uint32_t id, const absl::Status& error);

  static absl::Status NotLeading();
  void Notify(uint32_t session, Changes changes);
  // Handles the changes that partitions reported.
  void TakeChanges();
  void Queue(uint32_t id, Session& session);
  // Returns the session whose turn it is, or nullopt if none may send now.
  std::optional<uint32_t> NextTurn();
  // Whether the high watermark may wait for the replica, as it does for one
  // that is about to join the in-sync replicas.
  bool IsAwaited(const Session& session) const;
  // Whether the limit permits a frame for a replica that is not in sync. If
  // not, Pump is called later.
  bool MayCatchUp(const Partition& partition);
  int64_t CatchUpRate(const Partition& partition) const;
  // Tells MovePace about the replicas that catch up, and about producers.
  void InformPace(absl::Duration now);
  // Reads batches for queued sessions while there is credit and space.
  void Pump();
  void TakeTurns();
  // A follower that is in sync gets recent batches from memory.
  absl::StatusOr<Turn> ReadBatches(Session& session, Offset from,
                                   bool in_sync) const;
  // Reads one turn into `frame_`. Returns whether there is more.
  absl::StatusOr<bool> ReadTurn(uint32_t id, Session& session);
  // Sends the turns that were read.
  void SendTurns();
  void ArmMarks();
  void SendMarks();
  void Send(const internal::v1::FollowResponse& response);
  void SendFrame(const grpc::ByteBuffer& frame, bool data);
  bool HasRoom() const;
  // Number of frames without batches that wait to be sent.
  size_t CountControlFrames() const;

  const Deps deps_;

  // Accessed on the loop only.
  std::optional<replica::Member> follower_;
  bool closed_ = false;
  bool takes_parts_ = false;
  // The turns that Pump has read and not sent.
  internal::v1::ReplicatedBatches frame_;
  std::vector<grpc::Slice> payload_;
  int64_t payload_bytes_ = 0;
  int64_t credit_ = 0;
  int64_t credit_max_ = 0;
  absl::Duration last_received_;
  // The additional time for the frame that the follower has announced.
  absl::Duration transfer_time_;
  std::map<uint32_t, Session> sessions_;
  std::deque<uint32_t> turns_;
  // Sessions of replicas that are not in sync.
  std::deque<uint32_t> catching_up_;
  bool limit_armed_ = false;
  // Sessions whose high watermark or log start advanced.
  std::set<uint32_t> marked_;
  bool marks_armed_ = false;

  mutable absl::Mutex mutex_;
  std::deque<std::pair<grpc::ByteBuffer, bool>> outgoing_
      ABSL_GUARDED_BY(mutex_);
  size_t data_frames_ ABSL_GUARDED_BY(mutex_) = 0;
  // Pump stopped because there was no space.
  bool pump_wanted_ ABSL_GUARDED_BY(mutex_) = false;
  // Ordered, so that simulations can repeat a run.
  absl::btree_map<uint32_t, Changes> changes_ ABSL_GUARDED_BY(mutex_);
  bool changes_posted_ ABSL_GUARDED_BY(mutex_) = false;
  // Sessions that a timer will add to `marked_`.
  absl::flat_hash_set<uint32_t> unread_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REPLICATION_LEADER_FEED_H_
