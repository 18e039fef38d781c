#include "tests/broker/replication/copying_cluster.h"

#include <glog/logging.h>
#include <gtest/gtest.h>

#include <optional>

#include "absl/strings/str_cat.h"
#include "broker/partition/compaction_run.h"
#include "broker/partition/high_watermark_file.h"
#include "broker/partition/settings_source.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/units.h"
#include "storage/log/identity.h"
#include "storage/record/batch_reader.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

constexpr absl::Duration kLatency = absl::Microseconds(200);

std::string EndpointOf(int32_t broker) {
  return "host" + std::to_string(broker) + ":9293";
}

}  // namespace

void CollectedAnswers::Answer(uint64_t ticket,
                              const absl::StatusOr<ProduceReceipt>& receipt) {
  EXPECT_TRUE(by_ticket.emplace(ticket, receipt).second)
      << "answered twice: " << ticket;
}

class CopyingCluster::Controller final : public PartitionReporter {
 public:
  Controller(CopyingCluster* cluster, int32_t broker)
      : cluster_(cluster), broker_(broker) {}

  void Propose(internal::v1::PartitionProposal proposal, Done done) override {
    cluster_->Propose(broker_, proposal, std::move(done));
  }

 private:
  CopyingCluster* const cluster_;
  const int32_t broker_;
};

// One process of a broker.
class CopyingCluster::Node {
 public:
  Node(CopyingCluster* cluster, int32_t id, support::FaultFiles* files)
      : id_(id),
        loop_(std::make_shared<support::SimEventLoop>(&cluster->scheduler_)),
        partitions_(&cluster->scheduler_),
        workers_(&cluster->scheduler_,
                 {.workers = 2, .task_time_max = absl::Milliseconds(2)}),
        metrics_(&registry_),
        buffers_(0),
        controller_(cluster, id),
        links_({.self = BrokerId(id),
                .cluster_id = "c",
                .loop = loop_,
                .dial =
                    [cluster, id](const std::string& endpoint,
                                  const std::shared_ptr<env::EventLoop>&,
                                  rpc::ByteStreamEvents* events,
                                  std::shared_ptr<rpc::ByteStreamTap> tap) {
                      return Connect(cluster, id, endpoint, events,
                                     std::move(tap));
                    },
                .seed = static_cast<uint64_t>(id)}) {
    if (!files->Exists("d/identity")) {
      EXPECT_TRUE(log::WriteIdentity(
                      files, "d",
                      {log::kDirectoryFormatVersion, Uuid::FromRandom(1, 1),
                       NodeId(id), "broker", Uuid::FromRandom(2, id)})
                      .ok());
    }
    directory_ =
        *log::LogDirectory::Open({.files = files,
                                  .clock = cluster->scheduler_.clock(),
                                  .path = "d",
                                  .node_id = NodeId(id),
                                  .role = "broker",
                                  .cluster_id = std::nullopt,
                                  .owner_files = {kHighWatermarksFileName}});
    table_ = std::make_unique<PartitionTable>(PartitionTable::Deps{
        .self = BrokerId(id),
        .directory = directory_.get(),
        .loop_of = [this](const TopicPartition&) { return &partitions_; },
        .control = loop_.get(),
        .workers = &workers_,
        .metrics = &metrics_,
        .disk = &disk_,
        .settings =
            [id](const image::ClusterImage& image,
                 const image::TopicState& topic) {
              return SettingsOf(image, topic, BrokerId(id));
            },
        .network = &links_,
        .reporter = &controller_,
        .files = files});
    table_->StartRetention();
  }

  static std::unique_ptr<rpc::ByteStream> Connect(
      CopyingCluster* cluster, int32_t from, const std::string& endpoint,
      rpc::ByteStreamEvents* events, std::shared_ptr<rpc::ByteStreamTap> tap);

  void Stop() {
    loop_->Stop();
    partitions_.Stop();
    workers_.Stop();
  }

  const int32_t id_;
  const std::shared_ptr<support::SimEventLoop> loop_;
  support::SimEventLoop partitions_;
  support::SimWorkerPool workers_;
  env::Registry registry_;
  ReplicationMetrics metrics_;
  DiskGuard disk_;
  BufferPool buffers_;
  CatchUpLimit limit_;
  Controller controller_;
  LeaderLinks links_;
  std::unique_ptr<log::LogDirectory> directory_;
  std::unique_ptr<PartitionTable> table_;
  bool stopped_ = false;
};

