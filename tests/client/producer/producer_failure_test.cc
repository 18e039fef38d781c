// Tests that a producer loses and repeats nothing when brokers and streams
// fail.
#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>

#include "tests/client/producer/producer_fixture.h"

namespace barnabas::client {
namespace {

using testing_client::Fate;
using testing_client::ProducedBatch;

TEST(ProducerFailureTest, TheErrorNamesAnAdvertisedHostWithoutAddress) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->host = "broker-7.invalid";
  });
  ProducerOptions options = OptionsFor(cluster);
  options.delivery_timeout = absl::Seconds(3);
  const auto producer = Make(options);
  const auto outcome = producer->SendFuture(Record("0")).get();
  EXPECT_NE(outcome.status().message().find(
                "cannot resolve broker-7.invalid, which broker 100 advertises"),
            std::string::npos)
      << outcome.status();
}

TEST(ProducerFailureTest, RecordsArriveOnceAlthoughStreamsBreak) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([](const ProducedBatch& batch) {
    if (batch.count % 7 == 3) return Fate{Fate::Kind::kTearBefore, {}};
    if (batch.count % 7 == 5) return Fate{Fate::Kind::kTearAfter, {}};
    return Fate();
  });
  ProducerOptions options = OptionsFor(cluster);
  options.batch_size = 200;
  const auto producer = Make(options);
  ExpectAllStored(&cluster, producer.get(), 500);
  EXPECT_GT(producer->facts().retries, 0);
}

TEST(ProducerFailureTest, RecordsFollowTheLeader) {
  ScriptedCluster cluster(3);
  cluster.AddTopic("orders", 1);
  std::atomic<bool> over = false;
  const auto producer = Make(OptionsFor(cluster));
  std::thread mover([&] {
    for (int i = 1; !over; ++i) {
      // Waits until some more batches were produced.
      const int64_t until = Produced(&cluster) + 7;
      while (!over && Produced(&cluster) < until) std::this_thread::yield();
      cluster.MoveLeader("orders", 0, i % 3);
    }
  });
  ExpectAllStored(&cluster, producer.get(), 1000, 20);
  over = true;
  mover.join();
}

TEST(ProducerFailureTest, NothingIsLostWhileABrokerRestarts) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  Outcomes outcomes;
  int sent = 0;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 100; ++i, ++sent) {
      ASSERT_TRUE(
          producer->Send(Record(std::to_string(sent)), outcomes.For(sent))
              .ok());
      if (i == 50) cluster.Stop(0);
    }
    cluster.Start(0);
    const absl::Status flushed = producer->Flush(kPatience);
    ASSERT_TRUE(flushed.ok()) << flushed;
  }
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(sent));
  for (const auto& [number, outcome] : outcomes.Take(sent)) {
    ASSERT_TRUE(outcome.ok());
    EXPECT_EQ(outcome->offset, number);
  }
}

TEST(ProducerFailureTest, NothingIsLostAfterGoAway) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  int sent = 0;
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 30; ++i) {
      ASSERT_TRUE(producer->Send(Record(std::to_string(sent++))).ok());
      if (i == 10) cluster.GoAway(0);
    }
    ASSERT_TRUE(producer->Flush(kPatience).ok());
  }
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(sent));
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_GE(state->streams_opened, 3);
  });
}

TEST(ProducerFailureTest, ASilentStreamIsReplaced) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  std::atomic<int> swallowed = 0;
  cluster.SetFate([&swallowed](const ProducedBatch&) {
    return swallowed++ < 1 ? Fate{Fate::Kind::kSwallow, {}} : Fate();
  });
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->silent = true;
    state->heartbeat_ms = 50;
  });
  const auto producer = Make(OptionsFor(cluster));
  ASSERT_TRUE(producer->Send(Record("0")).ok());
  const absl::Status flushed = producer->Flush(kPatience);
  EXPECT_TRUE(flushed.ok()) << flushed;
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(1));
}

TEST(ProducerFailureTest, ARepeatedResponseIsIgnored) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([](const ProducedBatch&) {
    return Fate{Fate::Kind::kAcknowledgeTwice, {}};
  });
  const auto producer = Make(OptionsFor(cluster));
  ExpectAllStored(&cluster, producer.get(), 300);
}

TEST(ProducerFailureTest, ADeniedRetryOfAnUnansweredBatchIsUnknown) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([](const ProducedBatch& batch) {
    return Fate{batch.count == 1 ? Fate::Kind::kTearAfter : Fate::Kind::kRefuse,
                ErrorCode::kTopicPermissionDenied};
  });
  const auto producer = Make(OptionsFor(cluster));
  EXPECT_EQ(CodeOf(producer->SendFuture(Record("0")).get().status()),
            ErrorCode::kRequestTimedOut);
  EXPECT_EQ(CodeOf(producer->SendFuture(Record("1")).get().status()),
            ErrorCode::kTopicPermissionDenied);
  cluster.SetFate([](const ProducedBatch&) { return Fate(); });
  EXPECT_TRUE(producer->SendFuture(Record("1")).get().ok());
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(2));
}

TEST(ProducerFailureTest, NoStreamOpensWithoutItsToken) {
  ScriptedCluster cluster(2);
  cluster.AddTopic("orders", 2);
  std::atomic<bool> available = true;
  ProducerOptions options = OptionsFor(cluster);
  options.client.credentials.token = [&] { return available ? "t" : ""; };
  const auto producer = Make(options);
  ASSERT_TRUE(producer->SendFuture(Record("0")).get().ok());
  available = false;
  EXPECT_EQ(CodeOf(producer->SendFuture(Record("1", 1)).get().status()),
            ErrorCode::kUnauthenticated);
  EXPECT_EQ(Produced(&cluster), 1);
}

}  // namespace
}  // namespace barnabas::client
