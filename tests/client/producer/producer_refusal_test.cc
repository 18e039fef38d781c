// Tests what a producer does when brokers refuse its batches.
#include <gtest/gtest.h>

#include <atomic>
#include <set>
#include <string>
#include <vector>

#include "proto/types/error.h"
#include "storage/record/batch_header.h"
#include "tests/client/producer/producer_fixture.h"

namespace barnabas::client {
namespace {

using testing_client::Fate;
using testing_client::ProducedBatch;

// Adds a topic "orders" that accepts small batches only.
void AddNarrowTopic(ScriptedCluster* cluster, bool tells_it) {
  cluster->AddTopic("orders", 1);
  cluster->Change([tells_it](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->topics["orders"].batch_bytes_max = 300;
    state->topics["orders"].tells_bytes_max = tells_it;
  });
}

int64_t Refused(ScriptedCluster* cluster) {
  int64_t refused = 0;
  cluster->Change([&refused](ScriptedState* state) {
    state->mutex.AssertHeld();
    refused = state->refused;
  });
  return refused;
}

TEST(ProducerRefusalTest, ABatchAboveTheLimitIsSplit) {
  for (const record::Codec codec :
       {record::Codec::kNone, record::Codec::kZstd}) {
    SCOPED_TRACE(static_cast<int>(codec));
    ScriptedCluster cluster;
    AddNarrowTopic(&cluster, /*tells_it=*/false);
    ProducerOptions options = OptionsFor(cluster);
    options.compression = codec;
    const auto producer = Make(options);
    ExpectAllStored(&cluster, producer.get(), 2000, 2000);
    EXPECT_GT(Refused(&cluster), 0);
  }
}

TEST(ProducerRefusalTest, TheLimitInTheMetadataIsObserved) {
  ScriptedCluster cluster;
  AddNarrowTopic(&cluster, /*tells_it=*/true);
  const auto producer = Make(OptionsFor(cluster));
  ExpectAllStored(&cluster, producer.get(), 2000, 2000);
  EXPECT_EQ(Refused(&cluster), 0);
}

TEST(ProducerRefusalTest, ARecordAboveTheLimitFailsAlone) {
  ScriptedCluster cluster;
  AddNarrowTopic(&cluster, /*tells_it=*/false);
  const auto producer = Make(OptionsFor(cluster));
  Outcomes outcomes;
  for (int i = 0; i < 20; ++i) {
    const std::string value =
        i == 7 ? std::string(400, 'x') : std::to_string(i);
    ASSERT_TRUE(producer->Send(Record(value), outcomes.For(i)).ok());
  }
  EXPECT_EQ(CodeOf(producer->Flush(kPatience)), ErrorCode::kBatchTooLarge);
  for (const auto& [number, outcome] : outcomes.Take(20)) {
    EXPECT_EQ(outcome.ok(), number != 7) << number << outcome.status();
  }
  EXPECT_EQ(cluster.Values("orders", 0).size(), 19u);
  EXPECT_EQ(producer->facts().records_failed, 1);
  EXPECT_EQ(producer->facts().buffered_bytes, 0);
}

// Sends records. The broker refuses those in `bad`, and names them if `named`.
// Expects all others to be stored in order.
void ExpectOnlyBadOnesFail(const std::set<int>& bad, bool named) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([&bad, named](const ProducedBatch& batch) {
    Fate fate{Fate::Kind::kRefuse, ErrorCode::kInvalidTimestamp};
    for (size_t i = 0; i < batch.values.size(); ++i) {
      if (bad.contains(std::stoi(batch.values[i]))) {
        fate.records.push_back(static_cast<int32_t>(i));
      }
    }
    if (fate.records.empty()) return Fate();
    if (!named) fate.records.clear();
    return fate;
  });
  constexpr int kCount = 1000;
  ProducerOptions options = OptionsFor(cluster);
  // Several batches are in flight when one of them is refused.
  options.batch_size = 2000;
  const auto producer = Make(options);
  Outcomes outcomes;
  std::vector<std::string> good;
  for (int i = 0; i < kCount; ++i) {
    const std::string value = std::to_string(i);
    if (!bad.contains(i)) good.push_back(value);
    ASSERT_TRUE(producer->Send(Record(value), outcomes.For(i)).ok());
  }
  EXPECT_EQ(CodeOf(producer->Flush(kPatience)), ErrorCode::kInvalidTimestamp);
  EXPECT_EQ(cluster.Values("orders", 0), good);
  int64_t offset = 0;
  for (const auto& [number, outcome] : outcomes.Take(kCount)) {
    ASSERT_EQ(outcome.ok(), !bad.contains(number)) << number;
    if (outcome.ok()) {
      EXPECT_EQ(outcome->offset, offset++);
    } else if (named) {
      EXPECT_NE(outcome.status().message().find("is bad"), std::string::npos);
    }
  }
  EXPECT_EQ(producer->facts().records_failed, static_cast<int64_t>(bad.size()));
  EXPECT_EQ(producer->facts().buffered_bytes, 0);
}

TEST(ProducerRefusalTest, OnlyRecordsThatTheBrokerNamesFail) {
  ExpectOnlyBadOnesFail({0, 5, 6, 500, 999}, /*named=*/true);
}

TEST(ProducerRefusalTest, ARefusedBatchIsSplitToFindTheRecord) {
  ExpectOnlyBadOnesFail({3, 700}, /*named=*/false);
}

TEST(ProducerRefusalTest, ABatchOfInvalidRecordsFails) {
  std::set<int> all;
  for (int i = 0; i < 1000; ++i) all.insert(i);
  ExpectOnlyBadOnesFail(all, /*named=*/true);
  ExpectOnlyBadOnesFail(all, /*named=*/false);
}

TEST(ProducerRefusalTest, TemporaryErrorsAreRetriedInOrder) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const ErrorCode codes[] = {ErrorCode::kNotEnoughReplicas,
                             ErrorCode::kLeaderNotAvailable,
                             ErrorCode::kDiskFull, ErrorCode::kRequestTimedOut};
  cluster.SetFate([&codes](const ProducedBatch& batch) {
    // Three batches in flight are repeated together, so the same one would be
    // refused each time without an exception.
    if (batch.count % 3 != 0 || batch.count % 11 == 0) return Fate();
    return Fate{Fate::Kind::kRefuse, codes[batch.count / 3 % 4]};
  });
  ProducerOptions options = OptionsFor(cluster);
  options.batch_size = 200;
  const auto producer = Make(options);
  ExpectAllStored(&cluster, producer.get(), 150);
}