// The client's side of a stream, which also owns the server's side.
class CopyingCluster::Stream final : public rpc::ByteStream {
 public:
  struct State {
    CopyingCluster* cluster = nullptr;
    int32_t from = 0;
    int32_t to = 0;
    Node* client = nullptr;
    Node* server = nullptr;
    rpc::ByteStreamEvents* events = nullptr;
    std::shared_ptr<rpc::ByteStreamTap> tap;
    // The loops may outlive the nodes.
    std::shared_ptr<support::SimEventLoop> client_loop;
    std::shared_ptr<support::SimEventLoop> server_loop;
    std::shared_ptr<LeaderFeed> feed;
    size_t pending = 0;
    bool closed = false;
    bool lost = false;

    // A connection that has lost a message delivers no later one.
    bool IsBroken() {
      lost = lost || closed || server == nullptr || server->stopped_ ||
             client->stopped_ || cluster->IsCut(from, to);
      return lost;
    }
  };

  explicit Stream(std::shared_ptr<State> state) : state_(std::move(state)) {
    if (state_->server == nullptr) {
      Cancel();
      return;
    }
    state_->feed = std::make_shared<LeaderFeed>(
        LeaderFeed::Deps{.self = BrokerId(state_->to),
                         .cluster_id = "c",
                         .loop = state_->server->loop_.get(),
                         .table = state_->server->table_.get(),
                         .buffers = &state_->server->buffers_,
                         .limit = &state_->server->limit_,
                         .wake = [weak = std::weak_ptr<State>(state_)] {
                           if (const auto state = weak.lock()) Deliver(state);
                         }});
    state_->cluster->feeds_.push_back(state_->feed);
    ArmTick(state_);
  }
  ~Stream() override {
    state_->events = nullptr;
    Close(state_);
  }

  void Write(grpc::ByteBuffer message) override {
    ++state_->pending;
    state_->client->loop_->After(kLatency, [state = state_, message] {
      --state->pending;
      if (state->events != nullptr) state->events->OnWritten();
      if (state->IsBroken()) return;
      state->server_loop->PostAlways([state, message] {
        if (state->IsBroken()) return;
        const absl::Status status = state->feed->OnMessage(message);
        if (!status.ok()) End(state, status);
      });
    });
  }
  void CloseWrites() override { Cancel(); }
  void Cancel() override { End(state_, absl::UnavailableError("cancelled")); }
  size_t pending_writes() const override { return state_->pending; }

 private:
  static void ArmTick(const std::shared_ptr<State>& state) {
    state->server_loop->After(LeaderFeed::kHeartbeat, [state] {
      if (state->closed) return;
      const absl::Status status = state->feed->OnTick();
      if (!status.ok()) return End(state, status);
      ArmTick(state);
    });
  }
  // Passes on what the server has to send.
  static void Deliver(const std::shared_ptr<State>& state) {
    grpc::ByteBuffer message;
    while (!state->IsBroken() && state->feed->NextMessage(&message)) {
      // As with gRPC's threads, batches that the tap takes overtake the
      // messages that go to the loop.
      state->client_loop->After(kLatency, [state, message]() mutable {
        if (state->IsBroken() || state->events == nullptr) return;
        if (state->tap->Take(&message)) return;
        state->client_loop->After(kLatency, [state, message] {
          if (state->IsBroken() || state->events == nullptr) return;
          state->events->OnMessage(message);
        });
      });
      message.Clear();
    }
  }
  static void Close(const std::shared_ptr<State>& state) {
    if (std::exchange(state->closed, true) || state->feed == nullptr) return;
    state->server_loop->PostAlways([feed = state->feed] { feed->Close(); });
  }
  static void End(const std::shared_ptr<State>& state,
                  const absl::Status& status) {
    Close(state);
    state->client_loop->PostAlways([state, status] {
      if (state->events != nullptr) state->events->OnClosed(status);
    });
  }

