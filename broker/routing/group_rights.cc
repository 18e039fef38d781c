#include "broker/routing/group_rights.h"

#include <map>
#include <string>
#include <type_traits>
#include <variant>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/requests/topic_lookup.h"
#include "metadata/view/topic_access.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {

absl::Status AuthorizeOffsets(
    const access::Caller& caller, const image::ClusterImage& image,
    const std::string& group,
    const google::protobuf::RepeatedPtrField<v1::GroupOffset>& offsets) {
  RETURN_IF_ERROR(
      Authorize(caller, v1::OPERATION_READ, image, access::Group(group)));
  for (const v1::GroupOffset& offset : offsets)
    RETURN_IF_ERROR(Authorize(caller, v1::OPERATION_READ, image,
                              access::Topic(offset.topic())));
  return absl::OkStatus();
}

absl::Status AuthorizeGroupCall(const access::Caller& caller,
                                const image::ClusterImage& image,
                                const group::Request& request) {
  return std::visit(
      [&]<typename Request>(const Request& message) -> absl::Status {
        if constexpr (std::is_same_v<Request, v1::ListGroupsRequest>) {
          return CheckStarted(image);
        } else if constexpr (std::is_same_v<Request,
                                            v1::CommitOffsetsRequest>) {
          return AuthorizeOffsets(caller, image, message.group(),
                                  message.offsets());
        } else {
          const v1::Operation operation = DeclaredOperation<Request>();
          RETURN_IF_ERROR(Authorize(caller, operation, image,
                                    access::Group(message.group())));
          if constexpr (requires { message.topics(); }) {
            for (const v1::PartitionList& list : message.topics()) {
              RETURN_IF_ERROR(Authorize(caller,
                                        operation == v1::OPERATION_DESCRIBE
                                            ? operation
                                            : v1::OPERATION_READ,
                                        image, access::Topic(list.topic())));
            }
          }
          return absl::OkStatus();
        }
      },
      request);
}

absl::StatusOr<group::Response> WithVisibleTopics(
    const access::Identity& who, const image::ClusterImage& image,
    absl::StatusOr<group::Response> result) {
  if (!image.rules().enforced()) return result;
  if (CodeOf(result.status()) == ErrorCode::kUnstableOffset) {
    return MakeError(ErrorCode::kUnstableOffset,
                     "an unfinished transaction has an offset of the group",
                     HintOf(result.status()));
  }
  if (!result.ok()) return result;
  std::map<std::string, bool> decided;
  const auto is_hidden = [&](const std::string& topic) {
    const auto [entry, added] = decided.try_emplace(topic);
    if (added)
      entry->second = !access::MaySee(image.rules(), who, access::Topic(topic));
    return entry->second;
  };
  const auto filter = [&](auto* entries) {
    EraseEntries(entries,
                 [&](const auto& entry) { return is_hidden(entry.topic()); });
  };
  if (auto* const offsets = std::get_if<v1::GetOffsetsResponse>(&*result))
    filter(offsets->mutable_offsets());
  auto* const group = std::get_if<v1::DescribeGroupResponse>(&*result);
  if (group == nullptr) return result;
  filter(group->mutable_partitions());
  for (v1::GroupMember& member : *group->mutable_members()) {
    v1::Subscription& subscription = *member.mutable_subscription();
    EraseEntries(subscription.mutable_topics(), is_hidden);
    const int targets = member.target_size();
    filter(member.mutable_assigned());
    filter(member.mutable_revoking());
    filter(member.mutable_target());
    if (member.target_size() < targets) subscription.clear_pattern();
  }
  for (v1::Rebalance& rebalance : *group->mutable_rebalances()) {
    filter(rebalance.mutable_moved());
    rebalance.set_reason(
        view::WithoutHiddenTopics(image, who, rebalance.reason()));
  }
  return result;
}

}  // namespace barnabas::broker
