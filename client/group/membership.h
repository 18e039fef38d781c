// Membership: the member's side of Groups.JoinSession, as a pure state machine.
//
// It decides when to connect, what to send, in which order partitions are
// committed and released, and whether records may be handed out. Times are
// monotonic. Use it on one thread at a time.
//
// The transport reports OnResponse and OnStreamEnded. It calls Advance after
// any change and at `wake_at`, and carries out the effects. The application
// calls Subscribe, and then repeats:
//
//   OnPoll
//   NextChange, until there is none. After kRevoked: Commit, then Release.
//   TakeCommitOutcomes
//   if MayRead: handle records, Commit
//
//   state             event                                 next state
//   kIdle             Subscribe; OnPoll after a late poll   kWaiting
//   kWaiting          the backoff has passed                kJoining
//   kJoining          ready                                 kJoined
//   kJoining, kJoined retriable error, silent coordinator   kWaiting
//   kJoining, kJoined UNKNOWN_MEMBER, FENCED_MEMBER_EPOCH   kWaiting, lost
//   kJoining, kJoined any other error                       kFailed, lost
//   kJoined           left, after Leave or a late poll      kIdle
//   kFailed           Subscribe                             kWaiting
//
// A partition is released only after all its commits were answered. Unanswered
// commits are sent again on the next stream, in order. Each accepted commit has
// one outcome. A member that has lost its partitions takes a new id.
#ifndef BARNABAS_CLIENT_GROUP_MEMBERSHIP_H_
#define BARNABAS_CLIENT_GROUP_MEMBERSHIP_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "client/group/group_options.h"
#include "proto/types/error.h"

namespace barnabas::client {

// What the transport does, in the order of the fields.
struct MembershipEffects {
  // Cancel the present stream, if any, and report nothing more of it.
  bool close_stream = false;
  // Open a stream: to `coordinator` if it is set, otherwise to any broker,
  // preferably not the last one. The endpoint of the hint may be empty.
  bool open_stream = false;
  std::optional<LeaderHint> coordinator;
  std::vector<v1::JoinSessionRequest> requests;
  // The time of the next call of Advance, if nothing happens before.
  absl::Duration wake_at = absl::InfiniteDuration();
};

struct AssignmentChange {
  enum class Kind { kAssigned, kRevoked, kLost };
  Kind kind = Kind::kAssigned;
  // For an assigned partition without a committed offset, the application
  // commits its start and waits for the outcome before it handles a record.
  std::vector<v1::AssignedPartition> partitions;
  std::string reason;
};

class Membership {
 public:
  enum class State { kIdle, kWaiting, kJoining, kJoined, kFailed };

  static constexpr size_t kCommitsMax = 1024;
  // Half of what the coordinator reads ahead, so that it still sees heartbeats.
  static constexpr size_t kCommitsInFlightMax = 32;

  // Uses the names and the two timeouts of `options`. `seed` determines member
  // ids and must differ between all members.
  Membership(const GroupConsumerOptions& options, uint64_t seed);

  // Calls of the transport.
  void OnResponse(const v1::JoinSessionResponse& response, absl::Duration now);
  void OnStreamEnded(const absl::Status& status, absl::Duration now);
  MembershipEffects Advance(absl::Duration now);

  // Calls of the application.
  void Subscribe(v1::Subscription subscription, absl::Duration now);
  // Shows that the application is alive. Returns whether the member joins again
  // because of this call.
  bool OnPoll(absl::Duration now);
  // Returns lost partitions first, then revoked ones, then assigned ones.
  // Between kRevoked and Release it returns only kLost, which replaces Release.
  std::optional<AssignmentChange> NextChange(absl::Duration now);
  // The application has stopped reading the revoked partitions, and has called
  // Commit for them for the last time.
  void Release();
  // Returns the number of the commit. Nothing is committed after an error:
  // STALE_MEMBER_EPOCH for a partition that the application does not have,
  // OVERLOADED at kCommitsMax.
  absl::StatusOr<uint64_t> Commit(std::vector<CommitOffset> offsets);
  std::vector<CommitOutcome> TakeCommitOutcomes();
  // Gives up all partitions, and leaves after the last commit was answered.
  void Leave(bool permanent, const std::string& reason);
  // Ends the membership without the coordinator. Commits fail with `why`.
  void Abort(const absl::Status& why);

