// ReplicaLayout: which brokers hold the replicas of partitions, as a value that
// planners change step by step.
//
// Brokers, topics and partitions are numbered from 0 in the order in which they
// were added. A step costs the logarithm of the number of brokers. So does a
// choice, for each rack, as long as the topic stays the same.
#ifndef BARNABAS_METADATA_PLACEMENT_REPLICA_LAYOUT_H_
#define BARNABAS_METADATA_PLACEMENT_REPLICA_LAYOUT_H_

#include <map>
#include <string>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "metadata/placement/broker_ranking.h"
#include "proto/types/ids.h"

namespace barnabas::placement {

// `to` takes the place of `from` among the replicas of a partition. If `to` is
// a replica already, the two change places, which changes the preferred leader.
// With kNobody, a replica is only added or removed.
struct Step {
  int partition = 0;
  int from = kNobody;
  int to = kNobody;
};

class ReplicaLayout {
 public:
  // The preferred leader is first.
  using Replicas = absl::InlinedVector<int, 4>;
  using Accepts = absl::FunctionRef<bool(int broker)>;

  enum class Role {
    // It gets and gives replicas.
    kMember,
    // It keeps its replicas, and gets none.
    kPassive,
    // Its replicas are to be replaced, so they do not count for their rack.
    kDeparting,
  };
  struct Broker {
    BrokerId id;
    Role role = Role::kMember;
    Standing standing = Standing::kReady;
    // AddBroker takes those of topics that are not in the layout.
    int64_t replicas = 0;
    int64_t leaders = 0;
    int rack = 0;
  };
  struct Partition {
    int topic = 0;
    Replicas replicas;
  };
  struct Topic {
    // Its partitions.
    int begin = 0;
    int end = 0;
    // The number of its replicas, by broker.
    std::map<int, int> counts;
  };

  // Add the brokers first, and each topic before its partitions.
  void AddBroker(Broker broker, const std::string& rack);
  void AddTopic();
  void AddPartition(const Replicas& replicas);

  const std::vector<Broker>& brokers() const { return brokers_; }
  const std::vector<Topic>& topics() const { return topics_; }
  const std::vector<Partition>& partitions() const { return partitions_; }
  const Replicas& ReplicasOf(int partition) const {
    return partitions_[partition].replicas;
  }
  bool IsMember(int broker) const {
    return brokers_[broker].role == Role::kMember;
  }
  bool Has(int partition, int broker) const;
  int CountOf(int topic, int broker) const;
  // The replicas of a partition in `rack`, other than `except`.
  int CountInRack(int partition, int rack, int except) const;
  // The limit that keeps a move of this replica from harming the racks.
  Rank RackLimit(int partition, int from) const;

  // Returns the best member to replace the replica `from`, or to add one, or
  // kNobody. See BrokerRanking::Best.
  int Choose(int partition, int from, const Rank& limit, Accepts accepts);
  // The same, but Rank::of_topic is 0 for all brokers.
  int ChooseByTotal(int partition, int from, const Rank& limit,
                    Accepts accepts);
  // The same with the caller's own order of brokers.
  int ChooseIn(const BrokerRanking& ranking, int partition, int from,
               const Rank& limit, Accepts accepts) const;

  void Apply(const Step& step);

 private:
  static constexpr int kNoTopic = -1;

  void Count(const Partition& partition, int change);
  void RankFor(int topic);
  void UpdateRank(int broker);

  std::map<std::string, int> racks_;
  std::vector<Broker> brokers_;
  std::vector<Topic> topics_;
  std::vector<Partition> partitions_;

  // It is built for the first choice, and has the counts of one topic.
  BrokerRanking ranking_;
  bool ranked_ = false;
  int ranked_topic_ = kNoTopic;
};

}  // namespace barnabas::placement

#endif  // BARNABAS_METADATA_PLACEMENT_REPLICA_LAYOUT_H_
