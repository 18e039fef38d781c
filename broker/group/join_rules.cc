#include "broker/group/join_rules.h"

#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/group/assignor.h"
#include "metadata/image/features.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::group {
namespace {

constexpr int kTopicsMax = 1000;
constexpr size_t kPatternBytesMax = 4096;

// Quotes the beginning of a text that was not validated.
std::string Quoted(const std::string& text) {
  return absl::StrCat("\"", absl::Utf8SafeCEscape(ToUtf8(text.substr(0, 80))),
                      "\"");
}

absl::StatusOr<int32_t> TimeoutOf(const char* what, int32_t ms,
                                  int32_t default_ms, int32_t ms_max) {
  if (ms == 0) return default_ms;
  if (ms >= kTimeoutMsMin && ms <= ms_max) return ms;
  return MakeError(
      ErrorCode::kInvalidRequest,
      absl::StrCat("a ", what, " timeout of ", ms, " ms is out of range"),
      absl::StrCat("choose a value from ", kTimeoutMsMin, " to ", ms_max,
                   " ms"));
}

// A topic with such a name can never exist, so the member would wait for ever.
absl::Status CheckTopicName(const std::string& name) {
  if (IsTopicName(name)) return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidTopicName,
                   absl::StrCat(Quoted(name), " is not a valid topic name"),
                   "use 1 to 249 letters, digits, '.', '_' and '-', or "
                   "subscribe to a pattern");
}

}  // namespace

absl::Status CheckLabel(std::string_view what, std::string_view text) {
  if (text.size() > kGroupNameBytesMax) {
    return MakeError(ErrorCode::kLimitExceeded,
                     absl::StrCat("the ", AsAbsl(what), " has ", text.size(),
                                  " bytes; the limit is ", kGroupNameBytesMax),
                     "choose a shorter one");
  }
  if (std::any_of(text.begin(), text.end(), absl::ascii_iscntrl)) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the ", AsAbsl(what), " ", Quoted(std::string(text)),
                     " contains a control character"),
        "remove line ends, tabs and other control characters");
  }
  if (!IsUtf8(text)) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the ", AsAbsl(what), " ", Quoted(std::string(text)),
                     " is not valid UTF-8"),
        "encode the text as UTF-8");
  }
  return absl::OkStatus();
}

std::string LabelOf(std::string_view text, size_t bytes_max) {
  std::string label = ToUtf8(text.substr(0, bytes_max));
  label.resize(std::min(label.size(), bytes_max));
  while (!IsUtf8(label)) label.pop_back();
  std::replace_if(label.begin(), label.end(), absl::ascii_iscntrl, '?');
  return label;
}

bool MixesMembers(const image::ClusterImage& image) {
  return image::LevelOf(image, image::kMetadataFeature) >=
         image::kMixedGroupsLevel;
}

absl::Status CheckAssignor(const std::string& name) {
  if (name.empty() || AssignorNamed(name).has_value()) return absl::OkStatus();
  return MakeError(ErrorCode::kUnsupportedAssignor,
                   absl::StrCat("there is no assignor ", Quoted(name)),
                   "choose uniform, range or round-robin");
}

bool IsTopicName(std::string_view name) {
  return view::CheckTopicSyntax(name).ok();
}

absl::Status CheckGroupName(std::string_view name) {
  if (!name.empty()) return CheckLabel("group name", name);
  return MakeError(ErrorCode::kInvalidRequest, "the group name is empty",
                   "name a group");
}

absl::Status CheckQueueName(std::string_view name) {
  if (!name.empty()) return CheckLabel("queue name", name);
  return MakeError(ErrorCode::kInvalidRequest, "the queue name is empty",
                   "name a queue");
}

absl::Status CheckExistingGroupName(std::string_view name) {
  if (!name.empty() && name.size() <= kKafkaGroupIdBytesMax && IsUtf8(name))
    return absl::OkStatus();
  return CheckGroupName(name);
}

std::optional<std::string> GroupOfKafkaId(const image::ClusterImage& image,
                                          const std::string& id) {
  static_assert(OffsetsPartitionOf(kNamelessGroup) == OffsetsPartitionOf(""),
                "requests are routed by the id");
  if (CheckGroupName(id).ok()) return id;
  // A coordinator of an earlier version would not find the offsets.
  if (image::LevelOf(image, image::kMetadataFeature) < image::kSafeguardsLevel)
    return std::nullopt;
  if (id.empty()) return kNamelessGroup;
  if (CheckExistingGroupName(id).ok()) return id;
  return std::nullopt;
}

bool IsMemberOfConsumer(std::string_view member_id,
                        std::string_view consumer_id) {
  return member_id.starts_with(consumer_id) &&
         member_id.rfind('/') == consumer_id.size();
}

absl::StatusOr<MemberValue> MemberOf(const v1::JoinGroup& join,
                                     const std::string& host) {
  if (join.member_id().empty()) {
    return MakeError(ErrorCode::kInvalidRequest, "the member id is empty",
                     "choose a unique text, such as a random UUID");
  }
  RETURN_IF_ERROR(CheckLabel("member id", join.member_id()));
  if (!join.consumer_id().empty() &&
      !IsMemberOfConsumer(join.member_id(), join.consumer_id())) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the member id does not fit the consumer id",
        "use the consumer id, a slash and a suffix without a slash");
  }
  if (join.replace() && join.consumer_id().empty()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "`replace` is set without a consumer id",
                     "set `consumer_id`");
  }
  RETURN_IF_ERROR(CheckLabel("instance id", join.instance_id()));
  RETURN_IF_ERROR(CheckLabel("rack", join.rack()));
  RETURN_IF_ERROR(CheckLabel("client name", join.client_name()));
  RETURN_IF_ERROR(CheckAssignor(join.assignor()));
  MemberValue member;
  member.instance_id = join.instance_id();
  member.rack = join.rack();
  member.client_name = join.client_name();
  member.host = host;
  member.assignor = join.assignor();
  ASSIGN_OR_RETURN(member.session_timeout_ms,
                   TimeoutOf("session", join.session_timeout_ms(), 15000,
                             kSessionTimeoutMsMax));
  ASSIGN_OR_RETURN(member.rebalance_timeout_ms,
                   TimeoutOf("rebalance", join.rebalance_timeout_ms(),
                             5 * kMinuteMs, INT32_MAX));
  return WithSubscription(std::move(member), join.subscription());
}

absl::StatusOr<MemberValue> WithSubscription(
    MemberValue member, const v1::Subscription& subscription) {
  if (subscription.topics_size() > kTopicsMax) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("the subscription names ", subscription.topics_size(),
                     " topics; the limit is ", kTopicsMax),
        "subscribe to a pattern");
  }
  const std::string& pattern = subscription.pattern();
  if (pattern.size() > kPatternBytesMax) {
    return MakeError(ErrorCode::kInvalidPattern,
                     absl::StrCat("the pattern has ", pattern.size(),
                                  " bytes; the limit is ", kPatternBytesMax),
                     "choose a shorter one");
  }
  if (!IsUtf8(pattern)) {
    return MakeError(ErrorCode::kInvalidPattern,
                     "the pattern is not valid UTF-8",
                     "encode the pattern as UTF-8");
  }
  const std::set<std::string> topics(subscription.topics().begin(),
                                     subscription.topics().end());
  for (const std::string& topic : topics)
    RETURN_IF_ERROR(CheckTopicName(topic));
  member.topics.assign(topics.begin(), topics.end());
  member.pattern = pattern;
  return member;
}

}  // namespace barnabas::group
