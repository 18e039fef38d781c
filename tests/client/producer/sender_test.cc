// Tests of what a producer does as time passes. The brokers are real gRPC
// servers, and the test advances the time of the client.
#include "client/producer/sender.h"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/rpc/channel_pool.h"
#include "proto/types/error.h"
#include "tests/client/scripted/scripted_cluster.h"
#include "tests/client/scripted/stepped_loop.h"

namespace barnabas::client {
namespace {

using testing_client::Fate;
using testing_client::ProducedBatch;
using testing_client::ScriptedCluster;
using testing_client::ScriptedState;
using testing_client::SteppedLoop;

// The result that a callback got.
class Outcome {
 public:
  void Set(const absl::StatusOr<Delivery>& outcome) {
    absl::MutexLock lock(&mutex_);
    EXPECT_FALSE(outcome_.has_value()) << "called twice";
    outcome_ = outcome;
  }
  bool IsSet() const {
    absl::MutexLock lock(&mutex_);
    return outcome_.has_value();
  }
  // Waits for it.
  absl::StatusOr<Delivery> Get() const {
    absl::MutexLock lock(&mutex_);
    const auto is_set = [this]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      return outcome_.has_value();
    };
    mutex_.Await(absl::Condition(&is_set));
    return *outcome_;
  }

 private:
  mutable absl::Mutex mutex_;
  std::optional<absl::StatusOr<Delivery>> outcome_ ABSL_GUARDED_BY(mutex_);
};

class SenderTest : public ::testing::Test {
 protected:
  explicit SenderTest(int brokers = 1, int partitions = 1)
      : cluster_(brokers), memory_(1 << 20), topics_(TopicOptions()) {
    options_.client.bootstrap = {cluster_.Endpoint(0)};
    options_.client.backoff_first = absl::Milliseconds(2);
    options_.client.backoff_max = absl::Milliseconds(50);
    // Longer than any test.
    options_.delivery_timeout = absl::Hours(10);
    cluster_.AddTopic("orders", partitions);
    // The stepped time may run far ahead of the broker. Only an overdue answer
    // can then show that a leader has failed.
    options_.client.request_timeout = absl::Hours(5);
    cluster_.Change([](ScriptedState* state) {
      state->mutex.AssertHeld();
      state->heartbeat_ms = absl::ToInt64Milliseconds(absl::Hours(5));
    });
  }

  ~SenderTest() override {
    if (sender_ != nullptr) {
      loop_.Run([this] { sender_->Stop(absl::CancelledError("over")); });
    }
    loop_.loop()->Stop();
  }

  // Starts the sender, and waits until it can send to "orders".
  void Start() {
    loop_.Run([this] {
      Sender::Deps deps;
      deps.options = options_;
      deps.channels = std::make_shared<rpc::ChannelPool>("test");
      deps.loop = loop_.loop();
      deps.topics = &topics_;
      deps.memory = &memory_;
      deps.ledger = &ledger_;
      deps.counts = &counts_;
      deps.on_contact = [this](const absl::Status&) { ++rounds_; };
      sender_ = std::make_unique<Sender>(std::move(deps));
      sender_->Start();
      sender_->WatchTopic("orders");
    });
    loop_.PassUntil([this] {
      absl::StatusOr<TopicTable::Topic*> topic =
          topics_.Get("orders", absl::ZeroDuration());
      if (topic.ok()) topic_ = *topic;
      return topic.ok();
    });
    Outcome first;
    Send("first", &first);
    loop_.PassUntil([&first] { return first.IsSet(); });
    ASSERT_TRUE(first.Get().ok()) << first.Get().status();
  }

  void Send(const std::string& value, Outcome* outcome, int32_t index = 0) {
    ProducerPartition* const partition =
        *topics_.Choose(topic_, index, {}, 100);
    const ProducerRecord record{.value = value};
    DeliveryCallback callback =
        [outcome](const absl::StatusOr<Delivery>& delivery) {
          outcome->Set(delivery);
        };
    const RecordRun run{{&record, 1}, &callback, 1, MemoryFor(record)};
    ASSERT_TRUE(memory_.Take(run.bytes, absl::ZeroDuration()));
    ASSERT_NE(partition->queue.Append(run, run.bytes),
              PartitionQueue::Appended::kShut);
    loop_.Run([this, partition] { sender_->OnQueued(partition); });
  }

  SteppedLoop loop_;
  ScriptedCluster cluster_;
  ProducerOptions options_;
  FlushTracker ledger_;
  MemoryBudget memory_;
  SenderCounts counts_;
  TopicTable topics_;
  TopicTable::Topic* topic_ = nullptr;
  std::unique_ptr<Sender> sender_;
  // Number of attempts to get metadata or a producer id.
  std::atomic<int> rounds_ = 0;

