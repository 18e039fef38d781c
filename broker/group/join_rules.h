// Validates what members send when they join, and finds the topics of a
// subscription.
//
// Errors: INVALID_REQUEST, INVALID_TOPIC_NAME, INVALID_PATTERN, LIMIT_EXCEEDED,
// UNSUPPORTED_ASSIGNOR.
#ifndef BARNABAS_BROKER_GROUP_JOIN_RULES_H_
#define BARNABAS_BROKER_GROUP_JOIN_RULES_H_

#include <set>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_records.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::group {

absl::Status CheckGroupName(std::string_view name);
// Checks a text that appears in logs and descriptions. It may be empty.
absl::Status CheckLabel(std::string_view what, std::string_view text);

// Returns the member with defaults for the values that `join` leaves out.
absl::StatusOr<MemberValue> MemberOf(const v1::JoinGroup& join,
                                     const std::string& host);
absl::StatusOr<MemberValue> WithSubscription(
    MemberValue member, const v1::Subscription& subscription);

// The existing topics to which `member` subscribes.
std::set<TopicId> TopicsOf(const MemberValue& member,
                           const image::ClusterImage& image);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_JOIN_RULES_H_
