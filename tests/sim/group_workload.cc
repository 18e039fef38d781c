#include "tests/sim/group_workload.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "broker/coordinator/coordinator.h"
#include "broker/group/join_rules.h"
#include "metadata/image/features.h"
#include "proto/types/offsets_topic.h"

namespace barnabas::sim {
namespace {

constexpr const char* kReadTopics[] = {"x", "y"};
constexpr const char* kAssignors[] = {"uniform", "range", "round-robin"};
constexpr int32_t kPartitionsMax = 5;
constexpr int32_t kFirstMember = 301;
constexpr int32_t kFirstKafkaMember = 401;
constexpr int64_t kSubscriptions = 4;

// The bits of `number` select topics. 0 is the pattern.
v1::Subscription SubscriptionOf(int64_t number) {
  v1::Subscription subscription;
  if (number == 0) subscription.set_pattern(kAllTopics);
  for (size_t i = 0; i < std::size(kReadTopics); ++i) {
    if ((number >> i & 1) != 0) subscription.add_topics(kReadTopics[i]);
  }
  return subscription;
}

template <typename Request>
Request RequestFor(const std::string& name) {
  Request request;
  request.set_group(name);
  return request;
}

template <typename Variant>
std::string MessageText(const Variant& message) {
  return std::visit(
      [](const google::protobuf::Message& each) {
        return absl::StrCat(each.GetTypeName(), " ", each.ShortDebugString());
      },
      message);
}

}  // namespace

GroupWorkload::GroupWorkload(const Deps& deps)
    : deps_(deps),
      decisions_(*deps.cluster.decisions),
      checker_(deps.violations, deps.cluster.checker, deps.cluster.brokers,
               deps.scheduler->clock(), deps.retention_ms) {
  const auto some = [this](double rate) {
    // Each kind of fault is disabled in a third of all runs (swarm testing).
    const auto part = static_cast<double>(1 + Draw(10));
    return Draw(3) == 0 ? 0.0 : rate * part / 10;
  };
  rates_ = {.leave = some(0.02),
            .crash = some(0.015),
            .pause = some(0.015),
            .stall = some(0.015),
            .subscribe = some(0.03),
            .disconnect = some(0.03),
            .remove = some(0.015),
            .topics = some(0.03),
            .move = some(0.03),
            .isolate = some(0.005),
            .slow = some(0.01),
            .table = some(0.5),
            .compact = some(deps.mix.compaction ? 0.2 : 0)};
  const SimMember::Deps shared = {
      deps.scheduler, deps.cluster.links, deps.cluster.brokers,
      &members_,      &checker_,          deps.note};
  const char* const assignor = kAssignors[Draw(std::size(kAssignors))];
  const bool mixes = group::MixesMembers(deps.cluster.checker->image());
  const int64_t count = 3 + Draw(3);
  for (int32_t i = 0; i < count; ++i) {
    client::GroupConsumerOptions options;
    options.group = kSimGroups[i < 2 ? 0 : Draw(2)];
    if (mixes && i == 2 && Draw(4) == 0) options.group = kClassicGroup;
    options.assignor =
        mixes ? kAssignors[Draw(std::size(kAssignors))] : assignor;
    if (Draw(3) == 0) options.instance_id = absl::StrCat("instance-", i);
    options.session_timeout = absl::Milliseconds(1000 + Draw(5000));
    options.poll_interval_max = absl::Milliseconds(1000 + Draw(5000));
    members_.push_back(
        std::make_unique<SimMember>(shared, kFirstMember + i, options));
    members_.back()->Subscribe(SubscriptionOf(Draw(kSubscriptions)));
  }
  if (image::ServesKafka(deps.cluster.checker->image())) AddKafkaMembers(mixes);
}

void GroupWorkload::AddKafkaMembers(bool mixes) {
  const SimKafkaMember::Deps shared = {
      deps_.scheduler,
      deps_.cluster.links,
      &deps_.cluster.checker->image(),
      &checker_,
      [this](const std::string& name) { return FindCoordinator(name); },
      deps_.note};
  const int64_t classic = 2 + Draw(3);
  // At lower levels, the session of KIP-848 is too long for a run.
  const int64_t count = classic + (mixes ? Draw(4) : 0);
  for (int32_t i = 0; i < count; ++i) {
    SimKafkaMember::Options options = {
        .node = kFirstKafkaMember + i,
        .group =
            i < classic || Draw(3) == 0 ? kClassicGroup : kSimGroups[Draw(2)],
        .instance_id = Draw(2) == 0 ? absl::StrCat("pod-", i) : "",
        .assignor = kAssignors[Draw(std::size(kAssignors))],
        .rebalance_timeout_ms = static_cast<int32_t>(1000 + Draw(3000))};
    if (i < classic) {
      kafka_members_.push_back(std::make_unique<SimClassicMember>(
          shared, std::move(options),
          std::vector<std::string>(std::begin(kReadTopics),
                                   std::end(kReadTopics))));
    } else {
      kafka_members_.push_back(
          std::make_unique<SimHeartbeatMember>(shared, std::move(options)));
    }
    kafka_members_.back()->Subscribe(SubscriptionOf(Draw(kSubscriptions)));
  }
}

void GroupWorkload::Step() {
  for (const auto& member : members_) OnMember(*member);
  for (const auto& member : kafka_members_) OnMember(*member);
  for (const auto& broker : *deps_.cluster.brokers) {
    OnTable(*broker);
    OnCoordinator(*broker);
  }
  for (int64_t i = 0; i < std::ssize(kReadTopics); ++i) OnTopic(i);
  OnCaller();
}

template <typename Member>
void GroupWorkload::OnMember(Member& member) {
  Decisions& d = decisions_;
  const int32_t node = member.node();
  const bool variant = d.Chance(0.5);
  const int64_t topics = d.Draw(0, kSubscriptions);
  const int64_t stall_ms = d.Draw(0, 6000);
  const auto take = [&](double rate, const char* verb) {
    return d.Chance(rate) && member.up() && d.Take(verb, node);
  };
  if (d.Chance(0.05)) member.SetPaused(false);
  if (d.Chance(0.1) && !member.up() && d.Take("start member", node)) {
    member.SetPaused(false);
    member.Subscribe(v1::Subscription(member.subscription()));
  }
  if (take(rates_.subscribe, "subscribe"))
    member.Subscribe(SubscriptionOf(topics));
  if (take(rates_.pause, "pause member")) member.SetPaused(true);
  if (take(rates_.stall, "stall member"))
    member.Stall(absl::Milliseconds(stall_ms));
  if (take(rates_.disconnect, "break stream")) member.BreakStream();
  if (take(rates_.disconnect / 4, "cut off member")) {
    for (const auto& broker : *deps_.cluster.brokers) {
      deps_.cluster.links->Cut(broker->id().value(), node);
      if (variant) deps_.cluster.links->Cut(node, broker->id().value());
    }
  }
  // An operator knows only the ids that the group lists.
  if (take(rates_.remove, "remove member") &&
      checker_.replay().Find(member.group()).Has(member.id())) {
    auto request = RequestFor<v1::RemoveMemberRequest>(member.group());
    request.set_member(member.id());
    Call(member.group(), request);
  }
  if (take(0.03, "commit late")) member.CommitLate();
  if (take(rates_.leave, "leave")) member.Leave(/*permanent=*/variant);
  if (take(rates_.crash, "crash member")) member.Crash(/*silently=*/variant);
}

void GroupWorkload::OnTable(BrokerNode& broker) {
  Decisions& d = decisions_;
  const int64_t writes = d.Draw(1, 20);
  const auto take = [&](double rate, bool up, const char* verb) {
    const bool taken = d.Chance(rate) && broker.up() == up &&
                       d.Take(verb, broker.id().value());
    if (taken) checker_.OnTableFault(broker.id());
    return taken;
  };
  offsets::MemoryOffsetStore& store = broker.store();
  if (d.Chance(0.3) && broker.up()) checker_.CheckTables(broker);
  if (d.Chance(0.02)) {
    store.Flush();
    backups_[broker.id()] = store;
  }
  if (take(rates_.table / 100, /*up=*/true, "fail table")) {
    store.FailWith(MakeError(ErrorCode::kStorageError, "the table is damaged"));
  }
  if (take(rates_.table, /*up=*/false, "lose writes of table")) {
    store.LoseNewest(std::min<size_t>(writes, store.unflushed()));
  }
  if (take(rates_.table / 2, /*up=*/false, "restore table"))
    store = backups_[broker.id()];
  if (take(rates_.table / 8, /*up=*/false, "delete table"))
    store = offsets::MemoryOffsetStore();
}

void GroupWorkload::OnCoordinator(BrokerNode& broker) {
  Decisions& d = decisions_;
  const TopicPartition key{
      deps_.cluster.checker->image().FindTopic(kOffsetsTopic)->id,
      PartitionIndex(static_cast<int32_t>(d.Draw(0, kSimOffsetsPartitions)))};
  const auto take = [&](double rate, const char* verb) {
    return d.Chance(rate) && broker.up() && d.Take(verb, broker.id().value());
  };
  if (d.Chance(0.15) && broker.up()) {
    broker.coordinator_loop().SetPaused(false);
    broker.table_worker().SetStalled(false);
  }
  // The checks of queues need a bound on the delay of calls between brokers.
  if (!deps_.mix.queues && take(rates_.slow, "pause coordinator"))
    broker.coordinator_loop().SetPaused(true);
  if (take(rates_.slow, "stall table")) broker.table_worker().SetStalled(true);
  if (take(rates_.compact, "compact offsets")) broker.Compact(key);
  if (take(rates_.isolate, "isolate")) Isolate(broker);
  if (take(rates_.move, "move coordinator to")) {
    v1::TransferLeadersRequest request;
    v1::LeaderTransfer* const transfer = request.add_transfers();
    transfer->mutable_topic()->set_name(kOffsetsTopic);
    transfer->set_partition(key.partition.value());
    transfer->set_broker_id(broker.id().value());
    Submit(request);
  }
}

// Clients still reach the broker, which does not learn that it was replaced.
void GroupWorkload::Isolate(const BrokerNode& broker) {
  if (deps_.cluster.checker->IsLossPending()) return;
  const auto cut = [&](int32_t other) {
    deps_.cluster.links->Cut(broker.id().value(), other);
    deps_.cluster.links->Cut(other, broker.id().value());
  };
  for (const auto& other : *deps_.cluster.brokers) cut(other->id().value());
  for (const auto& other : *deps_.cluster.controllers)
    cut(other->self().id.value());
}

void GroupWorkload::OnTopic(int64_t number) {
  Decisions& d = decisions_;
  const char* const name = kReadTopics[number];
  const bool create = d.Chance(0.3);
  const bool grow = d.Chance(rates_.topics);
  const bool remove = d.Chance(rates_.topics / 3);
  const auto partitions = static_cast<int32_t>(d.Draw(1, 4));
  const image::TopicState* topic =
      deps_.cluster.checker->image().FindTopic(name);
  if (topic == nullptr) {
    if (!create || !d.Take("create topic", number, partitions)) return;
    v1::CreateTopicsRequest request;
    request.add_topics()->set_name(name);
    request.mutable_topics(0)->set_partitions(partitions);
    request.mutable_topics(0)->set_replication_factor(1);
    if (deps_.mix.tiering) {
      v1::SettingValue& setting = *request.mutable_topics(0)->add_settings();
      setting.set_key("remote.storage.enable");
      setting.set_value("false");
    }
    Submit(request);
  } else if (remove && d.Take("delete topic", number)) {
    v1::DeleteTopicsRequest request;
    request.add_topics()->mutable_topic()->set_name(name);
    Submit(request);
  } else if (grow && topic->partitions.size() < kPartitionsMax &&
             d.Take("extend topic", number)) {
    v1::AddPartitionsRequest request;
    request.add_topics()->set_name(name);
    request.mutable_topics(0)->set_total(
        static_cast<int32_t>(topic->partitions.size()) + 1);
    Submit(request);
  }
}

void GroupWorkload::Submit(active::AdminRequest request) {
  ControllerNode* const leader = LeaderAmong(*deps_.cluster.controllers);
  if (leader == nullptr) return;
  leader->driver().Submit(std::move(request), [](const auto&) {});
}

void GroupWorkload::OnCaller() {
  Decisions& d = decisions_;
  const int64_t number = d.Draw(0, std::ssize(kSimGroups));
  const std::string name = kSimGroups[number];
  const char* const topic = kReadTopics[d.Draw(0, std::ssize(kReadTopics))];
  const auto partition = static_cast<int32_t>(d.Draw(0, 3));
  if (d.Chance(0.3) && d.Take("get offsets", number)) {
    Call(name, RequestFor<v1::GetOffsetsRequest>(name));
  }
  if (d.Chance(0.1) && d.Take("describe group", number)) {
    Call(name, RequestFor<v1::DescribeGroupRequest>(name));
  }
  if (d.Chance(0.2) && d.Take("commit offsets", number)) {
    auto request = RequestFor<v1::CommitOffsetsRequest>(name);
    v1::GroupOffset* const offset = request.add_offsets();
    offset->set_topic(topic);
    offset->set_partition(partition);
    offset->set_offset(checker_.AddCommit({}));
    Call(name, request);
  }
  if (d.Chance(0.04) && d.Take("delete offsets", number)) {
    auto request = RequestFor<v1::DeleteOffsetsRequest>(name);
    request.add_topics()->set_topic(topic);
    Call(name, request);
  }
  if (d.Chance(0.02) && d.Take("delete group", number)) {
    Call(name, RequestFor<v1::DeleteGroupRequest>(name));
  }
}

BrokerNode* GroupWorkload::FindCoordinator(const std::string& name) {
  const ReplicationChecker::Brokers& brokers = *deps_.cluster.brokers;
  const BrokerNode& asked = *brokers[Draw(brokers.size())];
  const image::PartitionState* state =
      asked.up() ? asked.image().FindPartition(checker_.PartitionOf(name))
                 : nullptr;
  const auto leader =
      std::find_if(brokers.begin(), brokers.end(), [&](const auto& each) {
        return state != nullptr && each->id() == state->leader && each->up();
      });
  return leader == brokers.end() ? nullptr : leader->get();
}

void GroupWorkload::Call(const std::string& name, group::Request request) {
  BrokerNode* const broker = FindCoordinator(name);
  if (broker == nullptr) return;
  const auto shared =
      std::make_shared<const group::Request>(std::move(request));
  broker->coordinator_loop().After(
      deps_.cluster.links->DrawDelay(), [this, broker, name, shared] {
        const Arrival arrival = checker_.OnCall(broker, name, *shared);
        auto done = [this, arrival,
                     shared](const absl::StatusOr<group::Response>& response) {
          if (deps_.note != nullptr) {
            deps_.note(absl::StrCat(
                "broker ", arrival.broker->id().value(), " answers ",
                MessageText(*shared), ": ",
                response.ok() ? MessageText(*response)
                              : std::string(response.status().message())));
          }
          checker_.OnResponse(arrival, *shared, response);
          if (response.ok() &&
              std::holds_alternative<v1::GetOffsetsResponse>(*response)) {
            read_.insert(arrival.group);
          }
        };
        broker->coordinator().Call(arrival.index, shared, std::move(done));
      });
}

void GroupWorkload::Heal() {
  const auto heal = [](auto& member) {
    member.SetPaused(false);
    member.Stall(absl::ZeroDuration());
    member.Finish();
  };
  for (const auto& member : members_) heal(*member);
  for (const auto& member : kafka_members_) heal(*member);
  for (const auto& broker : *deps_.cluster.brokers) {
    broker->store().FailWith(absl::OkStatus());
    if (!broker->up()) continue;
    broker->coordinator_loop().SetPaused(false);
    broker->table_worker().SetStalled(false);
  }
  read_.clear();
}

bool GroupWorkload::IsStable(const std::string& name) {
  const ReplayedGroup& state = checker_.replay().Find(name);
  size_t running = 0;
  std::set<SimMember::Partitions::key_type> subscribed;
  std::multiset<SimMember::Partitions::key_type> owned;
  bool settled = true;
  // Returns whether the member runs in this group.
  const auto add = [&](const auto& member) {
    if (member.group() != name || !member.up()) return false;
    settled = settled && member.IsSettled() && state.Has(member.id());
    ++running;
    const auto& named = member.subscription().topics();
    for (const char* const topic_name : kReadTopics) {
      const image::TopicState* topic =
          deps_.cluster.checker->image().FindTopic(topic_name);
      const bool wanted =
          named.empty() ||
          std::count(named.begin(), named.end(), topic_name) > 0;
      if (topic == nullptr || !wanted) continue;
      for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
        subscribed.emplace(topic->id.ToString(), i);
      }
    }
    return true;
  };
  for (const auto& member : members_) {
    if (!add(*member)) continue;
    for (const auto& [key, partition] : member->owned()) owned.insert(key);
  }
  for (const auto& member : kafka_members_) {
    if (!add(*member)) continue;
    for (const TopicPartition& key : member->owned())
      owned.emplace(key.topic.ToString(), key.partition.value());
  }
  return settled && state.IsStable() &&
         state.members.size() + state.classic.members.size() == running &&
         std::equal(owned.begin(), owned.end(), subscribed.begin(),
                    subscribed.end());
}

std::string GroupWorkload::Settle() {
  for (const char* const name : kSimGroups) {
    if (IsStable(name)) continue;
    read_.clear();
    return absl::StrCat("group ", name, " is not stable");
  }
  std::string missing;
  for (const char* const name : kSimGroups) {
    if (read_.contains(name)) continue;
    Call(name, RequestFor<v1::GetOffsetsRequest>(name));
    missing = absl::StrCat("the offsets of group ", name, " cannot be read");
  }
  for (const auto& broker : *deps_.cluster.brokers) {
    if (broker->up() && checker_.CheckTables(*broker)) continue;
    missing = absl::StrCat("a table of broker ", broker->id().value(),
                           " is incomplete");
  }
  return missing;
}

}  // namespace barnabas::sim
