#include "metadata/raft/core.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/raft/election.h"
#include "metadata/raft/replication.h"
#include "metadata/raft/snapshot_transfer.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::raft {
namespace {

template <class... Ts>
struct Overloaded : Ts... {
  using Ts::operator()...;
};
template <class... Ts>
Overloaded(Ts...) -> Overloaded<Ts...>;

bool IsFromLeader(const Message& message) {
  return std::holds_alternative<AppendRequest>(message.body) ||
         std::holds_alternative<SnapshotChunk>(message.body) ||
         std::holds_alternative<TransferRequest>(message.body);
}

// Votes have their own rules for terms: a follower with a live leader ignores a
// request with a newer term, and a pre-vote may come from a replica with an
// older term.
bool IsVote(const Message& message) {
  return std::holds_alternative<VoteRequest>(message.body) ||
         std::holds_alternative<VoteReply>(message.body);
}

}  // namespace

Core::Core(const Options& options, const ReplicaKey& self,
           const RaftStartState& found)
    : replica_(options, self, found.hard, found.log) {
  if (!found.snapshot_voters.empty()) {
    replica_.membership.Reset(replica_.log.snapshot().index,
                              found.snapshot_voters);
  }
  for (const Entry& entry : found.voter_entries) {
    replica_.membership.OnAppend(entry);
  }
  // The log may contain a newer term than the hard state, because a leader
  // wrote the entry before this node stored the term. The term must never
  // decrease (R4).
  if (replica_.log.last().term > replica_.hard.term) {
    replica_.SetHardState(HardState{replica_.log.last().term, std::nullopt});
  }
  // No first voter has another bootstrap entry, so it is committed from the
  // start.
  if (replica_.commit == kNoIndex &&
      replica_.log.TermAt(LogIndex(0)) == kNoTerm) {
    replica_.commit = LogIndex(0);
    replica_.effects.commit = LogIndex(0);
  }
  if (replica_.log.Holds(found.committed)) {
    RaiseCommit(replica_, found.committed.index);
  }
}

void Core::Tick() {
  if (replica_.role == Role::kLeader) {
    TickLeader(replica_);
  } else {
    TickElection(replica_);
  }
}

void Core::Step(const Message& message) {
  if (message.to != replica_.self) {
    replica_.Fact(absl::StrCat("message dropped: it is for node ",
                               message.to.id.value(), " directory ",
                               message.to.directory.ToString()));
    return;
  }
  if (message.from == replica_.self) return;
  if (AdmitTerm(message)) Dispatch(message);
}

bool Core::AdmitTerm(const Message& message) {
  if (message.term < replica_.hard.term && !IsVote(message)) {
    RefuseOld(message);
    return false;
  }
  if (message.term > replica_.hard.term &&
      !std::holds_alternative<VoteRequest>(message.body)) {
    const std::optional<ReplicaKey> leader =
        IsFromLeader(message) ? std::optional(message.from) : std::nullopt;
    BecomeFollower(replica_, message.term, leader);
  }
  if (IsFromLeader(message) && replica_.role == Role::kLeader) {
    replica_.Fact(absl::StrCat("message dropped: node ",
                               message.from.id.value(),
                               " claims to lead the term of this leader"));
    return false;
  }
  return true;
}

void Core::RefuseOld(const Message& message) {
  if (!IsFromLeader(message)) return;
  // The reply contains the newer term, so that the old leader steps down.
  AppendReply reply;
  reply.hint = replica_.log.last();
  replica_.Send(message.from, reply);
}

void Core::Dispatch(const Message& message) {
  std::visit(
      Overloaded{
          [&](const VoteRequest& body) {
            OnVoteRequest(replica_, message, body);
          },
          [&](const VoteReply& body) { OnVoteReply(replica_, message, body); },
          [&](const AppendRequest& body) {
            OnAppendRequest(replica_, message, body);
          },
          [&](const AppendReply& body) {
            OnAppendReply(replica_, message, body);
          },
          [&](const SnapshotChunk& body) {
            OnSnapshotChunk(replica_, message, body);
          },
          [&](const SnapshotReply& body) {
            OnSnapshotReply(replica_, message, body);
          },
          [&](const TransferRequest&) {
            Campaign(replica_, /*transfer=*/true);
          },
      },
      message.body);
}

