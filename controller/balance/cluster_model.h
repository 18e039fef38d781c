// ClusterModel: the layout of a cluster with the sizes and rates from the
// reports.
//
// It shows the cluster after the running moves and the steps applied so far.
// Figures are doubles, so that no report causes an overflow. A report counts if
// it is fresh and well-formed, and only for replicas that its broker holds.
#ifndef BARNABAS_CONTROLLER_BALANCE_CLUSTER_MODEL_H_
#define BARNABAS_CONTROLLER_BALANCE_CLUSTER_MODEL_H_

#include <memory>
#include <utility>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "barnabas/internal/v1/controller.pb.h"
#include "controller/balance/balance_planner.h"
#include "controller/balance/observations.h"
#include "controller/planner/image_layout.h"
#include "controller/planner/replica_rules.h"
#include "metadata/config/balance_settings.h"

namespace barnabas::balance {

using placement::kNobody;
using placement::Step;

class ClusterModel {
 public:
  struct Broker {
    const image::BrokerState* state = nullptr;
    Observations::Broker* observed = nullptr;
    bool gone = false;
    bool leaving = false;
    // An operator has stopped the copies that it sends.
    bool pauses_copies = false;
    // The figures of the disk are known only with a report.
    bool reported = false;
    bool full = false;
    // The disk without its reserve. `peak` is in use when all copies have
    // ended, and `used` when the old replicas are deleted too.
    double capacity = 1;
    double reported_use = 0;
    double peak = 0;
    double used = 0;
    // The part of `used` whose moves wait for another replica.
    double retained = 0;
    // The bytes that it receives and sends per second.
    double load = 0;
  };
  struct Partition {
    // Whether an in-sync replica has reported, and the median of these sizes.
    bool sized = false;
    double bytes = 0;
    Rates rates;
    // In the order of the image's replicas.
    absl::InlinedVector<double, 4> replica_bytes;
  };

  // `input` must outlive the model.
  explicit ClusterModel(const BalanceInput& input);

  const image::ClusterImage& image() const { return input_.image; }
  absl::Duration now() const { return input_.now; }
  const config::BalanceSettings& settings() const { return settings_; }
  const Observations& earlier() const { return *earlier_; }
  const std::shared_ptr<Observations>& observations() const { return next_; }
  // Change it only through Apply.
  planner::ImageLayout& layout() { return layout_; }
  const planner::ImageLayout& layout() const { return layout_; }
  const std::vector<Broker>& brokers() const { return brokers_; }
  const Broker& BrokerOf(BrokerId id) const {
    return brokers_[layout_.NumberOf(id)];
  }
  const std::vector<int>& members() const { return members_; }
  const std::vector<Partition>& partitions() const { return partitions_; }

  // How long the broker has been fenced, and how long it may be.
  absl::Duration DownTime(const Broker& broker) const;
  absl::Duration DownTimeMax(const Broker& broker) const;
  int32_t MinInSync(int partition) const {
    return topic_settings_.MinInSync(layout_.KeyOf(partition).topic,
                                     layout_.StateOf(partition));
  }
  // Whether the partition has too few in-sync replicas for producers, and will
  // have after its planned copies and the present restarts. `without` is a
  // broker that does not count, or kNobody.
  bool NeedsReplica(int partition, int without) const;
  // What a broker has reported for its replica; 0 if it has none.
  double BytesOn(int partition, BrokerId broker) const;
  // The load that a step takes from one broker to the other.
  double LoadOf(const Step& step) const;
  // The mean load of a broker, and of a replica.
  std::pair<double, double> MeanLoads() const;

  void Apply(const Step& step);

 private:
  planner::ImageLayout::Broker Observe(const image::BrokerState& state);
  bool IsFresh(absl::Duration time) const;
  void ReadReports();
  // `first` is the number of the topic's first partition, or kNobody.
  void AddReplicas(const internal::v1::LoadReport::Topic& topic, int first,
                   Broker& broker);
  void FindSize(int partition);
  void AverageRates(int partition);
  void CountRetained(int partition);
  double LeaderLoad(int partition) const;
  // Adds the planned replicas to their brokers, or removes them with -1.
  void Count(int partition, double sign);

  const BalanceInput& input_;
  const config::BalanceSettings settings_;
  const std::shared_ptr<const Observations> earlier_;

  const std::shared_ptr<Observations> next_ = std::make_shared<Observations>();
  std::vector<Broker> brokers_;
  std::vector<int> members_;
  planner::ImageLayout layout_;
  std::vector<Partition> partitions_;
  mutable planner::ElectionSettings topic_settings_;
};

}  // namespace barnabas::balance

#endif  // BARNABAS_CONTROLLER_BALANCE_CLUSTER_MODEL_H_