  const std::shared_ptr<State> state_;
};

std::unique_ptr<rpc::ByteStream> CopyingCluster::Node::Connect(
    CopyingCluster* cluster, int32_t from, const std::string& endpoint,
    rpc::ByteStreamEvents* events, std::shared_ptr<rpc::ByteStreamTap> tap) {
  auto state = std::make_shared<Stream::State>();
  state->cluster = cluster;
  state->from = from;
  state->client = cluster->nodes_.at(from).get();
  state->client_loop = state->client->loop_;
  state->events = events;
  state->tap = std::move(tap);
  Node* const server = cluster->NodeAt(endpoint);
  if (server != nullptr) {
    state->to = server->id_;
    if (!cluster->IsCut(from, server->id_)) {
      state->server = server;
      state->server_loop = server->loop_;
    }
  }
  return std::make_unique<Stream>(std::move(state));
}

CopyingCluster::CopyingCluster(
    uint64_t seed, int32_t brokers,
    const std::vector<std::pair<std::string, std::string>>& settings,
    int32_t level)
    : scheduler_(seed), builder_(level) {
  std::vector<int32_t> replicas;
  for (int32_t id = 1; id <= brokers; ++id) {
    builder_.Broker(id);
    replicas.push_back(id);
  }
  builder_.Topic("t", {replicas});
  key_ = {image::TestId(1), PartitionIndex(0)};
  for (const auto& [name, value] : settings) {
    builder_.Set(image::ConfigScope::kTopic, key_.topic.ToString(), name,
                 value);
  }
  for (const int32_t id : replicas) {
    disks_[id] = std::make_unique<support::FaultFiles>();
    Start(id);
  }
  RunFor(absl::Milliseconds(100));
}

CopyingCluster::~CopyingCluster() {
  for (auto& [id, node] : nodes_) node->Stop();
  for (auto& [id, node] : nodes_) node->links_.Stop();
  // A feed and its partitions own each other until the feed is closed, which a
  // stopped loop does not do.
  for (const std::weak_ptr<LeaderFeed>& weak : feeds_) {
    if (const std::shared_ptr<LeaderFeed> feed = weak.lock()) feed->Close();
  }
}

CopyingCluster::Node* CopyingCluster::NodeAt(const std::string& endpoint) {
  for (auto& [id, node] : nodes_) {
    if (EndpointOf(id) == endpoint && !node->stopped_) return node.get();
  }
  return nullptr;
}

void CopyingCluster::Start(int32_t broker) {
  nodes_[broker] =
      std::make_unique<Node>(this, broker, disks_.at(broker).get());
  Node& node = *nodes_[broker];
  node.links_.SetEpoch(builder_.image().FindBroker(BrokerId(broker))->epoch);
  node.table_->Apply(builder_.image(), [] {});
}

void CopyingCluster::Kill(int32_t broker) {
  Node& node = *nodes_.at(broker);
  node.stopped_ = true;
  node.Stop();
  node.links_.Stop();
  // The lock of the data directory ends with the process.
  node.directory_.reset();
  ended_.push_back(std::move(nodes_.at(broker)));
  nodes_.erase(broker);
}

void CopyingCluster::Isolate(int32_t broker, bool isolated) {
  if (isolated) {
    isolated_.insert(broker);
  } else {
    isolated_.erase(broker);
  }
}

const image::PartitionState& CopyingCluster::state() const {
  return *builder_.image().FindPartition(key_);
}

void CopyingCluster::ApplyMetadata() {
  for (auto& [id, node] : nodes_) node->table_->Apply(builder_.image(), [] {});
}

void CopyingCluster::Elect(int32_t leader, const std::vector<int32_t>& isr) {
  builder_.Add([&](internal::v1::ClusterRecord& record) {
    auto* change = record.mutable_partition_change();
    change->set_topic_id(key_.topic.ToString());
    change->set_leader(leader);
    change->set_has_isr(true);
    for (const int32_t id : isr) change->add_isr(id);
  });
  ApplyMetadata();
}

void CopyingCluster::Change(
    const std::function<void(internal::v1::PartitionChangeRecord&)>& fill) {
  builder_.Add([&](internal::v1::ClusterRecord& record) {
    record.mutable_partition_change()->set_topic_id(key_.topic.ToString());
    fill(*record.mutable_partition_change());
  });
  ApplyMetadata();
}

