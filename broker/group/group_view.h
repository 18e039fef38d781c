// Converts the state of a group to the messages of the API.
#ifndef BARNABAS_BROKER_GROUP_GROUP_VIEW_H_
#define BARNABAS_BROKER_GROUP_GROUP_VIEW_H_

#include "barnabas/v1/groups.pb.h"
#include "broker/group/group.h"
#include "broker/group/group_offsets.h"

namespace barnabas::group {

// The partitions that `member` may read, with their committed offsets.
v1::MemberAssignment AssignmentOf(const Group& group, const Member& member,
                                  GroupOffsets offsets);

// All fields except the coordinator.
v1::GroupSummary SummaryOf(const Group& group);

// `with_partitions` adds the owner and committed offset of each partition.
v1::DescribeGroupResponse Describe(const Group& group, GroupOffsets offsets,
                                   bool with_partitions);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_GROUP_VIEW_H_