void Core::Persisted(uint64_t persist_id) {
  bool hard_moved = false;
  while (!replica_.pending_persists.empty() &&
         replica_.pending_persists.front().persist_id <= persist_id) {
    const PendingPersist pending_persists =
        std::move(replica_.pending_persists.front());
    replica_.pending_persists.pop_front();
    hard_moved =
        hard_moved || !(replica_.durable_hard == pending_persists.hard);
    replica_.durable_hard = pending_persists.hard;
    replica_.log.MarkDurable(pending_persists.last);
  }
  if (hard_moved) OnHardStateDurable(replica_);
  AdvanceCommit(replica_);
}

absl::Status Core::Begin(VoterSet voters, std::string payload) {
  CHECK(voters.Contains(replica_.self)) << "only a first voter begins a log";
  // A leader that has contacted this replica is about to send its own log.
  if (replica_.log.last().index != kNoIndex || replica_.leader.has_value()) {
    return MakeError(ErrorCode::kNothingToChange,
                     absl::StrCat("controller ", replica_.self.id.value(),
                                  " already belongs to a quorum"),
                     "barnabas quorum status");
  }
  Entry entry;
  entry.index = LogIndex(0);
  entry.term = kNoTerm;
  entry.kind = EntryKind::kBootstrap;
  entry.voters = std::make_shared<const VoterSet>(std::move(voters));
  entry.payload = std::make_shared<const std::string>(std::move(payload));
  replica_.Append({std::move(entry)});
  return absl::OkStatus();
}

absl::Status Core::RequireLeader() const {
  if (replica_.role == Role::kLeader &&
      !replica_.leadership.successor.has_value()) {
    return absl::OkStatus();
  }
  const std::string known =
      replica_.leader.has_value()
          ? absl::StrCat("node ", replica_.leader->id.value(), " leads")
          : "no leader is known";
  return MakeError(
      ErrorCode::kNotController,
      absl::StrCat("this controller does not lead the quorum; ", known),
      "barnabas cluster info");
}

absl::Status Core::RequireRoom(const std::vector<std::string>& payloads) const {
  const int64_t waiting = Distance(replica_.commit, replica_.log.last().index) +
                          static_cast<int64_t>(payloads.size());
  int64_t bytes = 0;
  for (const std::string& payload : payloads) {
    bytes += static_cast<int64_t>(payload.size());
  }
  if (waiting > replica_.options.uncommitted_entries_max ||
      uncommitted_bytes_ + bytes > replica_.options.uncommitted_bytes_max) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat(waiting,
                     " metadata entries wait for a "
                     "majority of the controllers"),
        "try again, and check whether controllers are slow or down");
  }
  return absl::OkStatus();
}

absl::StatusOr<LogIndex> Core::Propose(std::vector<std::string> payloads) {
  RETURN_IF_ERROR(RequireLeader());
  RETURN_IF_ERROR(RequireRoom(payloads));
  std::vector<Entry> entries;
  for (std::string& payload : payloads) {
    Entry entry;
    entry.payload = std::make_shared<const std::string>(std::move(payload));
    entries.push_back(std::move(entry));
  }
  const LogIndex first = replica_.log.last().index.Next();
  LogIndex index = first;
  for (const Entry& entry : entries) {
    NoteUncommitted(index, static_cast<int64_t>(entry.SizeBytes()));
    index = index.Next();
  }
  AppendAsLeader(replica_, std::move(entries));
  return first;
}

void Core::NoteUncommitted(LogIndex index, int64_t bytes) {
  uncommitted_.emplace_back(index, bytes);
  uncommitted_bytes_ += bytes;
}

void Core::ForgetCommitted() {
  const bool leads = replica_.role == Role::kLeader;
  while (!uncommitted_.empty() &&
         (!leads || uncommitted_.front().first <= replica_.commit)) {
    uncommitted_bytes_ -= uncommitted_.front().second;
    uncommitted_.pop_front();
  }
}

absl::Status Core::RequireChangeable() const {
  RETURN_IF_ERROR(RequireLeader());
  // Otherwise the voter changes of two leaders could have majorities without a
  // common member. This is the error in the dissertation's algorithm that was
  // found later (R14).
  if (replica_.commit < replica_.leadership.first_of_term) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the voters cannot be changed yet: the leader has not "
                     "committed an entry in its term",
                     "try again in a moment");
  }
  if (replica_.membership.last_change() > replica_.commit) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the voters cannot be changed: another change is in progress",
        "barnabas quorum status");
  }
  return absl::OkStatus();
}

