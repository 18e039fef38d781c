// QueueMembers: the share consumers of Kafka's protocol (KIP-932).
//
// Every member reads all partitions of its topics, and its leases belong to its
// share sessions. Membership therefore decides nothing about records, and is
// not stored. A new coordinator takes a member back with its next heartbeat.
#ifndef BARNABAS_BROKER_GROUP_QUEUE_MEMBERS_H_
#define BARNABAS_BROKER_GROUP_QUEUE_MEMBERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/internal/v1/queue_state.pb.h"
#include "broker/table/round_table.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::group {

using TopicNames = google::protobuf::RepeatedPtrField<std::string>;

// GROUP_NOT_EMPTY if the member reads one of the topics.
absl::Status CheckNotRead(const v1::QueueMember& member,
                          const TopicNames& topics);

class QueueMembers {
 public:
  using Heartbeat = internal::v1::QueueHeartbeatCall;
  using Answer = internal::v1::QueueCoordinatorAnswer;

  // In all queues of one partition of __consumer_offsets.
  static constexpr size_t kAllMembersMax = 20'000;

  // Errors: INVALID_REQUEST, UNKNOWN_MEMBER, FENCED_MEMBER_EPOCH, GROUP_FULL.
  absl::Status Check(const std::string& name, const Heartbeat& heartbeat) const;
  // Takes a checked heartbeat.
  Answer Apply(const std::string& name, const Heartbeat& heartbeat,
               const image::ClusterImage& image, const table::Instant& now);

  size_t Count(const std::string& name) const;
  // Sets the members and the group epoch.
  void Describe(const std::string& name, Answer* answer) const;
  // GROUP_NOT_EMPTY if there are members.
  absl::Status CheckEmpty(const std::string& name) const;

  void Expire(absl::Duration now);
  void ExtendTimeouts(absl::Duration by);

 private:
  struct Member {
    v1::QueueMember value;
    // Its topics with their numbers of partitions.
    std::vector<std::pair<TopicId, size_t>> assigned;
    absl::Duration expires;
  };
  // It exists while it has members.
  struct Queue {
    int32_t epoch = 0;
    std::map<std::string, Member> members;
  };

  const Member* FindMember(const std::string& name,
                           const std::string& id) const;
  void Remove(const std::string& name, const std::string& id);

  std::map<std::string, Queue> queues_;
  size_t all_members_ = 0;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_QUEUE_MEMBERS_H_
