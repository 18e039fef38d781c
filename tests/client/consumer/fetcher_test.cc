// Tests of what a consumer does as time passes. The brokers are real gRPC
// servers, and the test advances the time of the client.
#include "client/consumer/fetcher.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "client/rpc/channel_pool.h"
#include "proto/types/error.h"
#include "storage/record/batch_builder.h"
#include "tests/client/scripted/scripted_cluster.h"
#include "tests/client/scripted/stepped_loop.h"

namespace barnabas::client {
namespace {

using testing_client::ScriptedCluster;
using testing_client::ScriptedState;
using testing_client::SteppedLoop;

const ConsumerPartition kFetched{"orders", 0};

class FetcherTest : public ::testing::Test {
 protected:
  FetcherTest() : cluster_(3) {
    options_.client.bootstrap = {cluster_.Endpoint(0)};
    options_.client.backoff_first = absl::Milliseconds(2);
    options_.client.backoff_max = absl::Milliseconds(50);
    options_.client.metadata_age_max = absl::Hours(5);
    SetHeartbeat(absl::Hours(5));
    cluster_.AddTopic("orders", 1);
  }

  ~FetcherTest() override {
    if (fetcher_ != nullptr) loop_.Run([this] { fetcher_->Stop(); });
    loop_.loop()->Stop();
  }

  void SetHeartbeat(absl::Duration heartbeat) {
    cluster_.Change([heartbeat](ScriptedState* state) {
      state->mutex.AssertHeld();
      state->heartbeat_ms = absl::ToInt64Milliseconds(heartbeat);
    });
  }

  // Brokers send no heartbeats, as while a large frame is in transit.
  void WithholdHeartbeats() {
    cluster_.Change([](ScriptedState* state) {
      state->mutex.AssertHeld();
      state->silent = true;
    });
  }

  // Lets `time` pass without a message, after links have noticed their frames.
  void PassInSilence(absl::Duration time) {
    loop_.Advance(absl::Seconds(2));
    loop_.Advance(time);
  }

  void SetRacks() {
    cluster_.Change([](ScriptedState* state) {
      state->mutex.AssertHeld();
      state->racks = {{0, "a"}, {1, "b"}, {2, "b"}};
    });
  }

  // Returns the session requests so far.
  std::vector<std::pair<int, v1::AddSession>> Sessions() {
    std::vector<std::pair<int, v1::AddSession>> sessions;
    cluster_.Change([&sessions](ScriptedState* state) {
      state->mutex.AssertHeld();
      sessions = state->sessions;
    });
    return sessions;
  }

  // Appends a record to the log.
  void Append() {
    cluster_.Change([](ScriptedState* state) {
      state->mutex.AssertHeld();
      record::BatchBuilder builder;
      builder.Append(1, "key", "value");
      ASSERT_EQ(
          state->topics["orders"].partitions[0].Append(builder.Finish()).code,
          ErrorCode::kUnspecified);
    });
  }

  void Start() {
    loop_.Run([this] {
      Fetcher::Deps deps;
      deps.options = options_;
      deps.channels = std::make_shared<rpc::ChannelPool>("test");
      deps.loop = loop_.loop();
      deps.inbox = &inbox_;
      fetcher_ = std::make_unique<Fetcher>(std::move(deps));
      fetcher_->Start();
      fetcher_->Begin(kFetched, 1, StartAt::Start());
    });
  }

  // Lets the time pass until an event for which `accept` returns true.
  void AwaitEvent(absl::FunctionRef<bool(const FetchEvent&)> accept) {
    loop_.PassUntil([this, accept] {
      bool found = false;
      bool woken = false;
      for (const FetchEvent& event :
           inbox_.Take(absl::ZeroDuration(), &woken)) {
        found |= accept(event);
      }
      return found;
    });
  }

  // Returns the offset after the records that come next.
  int64_t NextOffset() {
    int64_t next = -1;
    AwaitEvent([&next](const FetchEvent& event) {
      EXPECT_TRUE(event.trouble.ok()) << event.trouble;
      if (event.frame == nullptr) return false;
      next = event.frame->view.message.fetch().next_offset();
      return true;
    });
    return next;
  }

  SteppedLoop loop_;
  ScriptedCluster cluster_;
  ConsumerOptions options_;
  FetchInbox inbox_;
  std::unique_ptr<Fetcher> fetcher_;
};

TEST_F(FetcherTest, ASilentLeaderIsLeftWhenTheMetadataNamesAnother) {
  options_.client.metadata_age_max = absl::Seconds(1);
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  cluster_.Pause(0);
  cluster_.MoveLeader("orders", 0, 1);
  Append();
  EXPECT_EQ(NextOffset(), 2);
}

TEST_F(FetcherTest, ALinkWithoutItsHeartbeatAsksOtherBrokers) {
  SetHeartbeat(absl::Seconds(5));
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->has_watch = true;
  });
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  cluster_.Pause(0);
  // Refreshes that were requested before do not count. The link looks for
  // frames every second, so it counts this moment as the last sign of life.
  loop_.Advance(absl::Seconds(2));
  int64_t calls = 0;
  const auto count = [](const ScriptedState& state) {
    state.mutex.AssertHeld();
    int64_t sum = 0;
    for (const auto& [broker, described] : state.described) {
      if (broker != 0) sum += described;
    }
    return sum;
  };
  cluster_.Change([&](ScriptedState* state) { calls = count(*state); });
  // A heartbeat is overdue after 6 s, and the stream ends after 15 s.
  loop_.Advance(absl::Seconds(7));
  cluster_.Await(
      [&](const ScriptedState& state) { return count(state) > calls; });
}

