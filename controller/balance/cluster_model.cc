#include "controller/balance/cluster_model.h"

#include <glog/logging.h>

#include <algorithm>
#include <string>

#include "metadata/config/effective.h"

namespace barnabas::balance {
namespace {

using internal::v1::LoadReport;

constexpr absl::Duration kMaintenanceMax = absl::Hours(24);
// A report is fresh for three periods and this time.
constexpr absl::Duration kReportDelayMax = absl::Seconds(2);
// A higher rate of one replica counts as this one: 10 GB/s.
constexpr double kRateMax = 1e10;
// The same for its size, so that sums fit into 64 bits: 100 TB.
constexpr double kReplicaBytesMax = 1e14;
// A copy may show no progress until it has a batch of this size.
constexpr double kCopyStepBytes = 1 << 20;

bool IsWellFormed(const LoadReport& report) {
  return report.disk_total_bytes() > 0 && report.disk_reserve_bytes() >= 0 &&
         report.disk_free_bytes() >= 0 &&
         report.disk_free_bytes() <= report.disk_total_bytes() &&
         std::all_of(report.topics().begin(), report.topics().end(),
                     [](const LoadReport::Topic& topic) {
                       const int count = topic.partitions_size();
                       return topic.size_bytes_size() == count &&
                              topic.produced_bytes_size() == count &&
                              topic.fetched_bytes_size() == count;
                     });
}

double Bounded(int64_t value, double limit) {
  return std::clamp(static_cast<double>(value), 0.0, limit);
}

std::shared_ptr<const Observations> EarlierOf(const BalanceInput& input) {
  if (input.earlier != nullptr) return input.earlier;
  auto none = std::make_shared<Observations>();
  none->first = none->last = input.now;
  return none;
}

}  // namespace

ClusterModel::ClusterModel(const BalanceInput& input)
    : input_(input),
      settings_(config::ClusterConfigOf(input.image)),
      earlier_(EarlierOf(input)),
      layout_(
          input.image, planner::AllTopics(input.image),
          [this](const image::BrokerState& state) { return Observe(state); }),
      partitions_(layout_.size()),
      topic_settings_(input.image) {
  next_->first = earlier_->first;
  next_->last = now();
  next_->manual_move = std::max(earlier_->manual_move, input.manual_move);
  next_->rates.reserve(earlier_->rates.size());
  for (const auto& [key, rest] : earlier_->rests) {
    if (image().FindPartition(key) != nullptr) next_->rests.emplace(key, rest);
  }
  for (int i = 0; i < layout_.size(); ++i)
    partitions_[i].replica_bytes.resize(layout_.StateOf(i).replicas.size());
  ReadReports();
  for (int i = 0; i < layout_.size(); ++i) {
    FindSize(i);
    AverageRates(i);
    Count(i, 1);
    CountRetained(i);
  }
}

// Otherwise two full disks could each wait for the space of the other one.
void ClusterModel::CountRetained(int partition) {
  const image::PartitionState& state = layout_.StateOf(partition);
  if (state.removing.empty() ||
      !planner::Without(state.adding, state.isr).empty() ||
      planner::IsMoveCopied(state, MinInSync(partition)))
    return;
  for (const BrokerId id : state.removing) {
    Broker& broker = brokers_[layout_.NumberOf(id)];
    broker.retained += BytesOn(partition, id);
    broker.used += BytesOn(partition, id);
  }
}

planner::ImageLayout::Broker ClusterModel::Observe(
    const image::BrokerState& state) {
  const auto before = earlier_->brokers.find(state.id);
  const bool known = before != earlier_->brokers.end();
  Observations::Broker& observed = next_->brokers[state.id];
  if (known) observed = before->second;
  const std::tuple present(state.epoch, state.IsEligible(), state.draining);
  if (!known || observed.state != present) observed.changed = now();
  // A restart may have repaired it.
  if (std::get<BrokerEpoch>(observed.state) != state.epoch)
    observed.failed = {};
  observed.state = present;
  if (!state.fenced) {
    observed.fenced_since.reset();
  } else if (!observed.fenced_since.has_value()) {
    observed.fenced_since = now();
  }
  Broker& broker = brokers_.emplace_back(Broker{&state, &observed});
  broker.gone = DownTime(broker) >= DownTimeMax(broker);
  broker.leaving = state.leaving || input_.leaving.contains(state.id);
  const int64_t rate = config::BrokerConfigOf(image(), state.id)
                           .replica_catchup_max_bytes_per_second();
  broker.pauses_copies =
      rate >= 0 &&
      static_cast<double>(rate) * absl::ToDoubleSeconds(settings_.Stall()) <
          kCopyStepBytes;

  using Role = planner::ImageLayout::Role;
  if (broker.gone || broker.leaving) return {state.id, Role::kDeparting};
  if (!state.AcceptsNewReplicas()) return {state.id, Role::kPassive};
  members_.push_back(static_cast<int>(brokers_.size()) - 1);
  return {state.id, Role::kMember};
}

absl::Duration ClusterModel::DownTime(const Broker& broker) const {
  return now() - broker.observed->fenced_since.value_or(now());
}

absl::Duration ClusterModel::DownTimeMax(const Broker& broker) const {
  return broker.state->draining ? std::max(settings_.gone, kMaintenanceMax)
                                : settings_.gone;
}

bool ClusterModel::IsFresh(absl::Duration time) const {
  return now() - time <= 3 * settings_.Period() + kReportDelayMax;
}

void ClusterModel::ReadReports() {
  absl::flat_hash_map<std::string, int> firsts;
  for (const auto& topic : layout_.topics()) {
    if (topic.begin < topic.end)
      firsts[layout_.TopicOf(topic.begin).id.ToString()] = topic.begin;
  }
  LoadReport report;
  for (Broker& broker : brokers_) {
    const auto found = input_.reports.find(broker.state->id);
    if (found == input_.reports.end() ||
        found->second.epoch != broker.state->epoch)
      continue;
    if (!IsFresh(found->second.received) ||
        !report.ParseFromString(*found->second.load) || !IsWellFormed(report))
      continue;
    const int64_t total = report.disk_total_bytes();
    broker.reported = true;
    broker.full = report.disk_full();
    broker.capacity =
        std::max(1.0, static_cast<double>(total - report.disk_reserve_bytes()));
    broker.reported_use = static_cast<double>(total - report.disk_free_bytes());
    broker.peak = broker.used = broker.reported_use;
    for (const LoadReport::Topic& topic : report.topics()) {
      const auto first = firsts.find(topic.topic_id());
      AddReplicas(topic, first == firsts.end() ? kNobody : first->second,
                  broker);
    }
  }
}

void ClusterModel::AddReplicas(const LoadReport::Topic& topic, int first,
                               Broker& broker) {
  const int64_t count =
      first == kNobody ? 0 : std::ssize(layout_.TopicOf(first).partitions);
  for (int i = 0; i < topic.partitions_size(); ++i) {
    const double bytes = Bounded(topic.size_bytes(i), kReplicaBytesMax);
    // Count adds the replicas that it keeps.
    broker.used -= bytes;
    const int32_t index = topic.partitions(i);
    if (index < 0 || index >= count) continue;
    const std::vector<BrokerId>& replicas =
        layout_.StateOf(first + index).replicas;
    const auto place =
        std::find(replicas.begin(), replicas.end(), broker.state->id);
    if (place == replicas.end()) continue;
    Partition& partition = partitions_[first + index];
    partition.replica_bytes[place - replicas.begin()] = bytes;
    partition.rates.produced += Bounded(topic.produced_bytes(i), kRateMax);
    partition.rates.fetched += Bounded(topic.fetched_bytes(i), kRateMax);
  }
}

void ClusterModel::FindSize(int partition) {
  absl::InlinedVector<double, 4> sizes;
  for (const BrokerId id : layout_.StateOf(partition).isr) {
    if (BrokerOf(id).reported) sizes.push_back(BytesOn(partition, id));
  }
  std::sort(sizes.begin(), sizes.end());
  Partition& facts = partitions_[partition];
  facts.sized = !sizes.empty();
  if (facts.sized) facts.bytes = sizes[sizes.size() / 2];
  // The last report of a new replica may be from before it was in sync.
  const TopicPartition key = layout_.KeyOf(partition);
  const bool moving = layout_.StateOf(partition).IsMoving();
  const auto before = earlier_->moved.find(key);
  if (before != earlier_->moved.end() && !(moving && facts.sized)) {
    facts.bytes = std::max(facts.bytes, before->second.bytes);
    if (IsFresh(before->second.since)) next_->moved.insert(*before);
  }
  if (moving) next_->moved[key] = {facts.bytes, now()};
}

// The controller keeps the averages, because they outlive leaders and replicas.
void ClusterModel::AverageRates(int partition) {
  const image::PartitionState& state = layout_.StateOf(partition);
  const TopicPartition key = layout_.KeyOf(partition);
  const auto found = earlier_->rates.find(key);
  const Rates before = found == earlier_->rates.end() ? Rates() : found->second;
  const absl::Duration span =
      std::min(now() - earlier_->first, settings_.LoadWindow());
  const absl::Duration passed = now() - earlier_->last;
  double weight = passed >= span ? 1 : absl::FDivDuration(passed, span);
  if (!state.HasLeader() || !BrokerOf(state.leader).reported) weight = 0;
  // The traffic of a broker that has just failed is in no report, or in two.
  for (const BrokerId id : state.replicas) {
    const absl::Duration changed = BrokerOf(id).observed->changed;
    if (changed > earlier_->first && IsFresh(changed)) weight = 0;
  }
  Rates& rates = partitions_[partition].rates;
  rates.produced =
      before.produced + weight * (rates.produced - before.produced);
  rates.fetched = before.fetched + weight * (rates.fetched - before.fetched);
  if (rates.produced + rates.fetched >= 1) next_->rates.emplace(key, rates);
}

bool ClusterModel::NeedsReplica(int partition, int without) const {
  const image::PartitionState& state = layout_.StateOf(partition);
  const int32_t minimum = MinInSync(partition);
  if (std::ssize(state.isr) >= minimum) return false;
  int32_t expected = 0;
  for (const int each : layout_.ReplicasOf(partition)) {
    const Broker& broker = brokers_[each];
    const BrokerId id = broker.state->id;
    const bool is_new = planner::Contains(state.adding, id) ||
                        !planner::Contains(state.replicas, id);
    const bool restarts = !broker.gone && !broker.full &&
                          now() - broker.observed->changed < settings_.stable;
    if (each != without &&
        (is_new || restarts || planner::Contains(state.isr, id)))
      ++expected;
  }
  return expected < minimum;
}

double ClusterModel::BytesOn(int partition, BrokerId broker) const {
  const std::vector<BrokerId>& replicas = layout_.StateOf(partition).replicas;
  const auto place = std::find(replicas.begin(), replicas.end(), broker);
  return place == replicas.end()
             ? 0
             : partitions_[partition].replica_bytes[place - replicas.begin()];
}

double ClusterModel::LeaderLoad(int partition) const {
  const Rates& rates = partitions_[partition].rates;
  const auto followers =
      static_cast<double>(layout_.ReplicasOf(partition).size() - 1);
  return rates.fetched + rates.produced * followers;
}

double ClusterModel::LoadOf(const Step& step) const {
  const bool leads = layout_.ReplicasOf(step.partition)[0] == step.from;
  const bool copies = !layout_.Has(step.partition, step.to);
  return (leads ? LeaderLoad(step.partition) : 0) +
         (copies ? partitions_[step.partition].rates.produced : 0);
}

std::pair<double, double> ClusterModel::MeanLoads() const {
  double load = 0;
  double brokers = 0;
  double replicas = 0;
  for (int i = 0; i < std::ssize(brokers_); ++i) {
    const auto& placed = layout_.brokers()[i];
    // A restart must not change the mean.
    if (placed.role == planner::ImageLayout::Role::kDeparting) continue;
    load += brokers_[i].load;
    replicas += static_cast<double>(placed.replicas);
    ++brokers;
  }
  return {load / std::max(1.0, brokers), load / std::max(1.0, replicas)};
}

void ClusterModel::Count(int partition, double sign) {
  const Partition& facts = partitions_[partition];
  for (const int each : layout_.ReplicasOf(partition)) {
    Broker& broker = brokers_[each];
    const double present = BytesOn(partition, broker.state->id);
    const double missing = std::max(0.0, facts.bytes - present);
    broker.peak += sign * missing;
    broker.used += sign * (present + missing);
    broker.load += sign * facts.rates.produced;
  }
  brokers_[layout_.ReplicasOf(partition)[0]].load +=
      sign * LeaderLoad(partition);
}

void ClusterModel::Apply(const Step& step) {
  CHECK_NE(step.from, step.to) << "a step changes its partition";
  if (step.from == kNobody) {
    CHECK(!layout_.Has(step.partition, step.to))
        << "a broker has at most one replica of a partition";
  } else {
    CHECK(layout_.Has(step.partition, step.from))
        << "a step takes a replica from a broker that has one";
  }
  Count(step.partition, -1);
  layout_.Apply(step);
  CHECK(!layout_.ReplicasOf(step.partition).empty())
      << "no step removes the last replica";
  Count(step.partition, 1);
}

}  // namespace barnabas::balance
