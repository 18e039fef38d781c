// Tests of when ClusterView requests metadata: at the start, on request, and
// when a broker reports a change; and without such reports.
#include "client/cluster_view.h"

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "barnabas/v1/discovery.grpc.pb.h"
#include "proto/types/error.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "tests/client/scripted/scripted_cluster.h"
#include "tests/client/scripted/stepped_loop.h"

namespace barnabas::client {
namespace {

constexpr absl::Duration kPatience = absl::Seconds(30);

// A broker whose leader epoch the test changes.
class Node final : public v1::Discovery::Service {
 public:
  // If `sends_heartbeat`, each watch begins with a heartbeat, and no other one
  // follows.
  explicit Node(bool watches, bool sends_heartbeat = false)
      : watches_(watches), sends_heartbeat_(sends_heartbeat) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~Node() override {
    End();
    // Cancels watches that the client has opened since.
    server_->Shutdown(std::chrono::system_clock::now());
  }

  std::string Endpoint() const { return absl::StrCat("127.0.0.1:", port_); }

  // Changes the leader epoch and notifies watchers.
  void Move() {
    absl::MutexLock lock(&mutex_);
    ++epoch_;
  }
  // Makes DescribeCluster fail.
  void Refuse() {
    absl::MutexLock lock(&mutex_);
    refuses_ = true;
  }
  // Ends all streams.
  void End() {
    absl::MutexLock lock(&mutex_);
    ++ended_;
  }
  bool AwaitWatchers(int count, absl::Duration patience = kPatience) {
    absl::MutexLock lock(&mutex_);
    const auto enough = [this, count]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      return opened_ >= count;
    };
    return mutex_.AwaitWithTimeout(absl::Condition(&enough), patience);
  }
  int watchers() {
    absl::MutexLock lock(&mutex_);
    return opened_;
  }
  int rounds() {
    absl::MutexLock lock(&mutex_);
    return rounds_;
  }

  grpc::Status DescribeCluster(grpc::ServerContext*,
                               const v1::DescribeClusterRequest*,
                               v1::DescribeClusterResponse* response) override {
    absl::MutexLock lock(&mutex_);
    ++rounds_;
    if (refuses_) return {grpc::StatusCode::UNAVAILABLE, "not now"};
    response->set_metadata_version(epoch_);
    v1::BrokerInfo* broker = response->add_brokers();
    broker->set_id(1);
    broker->set_state(v1::BROKER_STATE_RUNNING);
    v1::Endpoint* endpoint = broker->add_endpoints();
    endpoint->set_host("127.0.0.1");
    endpoint->set_port(port_);
    return grpc::Status::OK;
  }

  grpc::Status DescribeTopics(grpc::ServerContext*,
                              const v1::DescribeTopicsRequest* request,
                              v1::DescribeTopicsResponse* response) override {
    absl::MutexLock lock(&mutex_);
    for (const v1::TopicRef& wanted : request->topics()) {
      v1::DescribedTopic* described = response->add_topics();
      described->set_name(wanted.name());
      described->mutable_topic()->set_name(wanted.name());
      described->mutable_topic()->set_id("id of " + wanted.name());
      v1::PartitionInfo* partition =
          described->mutable_topic()->add_partitions();
      partition->set_leader(1);
      partition->set_leader_epoch(epoch_);
    }
    return grpc::Status::OK;
  }

  grpc::Status WatchMetadata(
      grpc::ServerContext* context, const v1::WatchMetadataRequest* request,
      grpc::ServerWriter<v1::WatchMetadataResponse>* writer) override {
    if (!watches_) return {grpc::StatusCode::UNIMPLEMENTED, "not here"};
    int64_t told = request->after_version();
    absl::MutexLock lock(&mutex_);
    ++opened_;
    const int life = ended_;
    EXPECT_EQ(request->heartbeat_ms(), 1000);
    if (sends_heartbeat_) writer->Write(v1::WatchMetadataResponse());
    while (!context->IsCancelled() && ended_ == life) {
      const auto news = [this, told, life]()
                            ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
                              return epoch_ != told || ended_ != life;
                            };
      // gRPC does not report a cancellation without being asked.
      mutex_.AwaitWithTimeout(absl::Condition(&news), absl::Milliseconds(50));
      if (epoch_ == told) continue;
      told = epoch_;
      v1::WatchMetadataResponse response;
      response.set_metadata_version(told);
      response.add_topics()->set_name("t");
      if (!writer->Write(response)) break;
    }
    return grpc::Status::OK;
  }

 private:
  const bool watches_;
  const bool sends_heartbeat_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
  absl::Mutex mutex_;
  int epoch_ ABSL_GUARDED_BY(mutex_) = 1;
  int rounds_ ABSL_GUARDED_BY(mutex_) = 0;
  int opened_ ABSL_GUARDED_BY(mutex_) = 0;
  int ended_ ABSL_GUARDED_BY(mutex_) = 0;
  bool refuses_ ABSL_GUARDED_BY(mutex_) = false;
};

