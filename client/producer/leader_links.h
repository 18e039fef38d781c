// LeaderLinks: the connections of a producer to the leaders of its partitions.
//
// It determines on which link the batches of a partition are sent, and to which
// partition a response belongs. There is one link for each broker address.
// Links exist as long as this object, and open a stream when the sender has
// something to send.
//
// Everything runs on the loop. A partition has batches in flight on one link
// only: RouteOf selects another link after they have their results. If the link
// is silent (produce_link.h) and another broker has become the leader, the
// sender waits a short time for late responses and then calls Leave.
#ifndef BARNABAS_CLIENT_PRODUCER_LEADER_LINKS_H_
#define BARNABAS_CLIENT_PRODUCER_LEADER_LINKS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "barnabas/v1/producer.pb.h"
#include "client/cluster_table.h"
#include "client/producer/produce_link.h"
#include "client/producer/topic_table.h"

namespace barnabas::client {

class LeaderLinks {
 public:
  // The link for the batches of a partition; null if it has no leader.
  struct Route {
    ProduceLink* link = nullptr;
    // Batches in flight on another link must get their results first.
    bool settling = false;
  };

  // `cluster` must outlive this object.
  LeaderLinks(ProduceLinkDeps deps, const ClusterTable* cluster)
      : deps_(std::move(deps)), cluster_(*cluster) {}

  // Selects the link to the leader of `partition`.
  Route RouteOf(ProducerPartition* partition);

  // Returns the partition with batches on `link` that a response means, or
  // null.
  ProducerPartition* Find(const ProduceLink* link, const std::string& topic_id,
                          int32_t index) const;
  // Also finds it if the broker did not know the topic id.
  ProducerPartition* FindRefused(const ProduceLink* link,
                                 const v1::ProduceFailure& failure) const;
  // Returns the partitions that use `link`.
  std::vector<ProducerPartition*> PartitionsOn(const ProduceLink* link) const;

  // Whether the link to `endpoint` is silent.
  bool IsSilent(const std::string& endpoint) const;
  // Whether the link of `partition` is silent, and another broker is its leader
  // now.
  bool IsLedElsewhere(const ProducerPartition& partition) const;
  // Returns all such partitions.
  std::vector<ProducerPartition*> LedElsewhere() const;
  // Removes `partition` from its link. Its batches in flight are sent again,
  // and later answers are ignored.
  static void Leave(ProducerPartition* partition);

  // Half-closes all streams.
  void Close();
  // Whether a broker may still be reading frames after Close.
  bool AnyEnding() const;

 private:
  // Topic id and index.
  using PartitionKey = std::pair<std::string, int32_t>;

  const ProduceLinkDeps deps_;
  const ClusterTable& cluster_;

  // By endpoint.
  absl::flat_hash_map<std::string, std::unique_ptr<ProduceLink>> links_;
  // All partitions that ever had a leader.
  absl::flat_hash_map<PartitionKey, ProducerPartition*> partitions_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_LEADER_LINKS_H_