TEST(ProducerRefusalTest, ATimeoutNamesTheLastRefusal) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([](const ProducedBatch&) {
    return Fate{Fate::Kind::kRefuse, ErrorCode::kDiskFull};
  });
  ProducerOptions options = OptionsFor(cluster);
  options.delivery_timeout = absl::Seconds(3);
  // After the refusal it waits and is certainly not in flight.
  options.client.backoff_first = options.client.backoff_max = absl::Minutes(1);
  const auto producer = Make(options);
  Outcomes outcomes;
  ASSERT_TRUE(producer->Send(Record("0"), outcomes.For(0)).ok());
  const absl::Status told = producer->Flush(kPatience);
  EXPECT_EQ(CodeOf(told), ErrorCode::kDiskFull) << told;
  EXPECT_NE(told.message().find("not acknowledged within 3s"),
            absl::string_view::npos)
      << told;
  EXPECT_TRUE(cluster.Values("orders", 0).empty());
}

TEST(ProducerRefusalTest, APermanentErrorFailsOnlyItsBatch) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([](const ProducedBatch& batch) {
    if (batch.count % 10 != 4) return Fate();
    return Fate{Fate::Kind::kRefuse, ErrorCode::kInvalidRecord};
  });
  ProducerOptions options = OptionsFor(cluster);
  options.batch_size = 1;
  const auto producer = Make(options);
  Outcomes outcomes;
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(
        producer->Send(Record(std::to_string(i)), outcomes.For(i)).ok());
  }
  EXPECT_EQ(CodeOf(producer->Flush(kPatience)), ErrorCode::kInvalidRecord);
  std::vector<std::string> stored;
  for (const auto& [number, outcome] : outcomes.Take(200)) {
    if (outcome.ok()) {
      EXPECT_EQ(outcome->offset, static_cast<int64_t>(stored.size()));
      stored.push_back(std::to_string(number));
    } else {
      EXPECT_EQ(CodeOf(outcome.status()), ErrorCode::kInvalidRecord);
    }
  }
  EXPECT_EQ(cluster.Values("orders", 0), stored);
  EXPECT_LT(stored.size(), 200u);
  // The error was already returned, so the next Flush returns none.
  EXPECT_TRUE(producer->Flush(kPatience).ok());
}