class ClusterViewTest : public ::testing::Test {
 protected:
  ClusterViewTest()
      : channels_(std::make_shared<rpc::ChannelPool>("test")),
        loop_(std::make_shared<env::ThreadEventLoop>(
            env::ThreadEventLoop::Options{&clock_, "test"})) {}

  ~ClusterViewTest() override {
    OnLoop([this] { view_ = nullptr; });
    loop_->Stop();
  }

  void Start(Node* node) {
    OnLoop([this, node] {
      ClusterView::Deps deps;
      deps.options.bootstrap = {node->Endpoint()};
      // In this test, no round is caused by the age of the metadata.
      deps.options.metadata_age_max = absl::Hours(1);
      deps.channels = channels_;
      deps.loop = loop_;
      deps.on_round = [this] {
        absl::MutexLock lock(&mutex_);
        const KnownTopic* topic = view_->table().Find("t");
        epoch_ = topic == nullptr ? -1 : topic->partitions[0].epoch;
      };
      view_ = std::make_unique<ClusterView>(std::move(deps));
      view_->Watch("t");
    });
  }

  template <typename Work>
  void OnLoop(Work work) {
    absl::Notification done;
    loop_->PostAlways([&] {
      work();
      done.Notify();
    });
    done.WaitForNotification();
  }

  bool AwaitEpoch(int epoch) {
    absl::MutexLock lock(&mutex_);
    const auto known = [this, epoch]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      return epoch_ == epoch;
    };
    return mutex_.AwaitWithTimeout(absl::Condition(&known), kPatience);
  }

  env::SystemClock clock_;
  std::shared_ptr<rpc::ChannelPool> channels_;
  std::shared_ptr<env::ThreadEventLoop> loop_;
  std::unique_ptr<ClusterView> view_;
  absl::Mutex mutex_;
  int epoch_ ABSL_GUARDED_BY(mutex_) = -1;
};

TEST_F(ClusterViewTest, LearnsANewLeaderAsSoonAsABrokerTells) {
  Node node(true);
  Start(&node);
  ASSERT_TRUE(AwaitEpoch(1));
  ASSERT_TRUE(node.AwaitWatchers(1));
  for (int epoch = 2; epoch < 6; ++epoch) {
    node.Move();
    EXPECT_TRUE(AwaitEpoch(epoch));
  }
  OnLoop([this] { view_ = nullptr; });
}

TEST_F(ClusterViewTest, AsksWhenToldWhereNobodyWatches) {
  Node node(false);
  Start(&node);
  ASSERT_TRUE(AwaitEpoch(1));
  node.Move();
  OnLoop([this] { view_->Refresh(); });
  EXPECT_TRUE(AwaitEpoch(2));
  OnLoop([this] { view_ = nullptr; });
  EXPECT_LE(node.rounds(), 3) << "a refused watch makes no rounds";
}

TEST_F(ClusterViewTest, WatchesAgainAfterItsStreamBroke) {
  Node node(true);
  Start(&node);
  ASSERT_TRUE(AwaitEpoch(1));
  ASSERT_TRUE(node.AwaitWatchers(1));
  node.End();
  // A round may occur before the stream ends. Another one follows then.
  bool again = false;
  for (int i = 0; i < 300 && !again; ++i) {
    OnLoop([this] { view_->Refresh(); });
    again = node.AwaitWatchers(2, absl::Milliseconds(100));
  }
  ASSERT_TRUE(again);
  node.Move();
  EXPECT_TRUE(AwaitEpoch(2));
  OnLoop([this] { view_ = nullptr; });
}

// A view whose time the test advances.
class SteppedViewTest : public ::testing::Test {
 protected:
  ~SteppedViewTest() override {
    loop_.Run([this] { view_ = nullptr; });
    loop_.loop()->Stop();
  }

  void Start(const std::vector<std::string>& bootstrap) {
    loop_.Run([this, &bootstrap] {
      ClusterView::Deps deps;
      deps.options.bootstrap = bootstrap;
      deps.options.metadata_age_max = absl::Hours(5);
      deps.channels = std::make_shared<rpc::ChannelPool>("test");
      deps.loop = loop_.loop();
      view_ = std::make_unique<ClusterView>(std::move(deps));
      view_->Watch("t");
    });
  }

  // Returns the leader epoch of the partition, or -1.
  int Epoch() {
    int epoch = -1;
    loop_.Run([this, &epoch] {
      const KnownTopic* topic = view_->table().Find("t");
      if (topic != nullptr) epoch = topic->partitions[0].epoch;
    });
    return epoch;
  }