absl::StatusOr<LogIndex> Core::ChangeVoters(VoterSet voters) {
  Entry entry;
  entry.kind = EntryKind::kVoters;
  entry.voters = std::make_shared<const VoterSet>(std::move(voters));
  const LogIndex index = replica_.log.last().index.Next();
  AppendAsLeader(replica_, {std::move(entry)});
  const std::optional<ReplicaKey>& learner = replica_.leadership.learner;
  if (learner.has_value() && replica_.membership.current().Contains(*learner)) {
    replica_.leadership.learner.reset();
  }
  return index;
}

absl::StatusOr<LogIndex> Core::AddVoter(const Voter& voter) {
  RETURN_IF_ERROR(RequireChangeable());
  std::optional<VoterSet> voters = replica_.membership.current().With(voter);
  if (!voters.has_value()) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("node ", voter.key.id.value(),
                     " is already a voter, or there are already ", kVotersMax),
        "barnabas quorum status");
  }
  const auto peer = replica_.leadership.peers.find(voter.key);
  const LogIndex last = replica_.log.last().index;
  if (peer == replica_.leadership.peers.end() ||
      Distance(peer->second.match(), last) >
          replica_.options.caught_up_entries) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat("node ", voter.key.id.value(),
                                  " has not caught up with the metadata log"),
                     "start it, wait for `barnabas quorum status`");
  }
  return ChangeVoters(*std::move(voters));
}

absl::StatusOr<LogIndex> Core::RemoveVoter(const ReplicaKey& key) {
  RETURN_IF_ERROR(RequireChangeable());
  std::optional<VoterSet> voters = replica_.membership.current().Without(key);
  if (!voters.has_value()) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("node ", key.id.value(), " directory ",
                     key.directory.ToString(),
                     " cannot be removed: it is no voter, or the last one"),
        "barnabas quorum status");
  }
  return ChangeVoters(*std::move(voters));
}

absl::Status Core::AddLearner(const ReplicaKey& key) {
  RETURN_IF_ERROR(RequireLeader());
  if (key == replica_.self) return absl::OkStatus();
  replica_.leadership.learner = key;
  replica_.leadership.peers.try_emplace(key, replica_.log.last().index);
  SendEntries(replica_, key);
  return absl::OkStatus();
}

absl::Status Core::TransferLeadership(const ReplicaKey& successor) {
  RETURN_IF_ERROR(RequireLeader());
  if (successor == replica_.self) return absl::OkStatus();
  if (!replica_.membership.current().Contains(successor)) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat("node ", successor.id.value(),
                                  " is not a voter, so it cannot lead"),
                     "barnabas quorum status");
  }
  replica_.leadership.successor = successor;
  replica_.leadership.transfer_ticks = 0;
  SendEntries(replica_, successor);
  ContinueTransfer(replica_);
  return absl::OkStatus();
}

absl::Status Core::Read(uint64_t read) {
  RETURN_IF_ERROR(RequireLeader());
  BeginRead(replica_, read);
  return absl::OkStatus();
}

void Core::PeerLost(const ReplicaKey& peer, bool gone) {
  const auto found = replica_.leadership.peers.find(peer);
  if (found != replica_.leadership.peers.end()) found->second.OnLost();
  if (gone && replica_.leader == peer) OnLeaderGone(replica_);
}

void Core::OnSnapshotStored(const SnapshotStored& stored) {
  AnswerSnapshotChunk(replica_, stored.from, stored.id, stored.next_position,
                      stored.installed, stored.voters);
}

Effects Core::TakeEffects() {
  SendAppended(replica_);
  if (replica_.effects.NeedsPersisting()) {
    replica_.pending_persists.push_back(PendingPersist{
        ++replica_.persist_id, replica_.hard, replica_.log.last()});
  }
  if (replica_.effects.NeedsPersisting() ||
      !replica_.effects.after_durable.empty()) {
    replica_.effects.persist_id = replica_.persist_id;
  }
  ForgetCommitted();
  return std::exchange(replica_.effects, Effects());
}

}  // namespace barnabas::raft