TEST(ProducerRefusalTest, AProducerThatTheBrokerForgotContinuesWithANewEpoch) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 2);
  const auto producer = Make(OptionsFor(cluster));
  int expected = 0;
  for (int round = 0; round < 5; ++round) {
    for (int i = 0; i < 20; ++i) {
      ASSERT_TRUE(producer->Send(Record(std::to_string(expected++))).ok());
      ASSERT_TRUE(producer->Send(Record("other", 1)).ok());
    }
    const absl::Status flushed = producer->Flush(kPatience);
    ASSERT_TRUE(flushed.ok()) << flushed;
    cluster.Change([](ScriptedState* state) {
      state->mutex.AssertHeld();
      for (auto& partition : state->topics["orders"].partitions) {
        partition.ForgetProducers();
      }
    });
  }
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(expected));
  EXPECT_EQ(cluster.Values("orders", 1).size(), 100u);
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_GE(state->identities, 5);
  });
}

TEST(ProducerRefusalTest, LaterRecordsArriveAfterATimeout) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  // An attempt that was in flight at the timeout may arrive at any later time.
  cluster.SetFate([](const ProducedBatch& batch) {
    return batch.values.front() != "after"
               ? Fate{Fate::Kind::kRefuse, ErrorCode::kNotEnoughReplicas}
               : Fate();
  });
  ProducerOptions options = OptionsFor(cluster);
  options.delivery_timeout = absl::Seconds(3);
  const auto producer = Make(options);
  Outcomes outcomes;
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(
        producer->Send(Record(std::to_string(i)), outcomes.For(i)).ok());
  }
  // The error contains the refusal, unless the batch was in flight when its
  // time was over.
  const auto is_late = [](const absl::Status& status) {
    return CodeOf(status) == ErrorCode::kNotEnoughReplicas ||
           CodeOf(status) == ErrorCode::kRequestTimedOut;
  };
  const absl::Status late = producer->Flush(kPatience);
  EXPECT_TRUE(is_late(late)) << late;
  for (const auto& [number, outcome] : outcomes.Take(10)) {
    EXPECT_TRUE(is_late(outcome.status())) << outcome.status();
  }
  ASSERT_TRUE(producer->Send(Record("after")).ok());
  const absl::Status flushed = producer->Flush(kPatience);
  ASSERT_TRUE(flushed.ok()) << flushed;
  EXPECT_EQ(cluster.Values("orders", 0), std::vector<std::string>{"after"});
  EXPECT_EQ(producer->facts().records_failed, 10);
}

TEST(ProducerRefusalTest, RecordsOfADeletedTopicFail) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  ASSERT_TRUE(producer->SendFuture(Record("0")).get().ok());
  cluster.DeleteTopic("orders");
  EXPECT_EQ(CodeOf(producer->SendFuture(Record("1")).get().status()),
            ErrorCode::kUnknownTopic);
}

}  // namespace
}  // namespace barnabas::client
