// The rights of the unary calls of groups, and the filters of their responses.
//
// A call that names a forbidden topic is refused as a whole. Thread-safe.
#ifndef BARNABAS_BROKER_ROUTING_GROUP_RIGHTS_H_
#define BARNABAS_BROKER_ROUTING_GROUP_RIGHTS_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_core.h"
#include "metadata/access/authorizer.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::broker {

absl::Status AuthorizeGroupCall(const access::Caller& caller,
                                const image::ClusterImage& image,
                                const group::Request& request);

// READ on the group, and on the topic of each offset.
absl::Status AuthorizeOffsets(
    const access::Caller& caller, const image::ClusterImage& image,
    const std::string& group,
    const google::protobuf::RepeatedPtrField<v1::GroupOffset>& offsets);

// Removes the topics that the caller may not describe, also from an error.
absl::StatusOr<group::Response> WithVisibleTopics(
    const access::Identity& who, const image::ClusterImage& image,
    absl::StatusOr<group::Response> result);

template <typename Entries, typename Predicate>
void EraseEntries(Entries* entries, Predicate erased) {
  entries->erase(std::remove_if(entries->begin(), entries->end(), erased),
                 entries->end());
}

// Adds the visible entries of a coordinator's page to `kept`, up to `size`.
// Returns whether a further visible one exists. Lists are filtered before
// paging, because a page must not end at a hidden name.
template <typename Entries, typename Predicate>
bool AddVisibleEntries(const Entries& page, int32_t size, Entries* kept,
                       Predicate visible) {
  for (const auto& entry : page) {
    if (!visible(entry)) continue;
    if (kept->size() == size) return true;
    *kept->Add() = entry;
  }
  return false;
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_GROUP_RIGHTS_H_
