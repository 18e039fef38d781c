#include "tests/sim/balance_world.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "metadata/image/features.h"
#include "metadata/view/health_view.h"
#include "tests/controller/planner/registrations.h"
#include "tests/metadata/image/image_builder.h"

namespace barnabas::sim {
namespace {

using planner::Contains;

// What a broker copies in a round: 100 MiB/s.
constexpr int64_t kCopiedPerRound = int64_t{1000} << 20;

}  // namespace

int64_t BalanceWorld::Broker::UsedBytes() const {
  int64_t used = foreign_bytes;
  for (const auto& [key, bytes] : replicas) used += bytes;
  return std::min(used, disk_bytes);
}

BalanceWorld::BalanceWorld(uint64_t seed, int32_t level)
    : seed_(seed),
      controller_(std::make_unique<active::ActiveController>(active::Options{
          .id = NodeId(1),
          .image =
              image::ImageBuilder(level == 0 ? image::kReleasedLevel : level)
                  .image()})) {
  FailOver();
  Set("broker.session.timeout.ms", "25s");
}

void BalanceWorld::FailOver() {
  const Term term(static_cast<int32_t>(++totals_.terms));
  controller_ = std::make_unique<active::ActiveController>(
      active::Options{.id = NodeId(1),
                      .seed = seed_ + term.value(),
                      .image = image(),
                      .plans_moves = true});
  for (auto& [id, broker] : brokers_) broker.session.reset();
  Step(active::GainedLeadership{term, image().version().Next()});
}

void BalanceWorld::Step(active::Event event) {
  std::deque<active::Event> events;
  for (events.push_back(std::move(event)); !events.empty(); events.pop_front())
    Handle(events.front(), events);
}

void BalanceWorld::Handle(const active::Event& event,
                          std::deque<active::Event>& next) {
  ++totals_.events;
  const image::ClusterImage before = image();
  active::Effects effects;
  hooks_.run(&event, [&] {
    effects = controller_->Step(
        event, {now_, absl::ToInt64Milliseconds(now_ + wall_offset_)});
  });
  CHECK(effects.failed.ok()) << effects.failed;
  if (const auto* committed = std::get_if<active::Committed>(&event))
    Observe(before, committed->entry);
  for (active::Append& append : effects.appends)
    next.emplace_back(active::Committed{append.expected_offset, append.term,
                                        std::move(append.entry)});
  for (active::Reply& reply : effects.replies)
    response_ = std::move(reply.response);
  for (active::SessionSend& send : effects.sends)
    message_ = std::move(send.message);
  for (const active::SessionEnd& end : effects.ends) {
    for (auto& [id, broker] : brokers_) {
      if (broker.session == end.session) broker.session.reset();
    }
  }
  if (effects.balance != nullptr) asked_ = effects.balance;
  if (next.size() == 1 &&
      effects.next_deadline.value_or(absl::InfiniteDuration()) <= now_)
    next.emplace_back(active::Tick{});
}

void BalanceWorld::Observe(const image::ClusterImage& before,
                           const internal::v1::MetadataEntry& entry) {
  for (const internal::v1::ClusterRecord& record : entry.records()) {
    if (!record.has_partition_change()) continue;
    const auto& change = record.partition_change();
    const TopicPartition key{*TopicId::Parse(change.topic_id()),
                             PartitionIndex(change.partition())};
    const image::PartitionState& old = *before.FindPartition(key);
    const image::PartitionState& state = *image().FindPartition(key);
    if (change.automatic()) {
      ++totals_.changes;
      totals_.copies +=
          std::ssize(planner::Without(state.replicas, old.replicas));
    }
    if (hooks_.on_change != nullptr) hooks_.on_change(key, old, state);
  }
}

int BalanceWorld::AddBroker(const std::string& rack, int64_t disk_bytes) {
  const int id = 100 + static_cast<int>(brokers_.size());
  brokers_[id] = {rack, disk_bytes};
  Start(id);
  return id;
}

void BalanceWorld::Start(int id) {
  if (std::exchange(brokers_[id].running, true)) return;
  brokers_[id].incarnation = next_id_++;
  Heartbeat(id);
}

void BalanceWorld::Kill(int id) {
  brokers_[id].running = false;
  if (const auto session = std::exchange(brokers_[id].session, std::nullopt))
    Step(active::SessionClosed{*session, active::Evidence::kProcessGone});
}

absl::StatusOr<active::AdminResponse> BalanceWorld::Call(
    active::AdminRequest request) {
  Step(active::Request{active::CorrelationId(next_id_++), std::move(request)});
  return response_;
}

void BalanceWorld::Set(const std::string& key, const std::string& value) {
  v1::AlterConfigRequest request;
  request.add_changes()->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  auto& change = *request.mutable_changes(0)->add_settings();
  change.set_key(key);
  change.set_value(value);
  const auto result =
      std::get<v1::AlterConfigResponse>(Call(request).value()).results(0);
  CHECK(!result.has_error()) << result.error().message();
}

void BalanceWorld::CreateTopic(const std::string& name, int partitions,
                               int factor,
                               const std::function<Content()>& content) {
  v1::CreateTopicsRequest request;
  v1::CreateTopic& wanted = *request.add_topics();
  wanted.set_name(name);
  wanted.set_partitions(partitions);
  if (factor > 0) wanted.set_replication_factor(factor);
  CHECK(Call(request).ok()) << response_.status();
  const image::TopicState* const topic = image().FindTopic(name);
  for (int i = 0; topic != nullptr && i < partitions; ++i) {
    const TopicPartition key{topic->id, PartitionIndex(i)};
    contents_[key] = content();
    for (const BrokerId id : topic->partitions[i].isr)
      brokers_[id.value()].replicas[key] = contents_[key].bytes;
  }
}

void BalanceWorld::Drain(int id, bool draining) {
  const auto call = [&](auto request) {
    request.add_broker_ids(id);
    CHECK(Call(request).ok()) << response_.status();
  };
  draining ? call(v1::DrainBrokersRequest())
           : call(v1::UndrainBrokersRequest());
}

v1::BrokerResult BalanceWorld::Decommission(int id) {
  v1::DecommissionBrokersRequest request;
  request.add_broker_ids(id);
  request.set_move(true);
  return std::get<v1::DecommissionBrokersResponse>(Call(request).value())
      .results(0);
}

void BalanceWorld::Move(const TopicPartition& key,
                        const std::vector<int>& replicas) {
  v1::ReassignPartitionsRequest request;
  v1::PartitionReassignment& move = *request.add_partitions();
  move.mutable_topic()->set_name(image().FindTopic(key.topic)->name);
  move.set_partition(key.partition.value());
  move.mutable_replicas()->Add(replicas.begin(), replicas.end());
  move.set_cancel(replicas.empty());
  CHECK(Call(request).ok()) << response_.status();
}

void BalanceWorld::Unpin(const TopicPartition& key) {
  v1::ReassignPartitionsRequest request;
  v1::PartitionReassignment& change = *request.add_partitions();
  change.mutable_topic()->set_name(image().FindTopic(key.topic)->name);
  change.set_partition(key.partition.value());
  change.set_unpin(true);
  CHECK(Call(request).ok()) << response_.status();
}

void BalanceWorld::PauseCopies(bool paused) {
  copies_paused_ = paused;
  Set("replica.catchup.max.bytes.per.second", paused ? "0" : "-1");
}

v1::CheckHealthResponse BalanceWorld::CheckHealth() const {
  return view::CheckHealth(image(), controller_->DescribeHealth());
}

bool BalanceWorld::RefusesProducers(const TopicPartition& key,
                                    const image::PartitionState& state) const {
  return std::ssize(state.isr) <
         planner::ElectionSettings(image()).MinInSync(key.topic, state);
}

void BalanceWorld::Register(int id) {
  Broker& broker = brokers_[id];
  internal::v1::RegisterBroker registration =
      planner::Registration(id, broker.incarnation);
  registration.set_rack(broker.rack);
  broker.session = active::SessionId(next_id_++);
  Step(active::SessionRegister{*broker.session, registration});
  broker.epoch = message_.registered().broker_epoch();
}

internal::v1::LoadReport BalanceWorld::ReportOf(int id) const {
  const Broker& broker = brokers_.at(id);
  internal::v1::LoadReport report;
  report.set_disk_total_bytes(broker.disk_bytes);
  report.set_disk_free_bytes(broker.disk_bytes - broker.UsedBytes());
  report.set_disk_full(report.disk_free_bytes() == 0);
  TopicId last;
  for (const auto& [key, bytes] : broker.replicas) {
    if (std::exchange(last, key.topic) != key.topic)
      report.add_topics()->set_topic_id(key.topic.ToString());
    auto& topic = *report.mutable_topics()->rbegin();
    const Content led = image().FindPartition(key)->leader == BrokerId(id)
                            ? contents_.at(key)
                            : Content();
    topic.add_partitions(key.partition.value());
    topic.add_size_bytes(bytes);
    topic.add_produced_bytes(led.produced);
    topic.add_fetched_bytes(led.fetched);
  }
  if (broker.lie != nullptr) broker.lie(report);
  return report;
}

void BalanceWorld::Heartbeat(int id) {
  const Broker& broker = brokers_[id];
  if (!broker.session.has_value()) Register(id);
  if (!broker.session.has_value()) return;
  internal::v1::BrokerHeartbeat heartbeat;
  heartbeat.set_broker_epoch(broker.epoch);
  heartbeat.set_applied_offset(image().version().value());
  heartbeat.set_can_yield(true);
  heartbeat.set_wall_ms(absl::ToInt64Milliseconds(now_ + wall_offset_));
  heartbeat.set_disk_used_bytes(broker.UsedBytes());
  heartbeat.set_disk_free_bytes(broker.disk_bytes -
                                heartbeat.disk_used_bytes());
  heartbeat.mutable_faults()->set_disk_full(heartbeat.disk_free_bytes() == 0);
  if (broker.reports) heartbeat.set_load(ReportOf(id).SerializeAsString());
  for (const TopicPartition& key : image().PartitionsOn(BrokerId(id))) {
    const image::PartitionState& state = *image().FindPartition(key);
    if (state.HasLeader()) continue;
    internal::v1::LogReport& log = *heartbeat.add_logs();
    log.set_topic_id(key.topic.ToString());
    log.set_partition(key.partition.value());
    log.set_leader_epoch(state.leader_epoch.value());
    log.set_condition(internal::v1::LogReport::CONDITION_INTACT);
    log.set_history(internal::v1::LogReport::HISTORY_CRASH);
  }
  Step(active::SessionHeartbeat{*broker.session, std::move(heartbeat)});
  for (const auto& yield : message_.reply().yields()) yields_.push_back(yield);
}

void BalanceWorld::HandOver() {
  for (const auto& yield : std::exchange(yields_, {})) {
    if (!planner::IsCurrent(image(), yield)) continue;
    internal::v1::PartitionProposal proposal;
    proposal.set_successor(yield.successor());
    Propose(
        {*TopicId::Parse(yield.topic_id()), PartitionIndex(yield.partition())},
        proposal);
  }
}

void BalanceWorld::Propose(const TopicPartition& key,
                           internal::v1::PartitionProposal proposal) {
  const image::PartitionState& state = *image().FindPartition(key);
  proposal.set_topic_id(key.topic.ToString());
  proposal.set_partition(key.partition.value());
  proposal.set_leader_epoch(state.leader_epoch.value());
  proposal.set_partition_epoch(state.partition_epoch.value());
  proposal.set_synced(true);
  internal::v1::AlterPartitionsRequest request;
  request.set_broker_id(state.leader.value());
  request.set_broker_epoch(image().FindBroker(state.leader)->epoch.value());
  *request.add_proposals() = std::move(proposal);
  // A refused proposal is repeated in the next round.
  Call(request).IgnoreError();
}

void BalanceWorld::Copy(int id) {
  Broker& broker = brokers_[id];
  const BrokerId self(id);
  std::erase_if(broker.replicas, [&](const auto& each) {
    return !Contains(image().FindPartition(each.first)->replicas, self);
  });
  std::vector<std::pair<int64_t, TopicPartition>> behind;
  for (const TopicPartition& key : image().PartitionsOn(self)) {
    const image::PartitionState& state = *image().FindPartition(key);
    if (Contains(state.isr, self) || !state.HasLeader() ||
        !brokers_[state.leader.value()].running ||
        (Contains(state.adding, self) && !broker.copies_new_replicas))
      continue;
    behind.emplace_back(contents_[key].bytes - broker.replicas[key], key);
  }
  std::sort(behind.begin(), behind.end());
  int64_t budget =
      copies_paused_ ? 0 : std::min(kCopiedPerRound, broker.FreeBytes());
  int64_t sharing = std::ssize(behind);
  for (const auto& [missing, key] : behind) {
    const int64_t copied = std::min(missing, budget / sharing--);
    budget -= copied;
    broker.replicas[key] += copied;
    const image::PartitionState& state = *image().FindPartition(key);
    if (state.placement.move_goal != 0) totals_.copied_bytes += copied;
    if (copied < missing) continue;
    std::vector<BrokerId> members = state.isr;
    members.push_back(self);
    ProposeInSync(key, members);
  }
}

void BalanceWorld::ProposeInSync(const TopicPartition& key,
                                 const std::vector<BrokerId>& members) {
  internal::v1::PartitionProposal proposal;
  for (const BrokerId id : image().FindPartition(key)->replicas) {
    if (!Contains(members, id)) continue;
    auto& member = *proposal.add_isr();
    member.set_broker_id(id.value());
    member.set_broker_epoch(image().FindBroker(id)->epoch.value());
  }
  Propose(key, proposal);
}

void BalanceWorld::Grow(const TopicPartition& key, Content& content) {
  if (content.growth == 0 || content.bytes >= content.bytes_max) return;
  const image::PartitionState state = *image().FindPartition(key);
  if (!state.HasLeader() || RefusesProducers(key, state)) return;
  std::vector<BrokerId> full;
  int64_t added = content.growth;
  for (const BrokerId id : state.isr) {
    const int64_t free = brokers_[id.value()].FreeBytes();
    if (free == 0) full.push_back(id);
    added = std::min(added, free);
  }
  content.bytes += added;
  for (const BrokerId id : state.isr)
    brokers_[id.value()].replicas[key] += added;
  const std::vector<BrokerId> others = planner::Without(state.isr, full);
  if (full.empty() || others.empty()) return;
  if (Contains(full, state.leader)) {
    internal::v1::PartitionProposal proposal;
    proposal.set_successor(others[0].value());
    return Propose(key, proposal);
  }
  // The leader has one batch that the follower lacks.
  ++content.bytes;
  const std::vector<BrokerId> members = planner::Without(state.isr, {full[0]});
  for (const BrokerId id : members) ++brokers_[id.value()].replicas[key];
  ProposeInSync(key, members);
}

void BalanceWorld::DeliverPlan() {
  const active::AutoMoves::Input input = std::exchange(asked_, nullptr);
  if (input == nullptr) return;
  hooks_.run(nullptr, [&] {
    plan_ = std::make_shared<balance::BalancePlan>(balance::PlanMoves(*input));
  });
  Step(active::MovesPlanned{input, plan_});
}

void BalanceWorld::Run(absl::Duration time) {
  for (const absl::Duration end = now_ + time; now_ < end;) {
    now_ += kRound;
    const bool overdue = asked_ != nullptr;
    Step(active::Tick{});
    if (overdue || !slow_plans_) DeliverPlan();
    // The reports are older than the copies, as they are on real brokers.
    for (const auto& [id, broker] : brokers_) {
      if (broker.running) Heartbeat(id);
    }
    HandOver();
    for (const auto& [id, broker] : brokers_) {
      if (broker.session.has_value()) Copy(id);
    }
    for (auto& [key, content] : contents_) Grow(key, content);
  }
}

bool BalanceWorld::IsAtRest() const {
  const auto& goals = plan_->status.goals();
  return std::none_of(goals.begin(), goals.end(), [](const auto& goal) {
    return goal.state() == v1::BALANCE_STATE_MOVING ||
           goal.state() == v1::BALANCE_STATE_WAITING;
  });
}

bool BalanceWorld::Settle(absl::Duration limit) {
  const absl::Duration end = now_ + limit;
  for (absl::Duration since = now_; now_ < end;) {
    Run();
    if (!IsAtRest()) since = now_;
    if (now_ - since >= absl::Minutes(1)) return true;
  }
  return false;
}

}  // namespace barnabas::sim
