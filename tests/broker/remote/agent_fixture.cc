#include "tests/broker/remote/agent_fixture.h"

#include <algorithm>

#include "broker/remote/remote_agent.h"
#include "proto/types/error.h"

namespace barnabas::broker {

class AgentFixture::Node final : public object::ObjectStore,
                                 public PeerNetwork,
                                 public PartitionReporter {
 public:
  Node(AgentFixture* test, int32_t id)
      : test_(test),
        cluster_(test->cluster_),
        faults_(test->faults_[id]),
        watch_(&test->clock_),
        router_({.self = BrokerId(id),
                 .loop = test->loop_.get(),
                 .partitions = &cluster_.TableOf(id),
                 .network = this,
                 .serve =
                     [this](const auto& call, const auto& done) {
                       router_.Serve(call->subject(), done);
                     },
                 .inquiry_interval = absl::Seconds(1)}),
        agent_({.self = BrokerId(id),
                .loop = test->loop_,
                .workers = &test->workers_,
                .chunk_workers = &test->workers_,
                .store = this,
                .url = "simulated",
                .table = &cluster_.TableOf(id),
                .reporter = this,
                .peers = &router_,
                .pause =
                    [this](absl::Duration, const auto& paused) {
                      faults_.on_pause != nullptr ? faults_.on_pause()
                                                  : paused();
                    },
                .saved = [this] { return cluster_.image(); },
                .clock = &watch_,
                .disk = &disk_,
                .files = cluster_.FilesOf(id),
                .data_dir = "d",
                .registry = &registry_,
                .seed = static_cast<uint64_t>(id),
                .sizes = {.chunk_bytes = 64, .block_bytes = 64}}) {
    router_.SetServer(SubjectCall::SUBJECT_REMOTE,
                      std::bind_front(&Node::Serve, this));
  }

  RemoteAgent& agent() { return agent_; }
  DiskGuard& disk() { return disk_; }

  void Put(const std::string& name, std::string bytes,
           ObjectStore::Done done) override {
    if (!Admits(name, false, done)) return;
    test_->sent_.push_back(name);
    const int nth = faults_.refuses_each_nth_bundle;
    if (nth > 0 && name.starts_with("bundles/") &&
        test_->Sent("bundles/") % nth == 0)
      return done(MakeError(ErrorCode::kRemoteUnavailable, "the write broke"));
    if (Applies(name, faults_.damages_writes)) ++bytes.front();
    if (Admits(name, faults_.writes_late || faults_.loses_write_answers, done))
      return test_->store_.Put(name, std::move(bytes), done);
    test_->loop_->After(absl::Seconds(faults_.writes_late ? 5 : 0),
                        [=, this] { test_->store_.objects[name] = bytes; });
  }
  void Get(const std::string& name, object::ByteRange range,
           Downloaded done) override {
    if (Admits(name, faults_.refuses_reads, done))
      test_->store_.Get(name, range, done);
  }
  void List(const std::string& folder, const std::string& token,
            Listed done) override {
    if (Admits(folder, false, done)) test_->store_.List(folder, token, done);
  }
  void Delete(const std::string& name, ObjectStore::Done done) override {
    if (Admits(name, faults_.refuses_deletions, done))
      test_->store_.Delete(name, done);
  }

  void Send(BrokerId broker, const std::string&, transaction::Call call,
            TransactionDone done) override {
    test_->nodes_.at(broker.value())->router_.Serve(call.subject(), done);
  }
  void Forget(BrokerId, uint64_t) override {}

  void Propose(internal::v1::PartitionProposal proposal,
               PartitionReporter::Done done) override {
    if (!faults_.delays_commits || !proposal.has_remote())
      return done(Commit(proposal), false);
    test_->loop_->After(absl::Seconds(1),
                        [this, proposal, done = std::move(done)]() mutable {
                          Propose(proposal, std::move(done));
                        });
  }

 private:
  bool Applies(const std::string& name, bool fault) const {
    return fault && name.starts_with(faults_.prefix);
  }

  // Returns true unless the call fails or hangs.
  template <typename Callback>
  bool Admits(const std::string& name, bool fault, const Callback& done) const {
    if (!faults_.away && !Applies(name, fault)) return !faults_.hangs;
    done(MakeError(ErrorCode::kRemoteUnavailable, "the call has failed"));
    return false;
  }

  void Serve(const std::string& body, const SubjectDone& done) {
    RemoteCall call;
    ASSERT_TRUE(call.ParseFromString(body));
    if (faults_.is_old) {
      call.clear_wants_refusal();
      call.clear_beginning();
      call.clear_history();
      if (call.has_bundle()) call.mutable_bundle()->clear_wants_progress();
    }
    if (faults_.on_call != nullptr && !call.partition().empty())
      faults_.on_call();
    agent_.Serve(call.SerializeAsString(),
                 [=, this](const absl::StatusOr<std::string>& bytes) {
                   if (!bytes.ok() || faults_.on_answer == nullptr)
                     return done(bytes);
                   absl::StatusOr<RemoteAnswer> answer = RemoteAnswer();
                   ASSERT_TRUE(answer->ParseFromString(*bytes));
                   faults_.on_answer(call, answer);
                   answer.ok() ? done(answer->SerializeAsString())
                               : done(answer.status());
                 });
  }

  absl::Status Commit(const internal::v1::PartitionProposal& proposal) {
    const image::ClusterImage image = cluster_.image();
    internal::v1::ClusterRecord record;
    if (proposal.has_store()) {
      (*record.mutable_remote_store() = proposal.store())
          .set_version(image.version().Next().value());
    } else if (proposal.has_remote()) {
      if (proposal.leader_epoch() != cluster_.state().leader_epoch.value() ||
          proposal.remote().version() !=
              image.RemoteOf(cluster_.key()).version())
        return NotYet("the proposal is outdated");
      auto& remote = *record.mutable_remote_partition() = proposal.remote();
      remote.set_topic_id(proposal.topic_id());
      remote.set_version(image.version().Next().value());
    } else {
      record.mutable_partition_change()->set_topic_id(proposal.topic_id());
      record.mutable_partition_change()->set_log_start(proposal.log_start());
    }
    cluster_.builder().Append({record});
    cluster_.ApplyMetadata();
    return absl::OkStatus();
  }

  AgentFixture* const test_;
  CopyingCluster& cluster_;
  const Faults& faults_;

  env::Registry registry_;
  ClockWatch watch_;
  DiskGuard disk_;
  PeerRouter router_;
  RemoteAgent agent_;
};

AgentFixture::AgentFixture() {
  loop_->SetClock(&clock_);
  cluster_.builder().Set(image::ConfigScope::kCluster, "",
                         "remote.point.interval.ms", "5000");
  cluster_.ApplyMetadata();
  for (const int32_t id : {1, 2}) {
    faults_[id].prefix = uploads_;
    nodes_[id] = std::make_unique<Node>(this, id);
    SetDiskUse(id, 0);
  }
  RunSeconds(3);
}

AgentFixture::~AgentFixture() {
  loop_->Stop();
  workers_.Stop();
}

void AgentFixture::ProduceAndRun(int seconds) {
  cluster_.Produce(cluster_.state().leader.value(), ++tickets_);
  RunSeconds(seconds);
}

void AgentFixture::SetReplicas(const std::vector<int32_t>& replicas,
                               const std::vector<int32_t>& adding) {
  cluster_.Change([&](internal::v1::PartitionChangeRecord& change) {
    change.set_has_replicas(true);
    change.mutable_replicas()->Assign(replicas.begin(), replicas.end());
    change.set_has_isr(true);
    change.add_isr(cluster_.state().leader.value());
    change.set_has_reassignment(true);
    change.mutable_adding()->Assign(adding.begin(), adding.end());
  });
  RunSeconds(15);
}

void AgentFixture::SetDiskUse(int32_t broker, int percent) {
  nodes_.at(broker)->disk().Measured({100 * kMiB, (100 - percent) * kMiB}, {});
}

int64_t AgentFixture::Stored(const std::string& prefix) const {
  return std::count_if(
      store_.objects.begin(), store_.objects.end(),
      [&](const auto& each) { return each.first.starts_with(prefix); });
}

int64_t AgentFixture::Sent(const std::string& prefix) const {
  return std::count_if(sent_.begin(), sent_.end(), [&](const auto& each) {
    return each.starts_with(prefix);
  });
}

std::string AgentFixture::FindingsOf(int32_t broker) {
  internal::v1::BrokerFaults faults;
  nodes_.at(broker)->agent().AddFindings(&faults);
  std::string text;
  for (const auto& each : faults.findings())
    text.append(each.message()).append("\n");
  return text;
}

}  // namespace barnabas::broker
