// Carries out DeleteGroup and RemoveMember so that they can be repeated.
//
// GroupRouter repeats a call whose answer was lost, and the second attempt then
// finds nothing to remove. So these functions first look up the group or the
// member. If it existed and is gone afterwards, the call has succeeded. They
// run on the loop of the coordinator.
#ifndef BARNABAS_BROKER_ROUTING_GROUP_REMOVALS_H_
#define BARNABAS_BROKER_ROUTING_GROUP_REMOVALS_H_

#include <utility>

#include "absl/time/time.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/routing/result_callback.h"
#include "metadata/access/caller.h"
#include "proto/types/error.h"

namespace barnabas::broker {

// `Router` is GroupRouter, except in tests.
template <typename Router>
void DeleteGroupOnce(Router* router, const access::Caller& caller,
                     const v1::DeleteGroupRequest& request,
                     absl::Duration deadline,
                     const ResultCallback<v1::DeleteGroupResponse>& done) {
  using Response = v1::DeleteGroupResponse;
  v1::DescribeGroupRequest lookup;
  lookup.set_group(request.group());
  lookup.set_include_lag(true);
  router->template Call<v1::DescribeGroupResponse>(
      caller, lookup, deadline,
      [=](const absl::StatusOr<v1::DescribeGroupResponse>& group) {
        if (!group.ok()) return done(group.status());
        Response repeated;
        repeated.set_deleted_offsets(group->partitions_size());
        router->template Call<Response>(
            caller, request, deadline, [=](absl::StatusOr<Response> result) {
              if (CodeOf(result.status()) == ErrorCode::kUnknownGroup)
                result = repeated;
              done(std::move(result));
            });
      });
}

template <typename Router>
void RemoveMemberOnce(Router* router, const access::Caller& caller,
                      const v1::RemoveMemberRequest& request,
                      absl::Duration deadline,
                      const ResultCallback<v1::RemoveMemberResponse>& done) {
  using Response = v1::RemoveMemberResponse;
  v1::DescribeGroupRequest lookup;
  lookup.set_group(request.group());
  router->template Call<v1::DescribeGroupResponse>(
      caller, lookup, deadline,
      [=](const absl::StatusOr<v1::DescribeGroupResponse>& group) {
        if (!group.ok()) return done(group.status());
        // An instance id may belong to a new member at the second attempt.
        Response repeated;
        for (const v1::GroupMember& member : group->members()) {
          const bool is_instance = !member.instance_id().empty() &&
                                   member.instance_id() == request.member() &&
                                   repeated.member_id().empty();
          if (member.member_id() == request.member() || is_instance)
            repeated.set_member_id(member.member_id());
        }
        const bool existed = !repeated.member_id().empty();
        v1::RemoveMemberRequest removal = request;
        if (existed) removal.set_member(repeated.member_id());
        router->template Call<Response>(
            caller, removal, deadline, [=](absl::StatusOr<Response> result) {
              if (existed &&
                  CodeOf(result.status()) == ErrorCode::kUnknownMember) {
                result = repeated;
              }
              done(std::move(result));
            });
      });
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_GROUP_REMOVALS_H_
