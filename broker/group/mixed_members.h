// Converts classic consumers into members of a mixed group, and back.
//
// A group is mixed while classic consumers share it with members of the other
// protocols, as during a rolling change of group.protocol (KIP-848). The
// coordinator then assigns all partitions. The generation of a classic member
// is its member epoch, and each JoinGroup reports what it still owns.
#ifndef BARNABAS_BROKER_GROUP_MIXED_MEMBERS_H_
#define BARNABAS_BROKER_GROUP_MIXED_MEMBERS_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "broker/group/classic_group.h"
#include "broker/group/group.h"
#include "metadata/image/cluster_image.h"
#include "proto/kafka/consumer_protocol.h"

namespace barnabas::group {

// Leaves out the partitions that `image` lacks.
std::set<TopicPartition> ExistingPartitionsOf(
    const std::vector<kafka::ConsumerAssignment::Topic>& topics,
    const image::ClusterImage& image);

struct ClassicConsumer {
  MemberValue value;
  // What it read when it joined. Only cooperative members keep partitions then.
  std::set<TopicPartition> owned;
};

// Decodes the subscription for `protocol`. Errors: INCONSISTENT_GROUP_PROTOCOL
// if the coordinator cannot assign to this member; LIMIT_EXCEEDED.
absl::StatusOr<ClassicConsumer> ConsumerOf(const ClassicMember& member,
                                           const std::string& protocol,
                                           const image::ClusterImage& image);

// Returns the members of a classic group with all that they may still read.
// Errors: INCONSISTENT_GROUP_PROTOCOL with the reason;
// COORDINATOR_NOT_AVAILABLE during a rebalance, when the owners are not known.
absl::StatusOr<std::map<std::string, Member>> PlanMixedMembers(
    const Group& group, const image::ClusterImage& image, const Instant& now);

// Checks that the group can become classic again after `joining` has taken the
// place of `replaced`, which may be empty.
kafka::Error CheckClassicJoin(const Group& group, const MemberValue& joining,
                              const std::string& replaced);

// Returns the classic group that continues a mixed one. That needs only classic
// members that know the same generation, so that all their commits stay valid.
std::optional<ClassicValue> PlanClassicGroup(const Group& group);

// Checks member id, instance id and generation of a classic member's request.
kafka::Error CheckClassicSender(const Group& group, const KafkaSender& sender);
// The same without the generation.
kafka::Error CheckClassicIds(const Group& group, const KafkaSender& sender);

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_MIXED_MEMBERS_H_
