#include "broker/routing/group_removals.h"

#include <gtest/gtest.h>

#include <string>
#include <type_traits>

namespace barnabas::broker {
namespace {

// The answer to the first attempt of each removal is lost, so the caller gets
// that of the second one.
struct RepeatingRouter {
  template <typename Response, typename Request, typename Done>
  void Call(const access::Caller&, const Request& request, absl::Duration,
            Done done) {
    if constexpr (std::is_same_v<Request, v1::DescribeGroupRequest>) {
      done(group);
    } else if constexpr (std::is_same_v<Request, v1::RemoveMemberRequest>) {
      removed = request.member();
      done(MakeError(ErrorCode::kUnknownMember, "gone"));
    } else {
      done(MakeError(ErrorCode::kUnknownGroup, "gone"));
    }
  }

  absl::StatusOr<v1::DeleteGroupResponse> Delete() {
    absl::StatusOr<v1::DeleteGroupResponse> result;
    DeleteGroupOnce(this, {}, {}, {}, [&](const auto& got) { result = got; });
    return result;
  }
  absl::StatusOr<v1::RemoveMemberResponse> Remove(const std::string& member) {
    v1::RemoveMemberRequest request;
    request.set_member(member);
    absl::StatusOr<v1::RemoveMemberResponse> result;
    RemoveMemberOnce(this, {}, request, {},
                     [&](const auto& got) { result = got; });
    return result;
  }

  absl::StatusOr<v1::DescribeGroupResponse> group = v1::DescribeGroupResponse();
  std::string removed;
};

TEST(GroupRemovalsTest, ARepeatedDeletionSucceedsOnlyIfTheGroupExisted) {
  RepeatingRouter router;
  router.group->add_partitions();
  EXPECT_EQ(router.Delete().value().deleted_offsets(), 1);
  router.group = MakeError(ErrorCode::kUnknownGroup, "never there");
  EXPECT_EQ(CodeOf(router.Delete().status()), ErrorCode::kUnknownGroup);
}

TEST(GroupRemovalsTest, ARepeatedRemovalSparesTheNextMemberOfAnInstance) {
  RepeatingRouter router;
  v1::GroupMember* member = router.group->add_members();
  member->set_member_id("member");
  member->set_instance_id("instance");
  EXPECT_EQ(router.Remove("instance").value().member_id(), "member");
  EXPECT_EQ(router.removed, "member");
  EXPECT_EQ(CodeOf(router.Remove("other").status()), ErrorCode::kUnknownMember);
}

}  // namespace
}  // namespace barnabas::broker