  // Whether no timeout can have removed the member from the group.
  bool MayRead(absl::Duration now) const;
  // Whether the next change is kLost.
  bool HasLost() const { return lost_.has_value(); }
  State state() const { return state_; }
  // OK in kJoined, otherwise the reason for the state.
  const absl::Status& status() const { return status_; }
  const std::string& member_id() const { return join_.member_id(); }
  int32_t member_epoch() const { return join_.member_epoch(); }
  int32_t coordinator_id() const { return ready_.coordinator_id(); }

  // Whether the subscription has the topic by its name.
  bool NamesTopic(const std::string& topic) const;

 private:
  using Partitions = std::map<ConsumerPartition, v1::AssignedPartition>;

  struct PendingCommit {
    v1::MemberCommit request;
    std::vector<CommitOffset> offsets;
    // It was sent on a stream that ended without an answer.
    bool in_doubt = false;
  };
  struct PendingHeartbeat {
    absl::Duration sent_at;
    // The last assignment that was released before it.
    std::optional<uint64_t> released;
  };
  // The state that ends with a stream.
  struct Stream {
    // The numbers of the last assignment, and of the last released one.
    std::optional<uint64_t> assignment;
    std::optional<uint64_t> released;
    std::map<uint64_t, PendingHeartbeat> heartbeats;
    uint64_t last_heartbeat = 0;
    // When the join or the last heartbeat was sent.
    absl::Duration heartbeat_at;
    // Since when the member has waited for an answer without receiving any.
    absl::Duration silent_since;
    // The first entries of commits_ that were sent.
    size_t commits_sent = 0;
    bool subscription_sent = true;
    bool leave_sent = false;
  };

  void OnHeartbeat(uint64_t number, absl::Duration now);
  void OnAssignment(const v1::MemberAssignment& assignment);
  void OnCommitted(const v1::MemberCommitted& committed, absl::Duration now);
  // Commits without offsets succeed in their turn, without a request.
  void FinishEmptyCommits();
  void CheckTimeouts(absl::Duration now);
  void Join(absl::Duration now, MembershipEffects* effects);
  void Send(absl::Duration now, MembershipEffects* effects);
  absl::Duration NextDeadline() const;
  // Takes all partitions from the application.
  void Lose(const absl::Status& why);
  // Ends the membership under the present id.
  void Reset(State next, const absl::Status& why);
  bool HasStream() const;
  bool AwaitsAnswer() const;
  bool MayRelease() const;
  bool IsAssigned(const ConsumerPartition& partition,
                  const std::string& topic_id) const;
  absl::Duration HeartbeatInterval() const;
  absl::Duration Patience() const;
  absl::Duration PollIntervalMax() const;

  // The member.
  uint64_t random_;
  v1::JoinGroup join_;
  v1::MemberReady ready_;
  State state_ = State::kIdle;
  absl::Status status_;
  bool subscribed_ = false;
  std::optional<v1::LeaveGroup> leave_;

  // The connection.
  Stream stream_;
  bool close_stream_ = false;
  std::optional<LeaderHint> hint_;
  int failures_ = 0;
  // Doubles with each silent coordinator, until one answers quickly.
  int patience_factor_ = 1;
  // Until then, status_ keeps the explanation of a coordinator.
  absl::Duration explained_until_ = -absl::InfiniteDuration();
  absl::Duration retry_at_ = -absl::InfiniteDuration();

  // The earliest times at which the member can be removed: for silence, for a
  // late release, for a broken stream and for a late poll.
  absl::Duration session_until_ = -absl::InfiniteDuration();
  absl::Duration release_until_ = -absl::InfiniteDuration();
  absl::Duration reconnect_until_ = -absl::InfiniteDuration();
  absl::Duration poll_until_ = absl::InfiniteDuration();

  // The last assignment, and the partitions that the application has.
  Partitions assigned_;
  std::string reason_;
  Partitions owned_;
  // The part of owned_ that waits for Release.
  std::vector<ConsumerPartition> revoking_;
  std::optional<AssignmentChange> lost_;
  // Whether assigned_ and owned_ may differ.
  bool changed_ = false;
  // Whether the application has got an assignment under the present id.
  bool announced_ = false;

  // Commits, oldest first.
  std::deque<PendingCommit> commits_;
  std::vector<CommitOutcome> outcomes_;
  uint64_t last_commit_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_GROUP_MEMBERSHIP_H_
