// Validates what members send when they join. TopicMatch checks the
// syntax of patterns.
//
// Errors: INVALID_REQUEST, INVALID_TOPIC_NAME, INVALID_PATTERN, LIMIT_EXCEEDED,
// UNSUPPORTED_ASSIGNOR.
#ifndef BARNABAS_BROKER_GROUP_JOIN_RULES_H_
#define BARNABAS_BROKER_GROUP_JOIN_RULES_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_records.h"

namespace barnabas::group {

absl::Status CheckGroupName(std::string_view name);
// Checks a text that appears in logs and descriptions. It may be empty.
absl::Status CheckLabel(std::string_view what, std::string_view text);

bool IsMemberOfConsumer(std::string_view member_id,
                        std::string_view consumer_id);

// Returns the member with defaults for the values that `join` leaves out.
absl::StatusOr<MemberValue> MemberOf(const v1::JoinGroup& join,
                                     const std::string& host);
absl::StatusOr<MemberValue> WithSubscription(
    MemberValue member, const v1::Subscription& subscription);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_JOIN_RULES_H_
