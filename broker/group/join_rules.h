// Validates what members send when they join. TopicMatch checks the
// syntax of patterns.
//
// Errors: INVALID_REQUEST, INVALID_TOPIC_NAME, INVALID_PATTERN, LIMIT_EXCEEDED,
// UNSUPPORTED_ASSIGNOR.
#ifndef BARNABAS_BROKER_GROUP_JOIN_RULES_H_
#define BARNABAS_BROKER_GROUP_JOIN_RULES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_records.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/limits.h"
#include "proto/types/units.h"

namespace barnabas::group {

inline constexpr int32_t kTimeoutMsMin = 1000;
inline constexpr int32_t kSessionTimeoutMsMax = 30 * kMinuteMs;

absl::Status CheckGroupName(std::string_view name);
absl::Status CheckQueueName(std::string_view name);
// Also accepts the names that only Kafka's clients can give to a group: longer
// ones, and those with control characters.
absl::Status CheckExistingGroupName(std::string_view name);
// The group that has the offsets of Kafka's empty group id.
inline constexpr char kNamelessGroup[] = "__nameless_group";
// Returns the group that a Kafka client means, or nullopt if `id` is invalid.
std::optional<std::string> GroupOfKafkaId(const image::ClusterImage& image,
                                          const std::string& id);
// Checks a text that appears in logs and descriptions. It may be empty.
absl::Status CheckLabel(std::string_view what, std::string_view text);
// Returns the beginning of any text in a form that CheckLabel accepts.
std::string LabelOf(std::string_view text,
                    size_t bytes_max = kGroupNameBytesMax);
// Whether classic members may share a group with others, and members may name
// different assignors. A coordinator of an earlier version can do neither.
bool MixesMembers(const image::ClusterImage& image);
// An empty name stands for the assignor of the group.
absl::Status CheckAssignor(const std::string& name);
// Whether a topic can have this name.
bool IsTopicName(std::string_view name);

bool IsMemberOfConsumer(std::string_view member_id,
                        std::string_view consumer_id);

// Returns the member with defaults for the values that `join` leaves out.
absl::StatusOr<MemberValue> MemberOf(const v1::JoinGroup& join,
                                     const std::string& host);
absl::StatusOr<MemberValue> WithSubscription(
    MemberValue member, const v1::Subscription& subscription);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_JOIN_RULES_H_
