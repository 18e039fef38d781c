#include "metadata/view/reassignment_view.h"

#include <algorithm>
#include <cstddef>
#include <set>

#include "absl/strings/str_cat.h"
#include "metadata/image/topic_state.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::view {
namespace {

void AddMovesOfTopic(const image::TopicState& topic,
                     v1::ListReassignmentsResponse& response) {
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const image::PartitionState& partition = topic.partitions[i];
    if (partition.adding.empty() && partition.removing.empty()) continue;
    if (response.partitions_size() == kItemsPerCallMax) {
      response.set_unlisted(response.unlisted() + 1);
      continue;
    }
    v1::OngoingReassignment* moved = response.add_partitions();
    moved->mutable_partition()->set_topic(topic.name);
    moved->mutable_partition()->set_partition(static_cast<int32_t>(i));
    const auto& removing = partition.removing;
    for (BrokerId id : partition.replicas) {
      const bool removed =
          std::find(removing.begin(), removing.end(), id) != removing.end();
      if (!removed) moved->add_replicas(id.value());
    }
    for (BrokerId id : partition.adding) moved->add_adding(id.value());
    for (BrokerId id : partition.removing) moved->add_removing(id.value());
    for (BrokerId id : partition.isr) moved->add_isr(id.value());
    if (partition.HasLeader()) moved->set_leader(partition.leader.value());
  }
}

}  // namespace

absl::StatusOr<v1::ListReassignmentsResponse> ListReassignments(
    const image::ClusterImage& image,
    const v1::ListReassignmentsRequest& request) {
  if (request.topics_size() > kItemsPerCallMax) {
    return MakeError(ErrorCode::kLimitExceeded,
                     absl::StrCat("the call names ", request.topics_size(),
                                  " topics, at most ", kItemsPerCallMax),
                     "split the call");
  }
  v1::ListReassignmentsResponse response;
  std::set<TopicId> named;
  for (const v1::TopicRef& reference : request.topics()) {
    ASSIGN_OR_RETURN(const image::TopicState* const topic,
                     ResolveTopic(image, reference));
    named.insert(topic->id);
  }
  image.ForEachTopic([&](const image::TopicState& topic) {
    if (named.empty() || named.count(topic.id) > 0)
      AddMovesOfTopic(topic, response);
  });
  response.set_metadata_version(image.version().value());
  return response;
}

}  // namespace barnabas::view