  testing_client::SteppedLoop loop_;
  std::unique_ptr<ClusterView> view_;
};

TEST_F(SteppedViewTest, AnotherNodeIsAskedWhenTheFirstIsSlow) {
  testing_client::ScriptedCluster cluster(2);
  cluster.AddTopic("t", 1);
  cluster.Pause(0);
  const auto await_calls = [&cluster](int broker) {
    cluster.Await([broker](const testing_client::ScriptedState& state) {
      state.mutex.AssertHeld();
      return state.described.contains(broker);
    });
  };
  Start({cluster.Endpoint(0), cluster.Endpoint(1)});
  await_calls(0);
  loop_.Advance(ClusterView::kPatience - absl::Milliseconds(1));
  cluster.Change([](testing_client::ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_FALSE(state->described.contains(1));
  });
  loop_.Advance(absl::Milliseconds(1));
  await_calls(1);
  loop_.PassUntil([this] { return Epoch() == 0; });
  // The next round begins with the node that has answered.
  std::string next;
  loop_.Run([this, &next] { next = view_->AnyEndpoint(); });
  EXPECT_EQ(next, cluster.Endpoint(1));
}

TEST_F(SteppedViewTest, ALeaderThatIsCutOffIsNotAskedForItsSuccessor) {
  testing_client::ScriptedCluster cluster(2);
  cluster.AddTopic("t", 1);
  Start({cluster.Endpoint(0)});
  loop_.PassUntil([this] { return Epoch() == 0; });
  loop_.Run([this] {
    const absl::Status cut_off =
        MakeError(ErrorCode::kLeaderNotAvailable, "it reaches no other node");
    const std::string leader = view_->AnyEndpoint();
    for (int refusals = 0; refusals < 2; ++refusals) {
      EXPECT_TRUE(view_->OnRefused("t", 0, leader, cut_off).has_value());
      EXPECT_NE(view_->AnyEndpoint(), leader);
    }
  });
}

TEST_F(SteppedViewTest, AWatchWithoutItsHeartbeatsIsOpenedAgain) {
  Node node(true, /*sends_heartbeat=*/true);
  Start({node.Endpoint()});
  loop_.PassUntil([&node] { return node.watchers() == 2; });
}

TEST_F(SteppedViewTest, ANodeWhoseHeartbeatsHaveStoppedIsCalledLast) {
  Node cut_off(true, /*sends_heartbeat=*/true);
  Node other(true);
  Start({cut_off.Endpoint(), other.Endpoint()});
  loop_.PassUntil([&other] { return other.watchers() == 1; });
  loop_.Run([&] { EXPECT_EQ(view_->AnyEndpoint(), other.Endpoint()); });
}

TEST_F(SteppedViewTest, ASuspectIsAskedWhenNoOtherNodeAnswers) {
  Node node(false);
  const std::string ended = Node(false).Endpoint();
  Start({node.Endpoint(), ended});
  loop_.PassUntil([this] { return Epoch() == 1; });
  node.Move();
  loop_.Run([&] {
    view_->OnRefused("t", 0, node.Endpoint(),
                     MakeError(ErrorCode::kLeaderNotAvailable, "no leader"));
    view_->Refresh();
  });
  loop_.PassUntil([this] { return Epoch() == 2; });
}

TEST_F(SteppedViewTest, TwoNodesThatFailDoNotKeepTheThirdFromBeingAsked) {
  testing_client::ScriptedCluster hanging(1);
  hanging.Pause(0);
  Node failing(false);
  failing.Refuse();
  Node intact(false);
  Start({hanging.Endpoint(0), failing.Endpoint(), intact.Endpoint()});
  loop_.PassUntil([this] { return Epoch() == 1; });
  // A second round begins with it if the first call expires on a slow machine.
  EXPECT_LE(failing.rounds(), 2);
}

TEST_F(SteppedViewTest, AServerThatNeverSendsHeartbeatsMayBeSilent) {
  Node node(true);
  Start({node.Endpoint()});
  loop_.PassUntil([&node] { return node.watchers() == 1; });
  loop_.Advance(absl::Minutes(1));
  node.Move();
  loop_.PassUntil([this] { return Epoch() == 2; });
  EXPECT_EQ(node.watchers(), 1);
}

TEST(BootstrapTest, BlanksAroundEndpointsDoNotCount) {
  ClientOptions options;
  EXPECT_EQ(BootstrapOf(options), std::vector<std::string>{"localhost:9292"});
  options.bootstrap = {"a:1", " b:2", "", "c:3 ", " "};
  EXPECT_EQ(BootstrapOf(options),
            (std::vector<std::string>{"a:1", "b:2", "c:3"}));
}

}  // namespace
}  // namespace barnabas::client
