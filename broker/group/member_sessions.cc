// The part of GroupCore that handles the frames of Groups.JoinSession.
#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/group/group_core.h"
#include "broker/group/join_rules.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::group {
namespace {

constexpr int32_t kHeartbeatMsMax = 3000;
constexpr int32_t kHeartbeatsPerSession = 5;
constexpr char kJoinAgain[] = "join with a new member id and epoch 0";

}  // namespace

v1::JoinSessionResponse& GroupCore::Send(SessionId id) {
  return replies_.frames.emplace_back(id, v1::JoinSessionResponse()).second;
}

void GroupCore::Fail(SessionId id, const absl::Status& why) {
  *Send(id).mutable_failed() = ToProto(why);
  On(Closed{id});
}

void GroupCore::On(const Joined& event) {
  const absl::Status joined = Join(event);
  if (!joined.ok()) Fail(event.session, joined);
}

absl::Status GroupCore::Join(const Joined& event) {
  const v1::JoinGroup& join = event.frame->join();
  const std::string& id = join.member_id();
  RETURN_IF_ERROR(CheckGroupName(join.group()));
  ASSIGN_OR_RETURN(MemberValue value, MemberOf(join, event.host));
  Group& group = Use(join.group());
  RETURN_IF_ERROR(CheckNoQueue(group));
  // The last classic member may have left in this round.
  if (group.IsClassic()) Settle(group);
  const auto known = group.members().find(id);
  if (known == group.members().end()) {
    if (join.member_epoch() != 0) {
      return MakeError(
          ErrorCode::kUnknownMember,
          absl::StrCat("member ", id, " was removed from group ", group.name(),
                       " while it was not connected"),
          kJoinAgain);
    }
  } else if (GroupEpoch(join.member_epoch()) > known->second.current.epoch) {
    // A lower epoch only means that the member has missed an assignment.
    return MakeError(
        ErrorCode::kFencedMemberEpoch,
        absl::StrCat("member ", id, " names epoch ", join.member_epoch(),
                     ", but has epoch ", known->second.current.epoch.value()),
        kJoinAgain);
  }
  const std::string former = group.FindConsumer(join.consumer_id());
  if (!former.empty() && former != id) {
    const absl::Status replaced =
        MakeError(ErrorCode::kMemberReplaced,
                  absl::StrCat("a newer member of group ", group.name(),
                               " has the consumer id ", join.consumer_id()),
                  "give consumers that run at the same time different ids");
    if (!join.replace()) return replaced;
    if (const SessionId session = group.members().at(former).session)
      Fail(session, replaced);
  }
  RETURN_IF_ERROR(
      group.Put(id, std::move(value), metadata_.image, now_, former));
  group.SetReader(id, event.caller, metadata_.image);

  Member& member = group.members().at(id);
  if (member.session != 0) {
    Fail(member.session,
         MakeError(ErrorCode::kSessionExpired,
                   absl::StrCat("member ", id, " has joined on another stream"),
                   "give each member its own id"));
  }
  const int32_t timeout_ms = member.value.session_timeout_ms;
  member.session = event.session;
  member.Prolong(now_);
  member.away = false;
  member.outdated = true;
  sessions_[event.session] = {.group = &group, .member = id};
  v1::MemberReady* ready = Send(event.session).mutable_ready();
  ready->set_heartbeat_ms(
      std::min(kHeartbeatMsMax, timeout_ms / kHeartbeatsPerSession));
  ready->set_session_timeout_ms(timeout_ms);
  ready->set_reconnect_timeout_ms(
      static_cast<int32_t>(absl::ToInt64Milliseconds(kReconnectTimeout)));
  ready->set_coordinator_id(self_.value());
  return absl::OkStatus();
}

void GroupCore::On(const Received& event) {
  const auto found = sessions_.find(event.session);
  // Frames that were queued when their session ended have no effect (G4).
  if (found == sessions_.end()) return;
  // A copy, because the frame may end the session.
  const Session session = found->second;
  const absl::Status handled = Handle(event.session, session, *event.frame);
  if (!handled.ok()) Fail(event.session, handled);
}

absl::Status GroupCore::Handle(SessionId id, const Session& session,
                               const v1::JoinSessionRequest& frame) {
  Group& group = Use(session.group->name());
  Member& member = group.members().at(session.member);
  member.Prolong(now_);
  switch (frame.frame_case()) {
    case v1::JoinSessionRequest::kHeartbeat:
      Send(id).mutable_heartbeat()->set_number(frame.heartbeat().number());
      break;
    case v1::JoinSessionRequest::kCommit: {
      const v1::MemberCommit& commit = frame.commit();
      const GroupOffsets::Committer committer = {
          &member.current, GroupEpoch(commit.member_epoch())};
      ASSIGN_OR_RETURN(auto refused,
                       Commit(group, commit.offsets(), committer));
      v1::MemberCommitted* committed = Send(id).mutable_committed();
      committed->set_number(commit.number());
      *committed->mutable_refused() = std::move(refused);
      break;
    }
    case v1::JoinSessionRequest::kReleased:
      // Earlier assignments may still contain the partitions to release.
      if (!member.outdated && frame.released().number() == session.assignments)
        group.Release(session.member);
      break;
    case v1::JoinSessionRequest::kSubscribe: {
      ASSIGN_OR_RETURN(MemberValue value,
                       WithSubscription(member.value, frame.subscribe()));
      return group.Put(session.member, std::move(value), metadata_.image, now_);
    }
    case v1::JoinSessionRequest::kLeave:
      RETURN_IF_ERROR(CheckLabel("reason", frame.leave().reason()));
      Send(id).mutable_left();
      On(Closed{id});
      Leave(group, session.member, frame.leave());
      break;
    case v1::JoinSessionRequest::kJoin:
      return MakeError(ErrorCode::kProtocolError,
                       "the member sent `join` twice",
                       "open a new stream for each `join`");
    case v1::JoinSessionRequest::FRAME_NOT_SET:
      *Send(id).mutable_unsupported() =
          ToProto(MakeError(ErrorCode::kUnsupportedFrame,
                            "this broker does not know the type of the frame",
                            "upgrade the broker"));
      break;
  }
  return absl::OkStatus();
}

void GroupCore::Leave(Group& group, const std::string& id,
                      const v1::LeaveGroup& leave) {
  const Member& member = group.members().at(id);
  if (member.value.instance_id.empty() || leave.permanent()) {
    group.Remove(id, v1::REBALANCE_CAUSE_MEMBER_LEFT,
                 leave.reason().empty() ? "left" : "left: " + leave.reason());
  } else {
    group.MarkAway(id);
  }
}

void GroupCore::On(const Closed& event) {
  const auto session = sessions_.find(event.session);
  if (session == sessions_.end()) return;
  Member& member = session->second.group->members().at(session->second.member);
  member.session = 0;
  if (member.value.instance_id.empty())
    member.expires =
        std::min(member.expires, now_.monotonic + kReconnectTimeout);
  sessions_.erase(session);
}

void GroupCore::Fence(Group& group, const std::string& id,
                      v1::RebalanceCause cause, const std::string& what) {
  if (const SessionId session = group.members().at(id).session; session != 0) {
    Fail(session, MakeError(ErrorCode::kFencedMemberEpoch,
                            absl::StrCat("member ", id, " of group ",
                                         group.name(), " ", what),
                            kJoinAgain));
  }
  group.Remove(id, cause, what);
}

}  // namespace barnabas::group