void CopyingCluster::SetTopic(const std::string& name,
                              const std::string& value) {
  builder_.Set(image::ConfigScope::kTopic, key_.topic.ToString(), name, value);
  ApplyMetadata();
}

PartitionTable& CopyingCluster::TableOf(int32_t broker) {
  return *nodes_.at(broker)->table_;
}

void CopyingCluster::Reassign(const std::vector<int32_t>& replicas) {
  builder_.Add([&](internal::v1::ClusterRecord& record) {
    auto* change = record.mutable_partition_change();
    change->set_topic_id(key_.topic.ToString());
    change->set_has_replicas(true);
    for (const int32_t id : replicas) change->add_replicas(id);
  });
  ApplyMetadata();
}

void CopyingCluster::LoseLog(BrokerId broker, const image::PartitionState& now,
                             internal::v1::PartitionChangeRecord* change) {
  change->set_has_isr(true);
  for (const BrokerId id : now.isr) {
    if (id != broker) change->add_isr(id.value());
  }
  if (now.leader == broker) change->set_leader(change->isr(0));
}

void CopyingCluster::Propose(int32_t broker,
                             const internal::v1::PartitionProposal& proposal,
                             PartitionReporter::Done done) {
  if (proposal.refuses_leader()) {
    refusers_.insert(broker);
    return done(absl::OkStatus(), false);
  }
  nodes_.at(broker)->loop_->After(
      controller_delay_,
      [this, broker, proposal, done = std::move(done)]() mutable {
        const image::PartitionState& now = state();
        if (proposal.log_start() > 0) {
          Change([&](internal::v1::PartitionChangeRecord& change) {
            change.set_log_start(proposal.log_start());
          });
          return done(absl::OkStatus(), false);
        }
        if (now.leader_epoch.value() != proposal.leader_epoch() ||
            now.partition_epoch.value() != proposal.partition_epoch()) {
          return done(MakeError(ErrorCode::kVersionMismatch, "older"), false);
        }
        // The last in-sync replica keeps its role, and its partition epoch.
        if (proposal.log_lost() && now.isr.size() == 1) {
          return done(absl::OkStatus(), false);
        }
        builder_.Add([&](internal::v1::ClusterRecord& record) {
          auto* change = record.mutable_partition_change();
          change->set_topic_id(key_.topic.ToString());
          if (proposal.log_lost()) {
            LoseLog(BrokerId(broker), now, change);
            return;
          }
          if (proposal.has_successor()) {
            change->set_leader(proposal.successor());
            return;
          }
          change->set_synced(proposal.synced());
          change->set_has_isr(true);
          for (const auto& member : proposal.isr()) {
            change->add_isr(member.broker_id());
          }
        });
        done(absl::OkStatus(), false);
        ApplyMetadata();
      });
}

std::shared_ptr<Partition> CopyingCluster::PartitionOn(int32_t broker) const {
  return nodes_.at(broker)->table_->Find(key_);
}

log::PartitionLog::Facts CopyingCluster::FactsOf(int32_t broker) const {
  return (*PartitionOn(broker)->Log())->facts();
}

int64_t CopyingCluster::TruncatedOn(int32_t broker) const {
  return nodes_.at(broker)->metrics_.truncated_records()->value();
}

std::string CopyingCluster::BytesOf(int32_t broker) const {
  const auto log = *PartitionOn(broker)->Log();
  std::string all;
  Offset next = log->facts().log_start;
  while (next < log->facts().log_end) {
    std::string bytes;
    const auto read = log->Read(next, log->facts().log_end, 1 << 20, nullptr,
                                [&bytes](size_t size) {
                                  bytes.resize(size);
                                  return bytes.data();
                                });
    if (!read.ok()) {
      ADD_FAILURE() << read.status();
      return all;
    }
    all += read->bytes;
    next = read->next_offset;
  }
  return all;
}