TEST_F(FetcherTest, ASlowFrameGetsMoreTimeOnTheNextStream) {
  SetHeartbeat(absl::Minutes(1));
  WithholdHeartbeats();
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  // The first stream ends after three intervals.
  PassInSilence(absl::Seconds(181));
  loop_.PassUntil([this] { return Sessions().size() > 1; });
  // A quick frame precedes the slow one.
  Append();
  EXPECT_EQ(NextOffset(), 2);
  PassInSilence(absl::Seconds(181));
  Append();
  EXPECT_EQ(NextOffset(), 3);
  EXPECT_EQ(Sessions().size(), 2u);
}

TEST_F(FetcherTest, ASessionStaysAtTheLeaderDuringASlowFrame) {
  SetRacks();
  SetHeartbeat(absl::Minutes(10));
  WithholdHeartbeats();
  options_.rack = "b";
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->refuses_replica_reads = true;
  });
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  const size_t sessions = Sessions().size();
  PassInSilence(absl::Minutes(11));
  // The silent link refreshes the metadata every second, and each round may
  // move the session.
  const auto rounds = [this] {
    int64_t sum = 0;
    cluster_.Change([&sum](ScriptedState* state) {
      state->mutex.AssertHeld();
      for (const auto& [broker, calls] : state->described) sum += calls;
    });
    return sum;
  };
  const int64_t enough = rounds() + 5;
  loop_.PassUntil([&rounds, enough] { return rounds() >= enough; });
  EXPECT_EQ(Sessions().size(), sessions);
}

TEST_F(FetcherTest, ANewLeaderConfirmsTheEndOfThePartition) {
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->hides_offsets = true;
  });
  cluster_.MoveLeader("orders", 0, 1);
  AwaitEvent([](const FetchEvent& event) {
    if (!event.started_at.has_value()) return false;
    EXPECT_EQ(event.end_known, std::optional<bool>(false));
    return true;
  });
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_EQ(state->sessions.back().first, 1);
    state->hides_offsets = false;
  });
  AwaitEvent([](const FetchEvent& event) {
    return event.end_known.value_or(false) && event.high_watermark == 1;
  });
}

TEST_F(FetcherTest, TheEpochOfTheLastRecordGoesToTheNextLeader) {
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  EXPECT_FALSE(Sessions().back().second.has_last_epoch());
  cluster_.MoveLeader("orders", 0, 1);
  Append();
  EXPECT_EQ(NextOffset(), 2);
  EXPECT_EQ(Sessions().back().second.last_epoch(), 0);
  cluster_.MoveLeader("orders", 0, 2);
  Append();
  EXPECT_EQ(NextOffset(), 3);
  EXPECT_EQ(Sessions().back().second.last_epoch(), 1);
  loop_.Run([this] { fetcher_->Begin(kFetched, 2, StartAt::Offset(2)); });
  EXPECT_EQ(NextOffset(), 3);
  EXPECT_FALSE(Sessions().back().second.has_last_epoch()) << "after a seek";
}

TEST_F(FetcherTest, AReplicaInTheRackIsReadInsteadOfTheLeader) {
  SetRacks();
  options_.rack = "b";
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  const auto [broker, request] = Sessions().back();
  EXPECT_EQ(broker, 1);
  EXPECT_TRUE(request.any_replica());
  // The leader knows the end.
  AwaitEvent([](const FetchEvent& event) {
    return event.end_known.value_or(false) && event.high_watermark == 1;
  });
  EXPECT_EQ(Sessions().size(), 1u);
}

TEST_F(FetcherTest, ARefusingReplicaIsReplacedByTheLeader) {
  SetRacks();
  options_.rack = "b";
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->refuses_replica_reads = true;
  });
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  const auto [broker, request] = Sessions().back();
  EXPECT_EQ(broker, 0);
  EXPECT_FALSE(request.any_replica());
}

TEST_F(FetcherTest, AReplicaThatDoesNotRespondIsReplacedByTheLeader) {
  SetRacks();
  options_.rack = "b";
  cluster_.Pause(1);
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_TRUE(state->listed.contains(0)) << "the leader was not asked";
  });
}

TEST_F(FetcherTest, AReplicaThatFallsBehindIsReplacedByTheLeader) {
  SetRacks();
  options_.rack = "b";
  Append();
  Start();
  EXPECT_EQ(NextOffset(), 1);
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->replica_end = 1;
  });
  Append();
  EXPECT_EQ(NextOffset(), 2);
  EXPECT_EQ(Sessions().back().first, 0);
}

}  // namespace
}  // namespace barnabas::client
