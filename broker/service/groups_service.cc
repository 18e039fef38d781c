#include "broker/service/groups_service.h"

#include <algorithm>
#include <map>
#include <string>
#include <utility>

#include "absl/strings/numbers.h"
#include "barnabas/v1/groups.grpc.pb.h"
#include "broker/group/join_rules.h"
#include "broker/requests/listener_addresses.h"
#include "broker/routing/group_removals.h"
#include "broker/routing/group_rights.h"
#include "broker/routing/group_router.h"
#include "broker/routing/log_ranges.h"
#include "broker/routing/reset_offsets.h"
#include "broker/service/grpc_call.h"
#include "broker/service/join_session.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {
namespace {

void ListAllGroups(const ServiceContext* context, const access::Caller& caller,
                   const v1::ListGroupsRequest& request,
                   absl::Duration deadline,
                   const ResultCallback<v1::ListGroupsResponse>& done) {
  const absl::Status named = group::CheckLabel("group name", request.after());
  if (!named.ok()) return done(named);
  struct Listing {
    int32_t missing = kOffsetsPartitions;
    std::map<std::string, v1::GroupSummary> groups;
    v1::ListGroupsResponse response;
  };
  const auto merge = [context, done, size = group::PageSizeOf(request),
                      listing = std::make_shared<Listing>()](
                         const absl::StatusOr<v1::ListGroupsResponse>& part) {
    auto& [missing, groups, response] = *listing;
    if (part.ok()) {
      for (const auto& group : part->groups()) groups[group.group()] = group;
      if (part->more() || std::ssize(groups) > size) response.set_more(true);
      while (std::ssize(groups) > size) groups.erase(std::prev(groups.end()));
    } else {
      *response.add_errors() = ToProto(ForCaller(*context, part.status()));
    }
    if (--missing > 0) return;
    if (response.errors_size() == kOffsetsPartitions)
      return done(part.status());
    for (auto& [name, group] : groups)
      *response.add_groups() = std::move(group);
    done(std::move(response));
  };
  for (int32_t i = 0; i < kOffsetsPartitions; ++i) {
    context->groups->Call<v1::ListGroupsResponse>(caller, PartitionIndex(i),
                                                  request, deadline, merge);
  }
}

// Returns the partition of a call that another broker has forwarded.
std::optional<PartitionIndex> ForwardedFor(
    const grpc::CallbackServerContext& call) {
  const auto found = call.client_metadata().find(kOffsetsPartitionKey);
  int32_t index = 0;
  if (found == call.client_metadata().end() ||
      !absl::SimpleAtoi({found->second.data(), found->second.size()}, &index) ||
      index < 0 || index >= kOffsetsPartitions) {
    return std::nullopt;
  }
  return PartitionIndex(index);
}

using Groups = v1::Groups;
using OffsetCalls = Groups::WithCallbackMethod_GetOffsets<
    Groups::WithCallbackMethod_CommitOffsets<
        Groups::WithCallbackMethod_ResetOffsets<
            Groups::WithCallbackMethod_DeleteOffsets<Groups::Service>>>>;
using UnaryGroupCalls = Groups::WithCallbackMethod_ListGroups<
    Groups::WithCallbackMethod_DescribeGroup<
        Groups::WithCallbackMethod_DeleteGroup<
            Groups::WithCallbackMethod_RemoveMember<OffsetCalls>>>>;

class GroupsService final
    : public Groups::WithRawCallbackMethod_JoinSession<UnaryGroupCalls> {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using Call = grpc::CallbackServerContext;

  explicit GroupsService(const ServiceContext* context)
      : context_(context),
        sessions_(
            context->metrics->calls()->Own("/barnabas.v1.Groups/JoinSession")) {
  }

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* JoinSession(
      Call* call) override {
    return StartJoinSession(context_, sessions_, call);
  }
  Reactor* ListGroups(Call* call, const v1::ListGroupsRequest* request,
                      v1::ListGroupsResponse* response) override {
    if (const auto index = ForwardedFor(*call))
      return AnswerHere(call, *index, request, response);
    return Run(call, response,
               [=, this](const auto& caller, auto deadline, const auto& done) {
                 ListAllGroups(context_, caller, *request, deadline, done);
               });
  }
  Reactor* DescribeGroup(Call* call, const v1::DescribeGroupRequest* request,
                         v1::DescribeGroupResponse* response) override {
    if (ForwardedFor(*call).has_value()) return Route(call, request, response);
    return Run(call, response,
               [=, this](const auto& caller, auto deadline, const auto& done) {
                 DescribeGroupWithLag(context_, caller, *request, deadline,
                                      done);
               });
  }
  Reactor* ResetOffsets(Call* call, const v1::ResetOffsetsRequest* request,
                        v1::ResetOffsetsResponse* response) override {
    return Run(call, response,
               [=, this](const auto& caller, auto deadline, const auto& done) {
                 broker::ResetOffsets(context_, caller, request, deadline,
                                      done);
               });
  }
  Reactor* GetOffsets(Call* call, const v1::GetOffsetsRequest* request,
                      v1::GetOffsetsResponse* response) override {
    return Route(call, request, response);
  }
  Reactor* CommitOffsets(Call* call, const v1::CommitOffsetsRequest* request,
                         v1::CommitOffsetsResponse* response) override {
    return Route(call, request, response);
  }
  Reactor* DeleteOffsets(Call* call, const v1::DeleteOffsetsRequest* request,
                         v1::DeleteOffsetsResponse* response) override {
    return Route(call, request, response);
  }
  Reactor* DeleteGroup(Call* call, const v1::DeleteGroupRequest* request,
                       v1::DeleteGroupResponse* response) override {
    if (ForwardedFor(*call).has_value()) return Route(call, request, response);
    return Run(
        call, response,
        [=, this](const auto& caller, auto deadline, const auto& done) {
          const absl::Status allowed =
              AuthorizeGroupCall(caller, context_->table->image(), *request);
          if (!allowed.ok()) return done(allowed);
          DeleteGroupOnce(context_->groups, caller, *request, deadline, done);
        });
  }
  Reactor* RemoveMember(Call* call, const v1::RemoveMemberRequest* request,
                        v1::RemoveMemberResponse* response) override {
    if (ForwardedFor(*call).has_value()) return Route(call, request, response);
    return Run(
        call, response,
        [=, this](const auto& caller, auto deadline, const auto& done) {
          const absl::Status allowed =
              AuthorizeGroupCall(caller, context_->table->image(), *request);
          if (!allowed.ok()) return done(allowed);
          RemoveMemberOnce(context_->groups, caller, *request, deadline, done);
        });
  }

 private:
  // Runs `work(caller, deadline, done)` on the loop. `done` ends the call.
  template <typename Response, typename Work>
  Reactor* Run(Call* call, Response* response, Work work) {
    Reactor* const reactor = call->DefaultReactor();
    const ResultCallback<Response> done =
        FinishWith(*context_, reactor, response);
    const absl::Duration deadline =
        context_->groups->DeadlineAfter(TimeLeft(*call));
    const access::Caller caller = rpc::CallerOf(*call);
    if (!context_->groups->loop()->Post(
            [=] { work(caller, deadline, done); })) {
      done(MakeError(ErrorCode::kOverloaded, "the coordinator is overloaded",
                     "try again later"));
    }
    return reactor;
  }

  template <typename Request, typename Response>
  Reactor* Route(Call* call, const Request* request, Response* response) {
    if (ForwardedFor(*call).has_value())
      return AnswerHere(call, OffsetsPartitionOf(request->group()), request,
                        response);
    return Run(call, response,
               [=, this](const auto& caller, auto deadline, const auto& done) {
                 context_->groups->Call(caller, *request, deadline, done);
               });
  }

  template <typename Request, typename Response>
  Reactor* AnswerHere(Call* call, PartitionIndex index, const Request* request,
                      Response* response) {
    return Run(call, response,
               [=, this](const auto& caller, auto deadline, const auto& done) {
                 context_->groups->Call(caller, index, *request, deadline, done,
                                        /*forwarded=*/true);
               });
  }

  const ServiceContext* const context_;
  rpc::CallSeries* const sessions_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeGroupsService(
    const ServiceContext* context) {
  return std::make_unique<GroupsService>(context);
}

}  // namespace barnabas::broker