void CopyingCluster::RemoveLogOf(int32_t broker) {
  const std::string directory = "d/" + key_.ToString();
  env::FileSystem* const files = disks_.at(broker).get();
  const std::vector<std::string> names = files->List(directory).value();
  for (const std::string& name : names) {
    EXPECT_OK(files->RemoveFile(absl::StrCat(directory, "/", name)));
  }
  EXPECT_OK(files->RemoveDirectory(directory));
}

void CopyingCluster::DamageLogOf(int32_t broker) {
  const std::string path = "d/" + key_.ToString() + "/00000000000000000000.log";
  const auto file =
      disks_.at(broker)->Open(path, env::OpenMode::kReadWrite).value();
  const std::string_view damage[] = {"damage"};
  // Below the durable point, and after the last index entry. Each start checks
  // these batches.
  EXPECT_OK(file->WriteAt(file->Size().value() - 400, damage));
}

void CopyingCluster::SetDiskFull(int32_t broker, bool full) {
  nodes_.at(broker)->disk_.Measured(
      {.total_bytes = 1000 * kMiB, .free_bytes = 500 * kMiB},
      {.reserve_bytes = full ? 600 * kMiB : 1, .reserve_percent = 90});
}

void CopyingCluster::StallDisk(int32_t broker, bool stalled) {
  nodes_.at(broker)->workers_.SetStalled(stalled);
}

void CopyingCluster::Compact(int32_t broker) {
  const std::shared_ptr<Partition> partition = PartitionOn(broker);
  CompactionRun::Options options;
  options.everything = true;
  options.memory_bytes_max = 1 << 20;
  options.bytes_per_second = 1 << 30;
  CompactionRun::Start(
      partition, &nodes_.at(broker)->workers_, options,
      [](const CompactionResult& result) { EXPECT_OK(result.status); });
}

void CopyingCluster::Trim(int32_t broker, Offset log_start) {
  const std::shared_ptr<Partition> leader = PartitionOn(broker);
  leader->loop()->PostAlways([leader, log_start] {
    EXPECT_OK(leader->RunOnLog(
        [log_start](const PartitionSettings&, Offset, log::PartitionLog* log) {
          return log->AdvanceStart(log_start);
        }));
    leader->leader()->OnLogStartAdvanced();
  });
}

std::set<std::string> CopyingCluster::KeysOn(int32_t broker) const {
  std::set<std::string> keys;
  const std::string bytes = BytesOf(broker);
  record::BatchReader batches(bytes);
  while (const auto batch = batches.Next().value()) {
    record::RecordReader reader;
    record::RecordView view;
    EXPECT_OK(reader.Open(*batch, /*check_crc=*/true));
    while (reader.Next(&view).value()) keys.emplace(view.key.value_or("-"));
  }
  return keys;
}

void CopyingCluster::ProduceAt(int32_t broker, uint64_t ticket,
                               int64_t timestamp_ms) {
  Send(broker, ticket, v1::ACKS_ALL,
       support::BatchOf({{timestamp_ms, "key", "value", {}}}));
}

void CopyingCluster::ProduceKeyed(int32_t broker, uint64_t ticket,
                                  const std::string& key,
                                  const std::optional<std::string>& value) {
  Send(broker, ticket, v1::ACKS_ALL,
       support::BatchOf({support::TestRecord{
           scheduler_.clock()->WallMs(), key, value, {}}}));
}

void CopyingCluster::Produce(int32_t broker, uint64_t ticket, v1::Acks acks) {
  Send(broker, ticket, acks,
       support::SimpleBatch(5, scheduler_.clock()->WallMs()));
}

void CopyingCluster::Send(int32_t broker, uint64_t ticket, v1::Acks acks,
                          std::string encoded) {
  auto bytes = std::make_shared<std::string>(std::move(encoded));
  ProducedBatch batch;
  batch.sink = answers_;
  batch.ticket = ticket;
  batch.acks = acks;
  batch.arrived = scheduler_.clock()->Monotonic();
  batch.header = support::HeaderOf(*bytes);
  batch.slices = {*bytes};
  batch.keeper = bytes;
  const std::shared_ptr<Partition> partition = PartitionOn(broker);
  partition->loop()->PostAlways(
      [partition, batch = std::move(batch)]() mutable {
        partition->Produce(std::move(batch));
      });
}

}  // namespace barnabas::broker
