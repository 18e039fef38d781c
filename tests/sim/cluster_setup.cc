// The part of ReplicatedCluster that creates the settings, the topics and the
// clients of a run.

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "metadata/image/features.h"
#include "proto/types/internal_topics.h"
#include "tests/sim/group_workload.h"
#include "tests/sim/queue_workload.h"
#include "tests/sim/replicated_cluster.h"
#include "tests/sim/tiered_workload.h"
#include "tests/sim/transaction_workload.h"

namespace barnabas::sim {
namespace {

constexpr int32_t kFirstProducer = 201;
constexpr absl::Duration kSetUpMax = absl::Seconds(60);

// The topics of the cluster, each with one partition.
struct Topic {
  const char* name;
  int32_t replicas;
  int32_t min_in_sync;
  // Whether faults change this minimum.
  bool min_varies;
  FlushMode flush;
  bool compacted;
};
constexpr Topic kTopics[] = {
    {"disk", 3, 2, true, FlushMode::kDisk, false},
    // In half of the runs, kDisk, because more faults are then permitted.
    {"os", 3, 2, false, FlushMode::kOs, false},
    {"pair", 2, 1, false, FlushMode::kDisk, false},
    {"keys", 3, 2, false, FlushMode::kDisk, true},
};

void AddSetting(const std::string& key, const std::string& value,
                google::protobuf::RepeatedPtrField<v1::SettingValue>* to) {
  v1::SettingValue* const setting = to->Add();
  setting->set_key(key);
  setting->set_value(value);
}

}  // namespace

ReplicatedCluster::TopicSettings ReplicatedCluster::PlainSettings() {
  return {{"min.insync.replicas", "2"}, {"segment.ms", "1000"}};
}

ReplicatedCluster::TopicSettings ReplicatedCluster::CompactedSettings() {
  TopicSettings settings = PlainSettings();
  settings.emplace_back("cleanup.policy", "compact");
  settings.emplace_back("delete.retention.ms", "100");
  return settings;
}

bool ReplicatedCluster::SetUp() {
  const auto is_ready = [this] {
    const image::ClusterImage& image = checker_.image();
    return std::all_of(brokers_.begin(), brokers_.end(), [&](const auto& each) {
      const image::BrokerState* broker = image.FindBroker(each->id());
      return broker != nullptr && broker->IsEligible();
    });
  };
  if (!RunUntil(is_ready, kSetUpMax)) return false;
  v1::AlterConfigRequest config;
  v1::AlterConfig* const change = config.add_changes();
  change->mutable_scope()->set_kind(v1::SCOPE_KIND_CLUSTER);
  AddSetting("replica.lag.time.max.ms", "2000", change->mutable_settings());
  AddSetting("broker.session.timeout.ms",
             absl::StrCat(
                 absl::ToInt64Milliseconds(WrongStateFaults::kSessionTimeout)),
             change->mutable_settings());
  // After a short wait, followers must refuse a leader with a wrong log.
  // Queues would go back to the end of that log meanwhile, so they have a short
  // wait only for unclean elections, and not beside producers with flush=os.
  const bool is_short = has_wrong_state_ != mix_.queues &&
                        !(mix_.queues && mix_.producers) && Draw(2) == 0;
  const int64_t wait_ms = is_short ? Draw(500) : 30000;
  AddSetting("leader.election.wait.ms", absl::StrCat(wait_ms),
             change->mutable_settings());
  checker_.SetElectionWait(
      std::min(absl::Milliseconds(wait_ms), WrongStateFaults::kSessionTimeout));
  AddSetting(
      "disk.stall.timeout.ms",
      absl::StrCat(absl::ToInt64Milliseconds(WrongStateFaults::kStallTimeout)),
      change->mutable_settings());
  // The checks of idempotent producers need logs that remember them.
  if (mix_.transactions && !mix_.producers && Draw(3) == 0)
    AddSetting("producer.id.expiration.ms", "1500", change->mutable_settings());
  if (!mix_.groups) return Submit(config);
  // The offsets of transactions must not expire.
  retention_ms_ = mix_.transactions ? kHourMs : 1000 + Draw(5000);
  AddSetting("offsets.retention.ms", absl::StrCat(retention_ms_),
             change->mutable_settings());
  if (metadata_level_ >= image::kMixedGroupsLevel) {
    AddSetting("group.consumer.session.timeout.ms", "3000",
               change->mutable_settings());
  }
  return Submit(config);
}

bool ReplicatedCluster::MakeWorkloads() {
  if (mix_.producers && !CreateProducerTopics()) return false;
  if (mix_.transactions && !CreateTransactionTopics()) return false;
  if ((mix_.groups || mix_.transactions || mix_.queues) &&
      !CreateInternalTopic(kOffsetsTopic))
    return false;
  if ((mix_.transactions || (mix_.queues && Draw(3) == 0)) &&
      !CreateInternalTopic(kTransactionsTopic))
    return false;
  if (mix_.tiering && !Submit(tiered_->Settings())) return false;
  if (mix_.queues && !MakeQueues()) return false;
  if (mix_.groups) MakeGroups();
  if (mix_.transactions) {
    const auto first = partitions_.begin() + IndexOf("debits");
    transactions_ = std::make_unique<TransactionWorkload>(
        SimTransactionalProducer::Deps{&scheduler_, &loop_, &links_, &brokers_},
        std::vector(first, first + 3), &decisions_, &checker_,
        &controller_checker_);
  }
  if (mix_.producers) MakeProducers();
  return true;
}

int64_t ReplicatedCluster::IndexOf(const std::string& name) const {
  return std::find_if(
             partitions_.begin(), partitions_.end(),
             [&](const SimPartition& each) { return each.name == name; }) -
         partitions_.begin();
}

bool ReplicatedCluster::Submit(const active::AdminRequest& request) {
  const auto accepted = std::make_shared<bool>(false);
  // The leader may change meanwhile.
  for (int attempt = 0; attempt < 10; ++attempt) {
    if (ControllerNode* const leader = LeaderAmong(controllers_)) {
      leader->driver().Submit(request, [accepted](const auto& response) {
        *accepted |= response.ok();
      });
    }
    if (RunUntil([&] { return *accepted; }, absl::Seconds(5))) return true;
  }
  return false;
}

bool ReplicatedCluster::CreateInternalTopic(const char* name) {
  if (checker_.image().FindTopic(name) != nullptr) return true;
  internal::v1::CreateOffsetsTopicRequest creation;
  creation.set_name(name);
  v1::AlterTopicsRequest request;
  v1::AlterTopic* const alter = request.add_topics();
  alter->set_name(name);
  AddSetting("segment.ms", "2000", alter->mutable_settings());
  AddSetting("delete.retention.ms", "100", alter->mutable_settings());
  if (!Submit(creation) || !Submit(request)) return false;
  const TopicId id = checker_.image().FindTopic(name)->id;
  for (int32_t i = 0; i < kSimOffsetsPartitions; ++i) {
    partitions_.push_back({.key = {id, PartitionIndex(i)},
                           .name = absl::StrCat(name, "-", i),
                           .min_in_sync = 2,
                           .compacted = true,
                           .internal = true});
    checker_.Add(partitions_.back());
  }
  return true;
}

std::optional<SimPartition> ReplicatedCluster::CreateTopic(
    const std::string& name, const TopicSettings& settings, int32_t replicas) {
  v1::CreateTopicsRequest request;
  v1::CreateTopic* const create = request.add_topics();
  create->set_name(name);
  create->set_partitions(1);
  create->set_replication_factor(replicas);
  SimPartition partition{.key = {},
                         .name = name,
                         .replicas = static_cast<size_t>(replicas),
                         .min_in_sync = 2,
                         .internal = true};
  for (const auto& [key, value] : settings) {
    AddSetting(key, value, create->mutable_settings());
    if (key == "cleanup.policy") partition.compacted = true;
    if (key == "flush") partition.flush = FlushMode::kOs;
  }
  if (!Submit(request) || checker_.image().FindTopic(name) == nullptr)
    return std::nullopt;
  partition.key = {checker_.image().FindTopic(name)->id, PartitionIndex(0)};
  // Neither the faults nor the checker protect the records of such a topic.
  if (partition.flush == FlushMode::kOs) return partition;
  partitions_.push_back(partition);
  checker_.Add(partition);
  return partition;
}

bool ReplicatedCluster::CreateTransactionTopics() {
  return CreateTopic("debits", PlainSettings()).has_value() &&
         CreateTopic("credits", PlainSettings()).has_value() &&
         CreateTopic("balances", CompactedSettings()).has_value();
}

bool ReplicatedCluster::MakeQueues() {
  // The producers have a topic `keys` of their own.
  std::vector sources = {
      CreateTopic("jobs", PlainSettings()),
      CreateTopic(mix_.producers ? "job-keys" : "keys", CompactedSettings())};
  // With an older copy of a disk, it could lose records without a trace.
  if (!has_wrong_state_ && Draw(3) > 0) {
    const auto replicas = static_cast<int32_t>(1 + Draw(2));
    TopicSettings lossy = {{"flush", "os"},
                           {"min.insync.replicas", "1"},
                           {"unclean.leader.election.enable", "true"},
                           {"segment.ms", Draw(2) == 0 ? "500" : "60000"},
                           {"retention.ms", "2000"}};
    if (mix_.tiering) lossy.emplace_back("remote.storage.enable", "false");
    sources.push_back(CreateTopic("volatile", lossy, replicas));
  }
  TopicSettings settings = PlainSettings();
  settings.emplace_back(queue::kTakesDeadLettersKey, "true");
  settings.emplace_back("max.message.bytes",
                        absl::StrCat(QueueChecker::kLetterBytesMax));
  const std::optional<SimPartition> letters = CreateTopic("letters", settings);
  if (!letters.has_value()) return false;
  QueueWorkload::Deps deps{.cluster = Parts(),
                           .scheduler = &scheduler_,
                           .loop = &loop_,
                           .violations = &controller_checker_,
                           .limits = queue_limits_->partition,
                           .sources = {},
                           .letters = *letters};
  for (const std::optional<SimPartition>& source : sources) {
    if (!source.has_value()) return false;
    deps.sources.push_back(*source);
  }
  if (decisions_.trace())
    deps.note = [this](const std::string& event) { Note(event); };
  queues_ = std::make_unique<QueueWorkload>(std::move(deps));
  if (!Submit(queues_->Settings())) return false;
  const absl::Duration until = scheduler_.clock()->Monotonic() + kSetUpMax;
  while (scheduler_.clock()->Monotonic() < until &&
         controller_checker_.broken().empty()) {
    RunUntil([] { return false; }, absl::Milliseconds(100));
    if (queues_->Prepare()) return true;
  }
  return false;
}

void ReplicatedCluster::MakeGroups() {
  GroupWorkload::Deps deps{.cluster = Parts(),
                           .scheduler = &scheduler_,
                           .violations = &controller_checker_,
                           .retention_ms = retention_ms_,
                           .mix = mix_};
  if (decisions_.trace()) {
    deps.note = [this](const std::string& event) { Note(event); };
  }
  groups_ = std::make_unique<GroupWorkload>(deps);
}

bool ReplicatedCluster::CreateProducerTopics() {
  const bool syncs_all = Draw(2) == 0;
  const auto flush_of = [syncs_all](const Topic& topic) {
    return syncs_all ? FlushMode::kDisk : topic.flush;
  };
  std::vector<Topic> topics(std::begin(kTopics), std::end(kTopics));
  // An older copy of a whole disk needs a second replica of every partition.
  if (has_wrong_state_ && Draw(3) > 0) {
    for (Topic& topic : topics) {
      topic.min_in_sync = 2;
      topic.min_varies = false;
    }
  }
  v1::CreateTopicsRequest request;
  for (const Topic& topic : topics) {
    v1::CreateTopic* const create = request.add_topics();
    create->set_name(topic.name);
    create->set_partitions(1);
    create->set_replication_factor(topic.replicas);
    auto* const settings = create->mutable_settings();
    AddSetting("min.insync.replicas", absl::StrCat(topic.min_in_sync),
               settings);
    AddSetting("flush", flush_of(topic) == FlushMode::kDisk ? "disk" : "os",
               settings);
    AddSetting("segment.ms", "3000", settings);
    if (!topic.compacted) continue;
    AddSetting("cleanup.policy", "compact", settings);
    AddSetting("delete.retention.ms", "100", settings);
  }
  if (!Submit(request)) return false;
  for (const Topic& topic : topics) {
    const image::TopicState* state = checker_.image().FindTopic(topic.name);
    if (state == nullptr) return false;
    partitions_.push_back(
        {.key = {state->id, PartitionIndex(0)},
         .name = topic.name,
         .replicas = static_cast<size_t>(topic.replicas),
         .min_in_sync = topic.min_varies ? 1 : topic.min_in_sync,
         .min_varies = topic.min_varies,
         .flush = flush_of(topic),
         .compacted = topic.compacted});
    checker_.Add(partitions_.back());
  }
  return true;
}

void ReplicatedCluster::MakeProducers() {
  const SimProducer::Deps deps{
      .scheduler = &scheduler_,
      .loop = &loop_,
      .links = &links_,
      .find_leader =
          [this](const TopicPartition& key) { return FindLeader(key); },
      .on_receipt =
          [this](const TopicPartition& key, v1::Acks acks, int32_t records,
                 const broker::ProduceReceipt& receipt) {
            checker_.OnReceipt(key, acks, records, receipt);
            if (wrong_state_ != nullptr)
              wrong_state_->OnReceipt(key, acks, receipt);
          },
      .history = &history_};
  int32_t id = kFirstProducer;
  const auto add = [&](const SimPartition& partition, v1::Acks acks) {
    SimProducer::Options options;
    options.id = id++;
    options.partition = partition.key;
    options.acks = acks;
    options.keys = partition.compacted ? 5 : 0;
    // With fewer records, the same number of events covers a longer time.
    options.pause_max =
        absl::Milliseconds(10 + Draw(100)) *
        (has_wrong_state_ || mix_.tiering || mix_.mixed ? 6 : 1);
    options.delivery_timeout = absl::Seconds(1 + Draw(12));
    producers_.push_back(std::make_unique<SimProducer>(options, deps));
    producers_.back()->Start();
  };
  for (const SimPartition& partition : partitions_) {
    if (partition.internal) continue;
    add(partition, v1::ACKS_ALL);
    if (!partition.compacted) add(partition, v1::ACKS_LEADER);
  }
}

}  // namespace barnabas::sim