 private:
  TopicTable::Options TopicOptions() {
    TopicTable::Options options;
    options.queue.clock = loop_.clock();
    options.queue.ledger = &ledger_;
    options.ask = [](const std::string&) {};
    return options;
  }
};

// The first attempt was stored but not answered, and all later ones are
// refused.
TEST_F(SenderTest, ARefusalDoesNotHideAnAttemptWithoutAnAnswer) {
  Start();
  cluster_.SetFate([](const ProducedBatch& batch) {
    if (batch.count == 2) return Fate{Fate::Kind::kTearAfter, {}};
    return Fate{Fate::Kind::kRefuse, ErrorCode::kNotEnoughReplicas};
  });
  Outcome outcome;
  Send("0", &outcome);
  loop_.PassUntil([this] { return counts_.retries.load() > 1; });
  loop_.Advance(options_.delivery_timeout);
  loop_.PassUntil([&outcome] { return outcome.IsSet(); });
  const absl::Status error = outcome.Get().status();
  EXPECT_EQ(CodeOf(error), ErrorCode::kRequestTimedOut) << error;
  EXPECT_NE(error.message().find("may have been stored"),
            absl::string_view::npos)
      << error;
  EXPECT_EQ(cluster_.Values("orders", 0),
            (std::vector<std::string>{"first", "0"}));
}

class GatheringTest : public SenderTest {
 protected:
  GatheringTest() : SenderTest(1, 3) {}
};

TEST_F(GatheringTest, BatchesThatWaitForABusyLinkLeaveTogether) {
  Start();
  cluster_.SetFate([](const ProducedBatch& batch) {
    return batch.count == 2 ? Fate{Fate::Kind::kSwallow, {}} : Fate();
  });
  std::array<Outcome, 3> outcomes;
  Send("unanswered", &outcomes[0]);
  loop_.PassUntil([this] { return counts_.batches_sent == 2; });
  // A batch that is as old as the last response would not wait.
  loop_.Advance(absl::Milliseconds(1));
  Send("early", &outcomes[1], 1);
  loop_.Advance(absl::Milliseconds(3));
  Send("late", &outcomes[2], 2);
  EXPECT_EQ(counts_.batches_sent, 2);
  loop_.PassUntil([this] { return counts_.batches_sent > 2; });
  EXPECT_EQ(counts_.batches_sent, 4);
  // Before the outcomes are destroyed.
  loop_.Run([this] { sender_->Stop(absl::CancelledError("over")); });
}

class SilentLeaderTest : public SenderTest {
 protected:
  SilentLeaderTest() : SenderTest(3) {}
};

TEST_F(SilentLeaderTest, ItsBatchesGoToTheNextLeader) {
  Start();
  cluster_.Pause(0);
  Outcome outcome;
  Send("0", &outcome);
  // The other brokers are asked, but name the same leader.
  const int rounds = rounds_;
  loop_.PassUntil([this, rounds] { return rounds_ > rounds + 1; });
  EXPECT_FALSE(outcome.IsSet());
  cluster_.MoveLeader("orders", 0, 1);
  loop_.PassUntil([&outcome] { return outcome.IsSet(); });
  ASSERT_TRUE(outcome.Get().ok()) << outcome.Get().status();
  EXPECT_EQ(outcome.Get()->offset, 1);
  EXPECT_EQ(cluster_.Values("orders", 0),
            (std::vector<std::string>{"first", "0"}));
}

TEST_F(SilentLeaderTest, ABatchThatItHasReplicatedIsNotDoubled) {
  Start();
  cluster_.SetFate([](const ProducedBatch& batch) {
    return batch.count == 2 ? Fate{Fate::Kind::kSwallow, {}} : Fate();
  });
  Outcome outcome;
  Send("0", &outcome);
  cluster_.Await([](const ScriptedState& state) {
    state.mutex.AssertHeld();
    return state.produced == 2;
  });
  cluster_.Pause(0);
  cluster_.MoveLeader("orders", 0, 2);
  loop_.PassUntil([&outcome] { return outcome.IsSet(); });
  ASSERT_TRUE(outcome.Get().ok()) << outcome.Get().status();
  EXPECT_TRUE(outcome.Get()->duplicate);
  EXPECT_EQ(outcome.Get()->offset, 1);
  EXPECT_EQ(cluster_.Values("orders", 0),
            (std::vector<std::string>{"first", "0"}));
}

// The previous leader refuses each of them. This is no reason to wait.
TEST_F(SilentLeaderTest, BatchesInFlightGoToTheNextLeaderAtOnce) {
  Start();
  cluster_.Pause(0);
  std::vector<Outcome> outcomes(3);
  for (Outcome& outcome : outcomes) {
    const int64_t before = counts_.batches_sent.load();
    Send("x", &outcome);
    loop_.PassUntil([&] { return counts_.batches_sent.load() > before; });
  }
  cluster_.MoveLeader("orders", 0, 1);
  cluster_.Resume(0);
  // The time stands still.
  for (const Outcome& outcome : outcomes) {
    EXPECT_TRUE(outcome.Get().ok()) << outcome.Get().status();
  }
}

// The broker accepts the connection, but does not respond to Open.
TEST_F(SilentLeaderTest, ItIsLeftBeforeItsStreamIsReady) {
  Start();
  cluster_.Pause(1);
  cluster_.MoveLeader("orders", 0, 1);
  Outcome outcome;
  Send("0", &outcome);
  const int rounds = rounds_;
  loop_.PassUntil([this, rounds] { return rounds_ > rounds + 1; });
  EXPECT_FALSE(outcome.IsSet());
  cluster_.MoveLeader("orders", 0, 2);
  loop_.PassUntil([&outcome] { return outcome.IsSet(); });
  EXPECT_TRUE(outcome.Get().ok()) << outcome.Get().status();
}

}  // namespace
}  // namespace barnabas::client
