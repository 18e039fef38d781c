#include "client/producer/producer.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <atomic>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/rpc/murmur2.h"
#include "proto/types/error.h"
#include "storage/record/batch_builder.h"
#include "tests/client/producer/producer_fixture.h"

namespace barnabas::client {
namespace {

using testing_client::Fate;
using testing_client::ProducedBatch;

TEST(ProducerTest, RecordsArriveOnceInOrderWithTheirOffsets) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  ExpectAllStored(&cluster, producer.get(), 2000, 500);
  EXPECT_TRUE(producer->Close(kPatience).ok());
  EXPECT_TRUE(producer->Close(kPatience).ok());
}

TEST(ProducerTest, PartitionerChoosesForRecordsWithoutAPartition) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 3);
  ProducerOptions options = OptionsFor(cluster);
  options.partitioner = [](const ProducerRecord& record,
                           int32_t partitions) -> std::optional<int32_t> {
    if (record.value == "default") return std::nullopt;
    return record.value == "beyond" ? partitions : partitions - 1;
  };
  const auto producer = Make(options);
  const auto send = [&](std::string_view value) {
    return producer->SendFuture({.topic = "orders", .key = "a", .value = value})
        .get();
  };
  EXPECT_EQ(send("last").value().partition, 2);
  EXPECT_EQ(send("default").value().partition, 1);
  EXPECT_EQ(CodeOf(send("beyond").status()), ErrorCode::kUnknownPartition);
  EXPECT_EQ(producer->SendFuture(Record("given")).get().value().partition, 0);
}

TEST(ProducerTest, InterceptorsChangeRecordsInOrderAndSeeEachResult) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  ProducerOptions options = OptionsFor(cluster);
  for (const char* suffix : {"-a", "-b"}) {
    options.interceptors.emplace_back().on_send =
        [suffix](ProducerRecord* record, std::list<std::string>* storage) {
          if (record->value == "bad")
            return MakeError(ErrorCode::kInvalidRecord, "refused");
          record->value = storage->emplace_back(*record->value).append(suffix);
          return absl::OkStatus();
        };
  }
  std::vector<ErrorCode> results;
  options.interceptors.emplace_back().on_acknowledgement =
      [&](std::string_view topic, const absl::StatusOr<Delivery>& result) {
        EXPECT_EQ(topic, "orders");
        results.push_back(CodeOf(result.status()));
      };
  const auto producer = Make(options);
  EXPECT_EQ(CodeOf(producer->Send(Record("bad"))), ErrorCode::kInvalidRecord);
  ASSERT_TRUE(producer->SendFuture(Record("good")).get().ok());
  EXPECT_EQ(cluster.Values("orders", 0), std::vector<std::string>{"good-a-b"});
  EXPECT_EQ(results,
            (std::vector{ErrorCode::kInvalidRecord, ErrorCode::kUnspecified}));
}

TEST(ProducerTest, FlushAndCloseReturnAtOnceWhenIdle) {
  ScriptedCluster cluster;
  const auto producer = Make(OptionsFor(cluster));
  EXPECT_TRUE(producer->Flush(absl::ZeroDuration()).ok());
  EXPECT_TRUE(producer->Close(absl::ZeroDuration()).ok());
  EXPECT_EQ(CodeOf(producer->Send(Record("late"))), ErrorCode::kInvalidRequest);
}

TEST(ProducerTest, CreateFailsWithoutABroker) {
  ProducerOptions options;
  options.client.bootstrap = {"127.0.0.1:1"};
  options.max_block = absl::Milliseconds(200);
  const auto producer = Producer::Create(options);
  EXPECT_EQ(producer.status().code(), absl::StatusCode::kUnavailable);
  options.batch_size = 0;
  EXPECT_EQ(CodeOf(Producer::Create(options).status()),
            ErrorCode::kInvalidRequest);
}

TEST(ProducerTest, RecordsGoToTheirPartitionOrThatOfTheirKey) {
  ScriptedCluster cluster(2);
  cluster.AddTopic("orders", 6);
  const auto producer = Make(OptionsFor(cluster));
  std::map<int32_t, std::vector<std::string>> expected;
  for (int i = 0; i < 300; ++i) {
    const std::string value = std::to_string(i);
    ProducerRecord record = Record(value);
    record.partition.reset();
    record.key = value;
    expected[rpc::PartitionOfKey(value, 6)].push_back(value);
    ASSERT_TRUE(producer->Send(record).ok());
  }
  ASSERT_TRUE(producer->Flush(kPatience).ok());
  for (int32_t i = 0; i < 6; ++i) {
    EXPECT_EQ(cluster.Values("orders", i), expected[i]) << i;
  }
  EXPECT_EQ(CodeOf(producer->Send(Record("x", 6))),
            ErrorCode::kUnknownPartition);
  EXPECT_EQ(CodeOf(producer->Send(Record("x", -1))),
            ErrorCode::kUnknownPartition);
}

TEST(ProducerTest, SendFindsATopicThatWasJustCreated) {
  ScriptedCluster cluster;
  const auto producer = Make(OptionsFor(cluster));
  std::thread maker([&] { cluster.AddTopic("orders", 1); });
  EXPECT_TRUE(producer->Send(Record("0")).ok());
  maker.join();
  EXPECT_TRUE(producer->Flush(kPatience).ok());
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(1));
}

TEST(ProducerTest, SendRefusesAnUnknownTopic) {
  ScriptedCluster cluster;
  const auto producer = Make(OptionsFor(cluster));
  EXPECT_EQ(CodeOf(producer->Send(Record("0"))), ErrorCode::kUnknownTopic);
}

TEST(ProducerTest, RecordsArriveWithLittleCredit) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->credit_bytes = 10;
  });
  const auto producer = Make(OptionsFor(cluster));
  ExpectAllStored(&cluster, producer.get(), 1000, 1000);
}

TEST(ProducerTest, FramesWithManyPartitionsStayWithinTheCredit) {
  constexpr int32_t kPartitions = 300;
  constexpr int64_t kCredit = 4000;
  ScriptedCluster cluster;
  cluster.AddTopic("orders", kPartitions);
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->credit_bytes = kCredit;
    state->keeps_credit = true;
  });
  const auto producer = Make(OptionsFor(cluster));
  ASSERT_TRUE(producer->SendFuture(Record("first")).get().ok());
  for (int32_t i = 0; i < 3 * kPartitions; ++i) {
    ProducerRecord record = Record("next");
    record.partition = i % kPartitions;
    ASSERT_TRUE(producer->Send(record).ok());
  }
  ASSERT_TRUE(producer->Flush(kPatience).ok());
  cluster.Change([&](ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_LE(state->credit_used_max, kCredit);
  });
}

TEST(ProducerTest, SendWaitsForMemoryAndThenFails) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  std::atomic<bool> refuse = true;
  cluster.SetFate([&refuse](const ProducedBatch&) {
    return refuse ? Fate{Fate::Kind::kRefuse, ErrorCode::kNotEnoughReplicas}
                  : Fate();
  });
  ProducerOptions options = OptionsFor(cluster);
  options.max_request_bytes = 20'000;
  options.buffer_memory = 20'000;
  options.max_block = absl::Milliseconds(300);
  const auto producer = Make(options);
  const std::string value(9000, 'v');
  EXPECT_TRUE(producer->Send(Record(value)).ok());
  EXPECT_TRUE(producer->Send(Record(value)).ok());
  EXPECT_EQ(CodeOf(producer->Send(Record(value))), ErrorCode::kOverloaded);
  EXPECT_EQ(CodeOf(producer->Send(Record(std::string(30'000, 'v')))),
            ErrorCode::kBatchTooLarge);
  refuse = false;
  EXPECT_TRUE(producer->Flush(kPatience).ok());
  EXPECT_TRUE(producer->Send(Record(value)).ok());
}

TEST(ProducerTest, CallbacksMaySend) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  std::atomic<int> sent = 1;
  std::function<void(const absl::StatusOr<Delivery>&)> next =
      [&](const absl::StatusOr<Delivery>& outcome) {
        ASSERT_TRUE(outcome.ok());
        if (sent >= 50) return;
        ASSERT_TRUE(producer->Send(Record(std::to_string(sent++)), next).ok());
      };
  ASSERT_TRUE(producer->Send(Record("0"), next).ok());
  while (producer->facts().records_acknowledged < 50) {
    ASSERT_TRUE(producer->Flush(kPatience).ok());
  }
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(50));
}

TEST(ProducerTest, AReceiptStatesTheNumberOfReplicas) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    state->replicas = 3;
  });
  const auto producer = Make(OptionsFor(cluster));
  EXPECT_EQ(producer->SendFuture(Record("0")).get()->replicas, 3);
}

TEST(ProducerTest, FuturesReturnOffsetsAndErrors) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  EXPECT_EQ(producer->SendFuture(Record("0")).get()->offset, 0);
  EXPECT_EQ(CodeOf(producer->SendFuture(Record("0", 9)).get().status()),
            ErrorCode::kUnknownPartition);
}

TEST(ProducerTest, LingerCollectsRecordsUntilFlush) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  ProducerOptions options = OptionsFor(cluster);
  options.linger = absl::Seconds(20);
  const auto producer = Make(options);
  for (int i = 0; i < 100; ++i) {
    ASSERT_TRUE(producer->Send(Record(std::to_string(i))).ok());
  }
  ASSERT_TRUE(producer->Flush(absl::Seconds(10)).ok());
  EXPECT_EQ(producer->facts().batches_sent, 1);
  options.linger = absl::Milliseconds(5);
  const auto quick = Make(options);
  EXPECT_TRUE(quick->SendFuture(Record("100")).get().ok());
}

TEST(ProducerTest, RecordsAreSentAlthoughAnEarlierFrameIsUnanswered) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  // The first batch never gets a response, so its frame stays in flight.
  cluster.SetFate([](const ProducedBatch& batch) {
    return batch.count == 1 ? Fate{Fate::Kind::kSwallow, {}} : Fate();
  });
  ProducerOptions options = OptionsFor(cluster);
  options.delivery_timeout = absl::Minutes(1);
  const auto producer = Make(options);
  Outcomes outcomes;
  ASSERT_TRUE(producer->Send(Record("0"), outcomes.For(0)).ok());
  while (Produced(&cluster) < 1) std::this_thread::yield();
  for (int i = 1; i < 1000; ++i) {
    ASSERT_TRUE(producer->Send(Record(std::to_string(i))).ok());
  }
  // Without Flush, because it would send everything at once.
  while (cluster.Values("orders", 0).size() < 1000) std::this_thread::yield();
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(1000));
  producer->Close(absl::ZeroDuration()).IgnoreError();
}

TEST(ProducerTest, SendDuringCloseSucceedsOrIsRefused) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  std::atomic<int> taken = 0;
  std::atomic<int> told = 0;
  std::thread sender([&] {
    while (true) {
      const absl::Status sent = producer->Send(
          Record("x"), [&told](const absl::StatusOr<Delivery>&) { ++told; });
      if (!sent.ok()) {
        EXPECT_EQ(CodeOf(sent), ErrorCode::kInvalidRequest) << sent;
        return;
      }
      ++taken;
    }
  });
  while (taken.load() < 1000) std::this_thread::yield();
  EXPECT_TRUE(producer->Close(kPatience).ok());
  sender.join();
  EXPECT_EQ(told, taken);
  EXPECT_EQ(producer->facts().records_accepted, taken);
  EXPECT_EQ(producer->facts().buffered_bytes, 0);
}

TEST(ProducerTest, SendBatchStoresEncodedBatches) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  Outcomes outcomes;
  for (int i = 0; i < 20; i += 2) {
    record::BatchBuilder builder;
    builder.Append(1, std::nullopt, std::to_string(i));
    builder.Append(1, std::nullopt, std::to_string(i + 1));
    ASSERT_TRUE(
        producer->SendBatch("orders", 0, builder.Finish(), outcomes.For(i))
            .ok());
  }
  ASSERT_TRUE(producer->Flush(kPatience).ok());
  EXPECT_EQ(cluster.Values("orders", 0), Numbers(20));
  for (const auto& [number, outcome] : outcomes.Take(10)) {
    EXPECT_EQ(outcome->offset, number);
  }
  EXPECT_EQ(producer->facts().records_acknowledged, 20);
  EXPECT_EQ(CodeOf(producer->SendBatch("orders", 0, "junk", nullptr)),
            ErrorCode::kCorruptRecord);
}

TEST(ProducerTest, WithoutAcksRecordsAreDoneWhenSent) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  ProducerOptions options = OptionsFor(cluster);
  options.acks = Acks::kNone;
  const auto producer = Make(options);
  Outcomes outcomes;
  for (int i = 0; i < 200; ++i) {
    ASSERT_TRUE(
        producer->Send(Record(std::to_string(i)), outcomes.For(i)).ok());
  }
  ASSERT_TRUE(producer->Flush(kPatience).ok());
  for (const auto& [number, outcome] : outcomes.Take(200)) {
    ASSERT_TRUE(outcome.ok());
    EXPECT_EQ(outcome->offset, -1);
  }
}

TEST(ProducerTest, CloseFailsRecordsThatItCannotSend) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  cluster.SetFate([](const ProducedBatch&) {
    return Fate{Fate::Kind::kRefuse, ErrorCode::kNotEnoughReplicas};
  });
  const auto producer = Make(OptionsFor(cluster));
  Outcomes outcomes;
  for (int i = 0; i < 10; ++i) {
    ASSERT_TRUE(
        producer->Send(Record(std::to_string(i)), outcomes.For(i)).ok());
  }
  EXPECT_FALSE(producer->Close(absl::Milliseconds(100)).ok());
  for (const auto& [number, outcome] : outcomes.Take(10)) {
    EXPECT_FALSE(outcome.ok());
  }
}

TEST(ProducerTest, ManyThreadsMaySend) {
  ScriptedCluster cluster(2);
  cluster.AddTopic("orders", 4);
  const auto producer = Make(OptionsFor(cluster));
  std::atomic<int> told = 0;
  std::vector<std::thread> threads;
  for (int t = 0; t < 4; ++t) {
    threads.emplace_back([&, t] {
      for (int i = 0; i < 2000; ++i) {
        ASSERT_TRUE(producer
                        ->Send(Record(absl::StrCat(i), t),
                               [&told](const auto&) { ++told; })
                        .ok());
        if (i % 500 != 0) continue;
        ASSERT_TRUE(producer->Flush(kPatience).ok());
      }
    });
  }
  for (std::thread& thread : threads) thread.join();
  ASSERT_TRUE(producer->Flush(kPatience).ok());
  EXPECT_EQ(told, 8000);
  for (int t = 0; t < 4; ++t) {
    EXPECT_EQ(cluster.Values("orders", t), Numbers(2000));
  }
}

TEST(ProducerTest, SendManyRoutesEachRecordLikeSend) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 3);
  cluster.AddTopic("others", 3);
  ProducerOptions options = OptionsFor(cluster);
  // The records fill many batches, and the memory several times.
  options.batch_size = 500;
  options.buffer_memory = options.max_request_bytes = 20'000;
  const auto producer = Make(options);
  const std::vector<std::string> values = Numbers(3000);
  Outcomes outcomes;
  std::vector<ProducerRecord> records;
  std::vector<DeliveryCallback> callbacks;
  for (int i = 0; i < 3000; ++i) {
    ProducerRecord& record =
        records.emplace_back(Record(values[i], i / 50 % 3));
    if (i % 170 < 9) record.topic = "others";
    if (i % 70 < 30) record.partition.reset();
    if (i % 11 < 4) record.key = values[i];
    callbacks.push_back(outcomes.For(i));
  }
  const SendOutcome sent =
      producer->SendMany(records, absl::MakeSpan(callbacks));
  ASSERT_TRUE(sent.status.ok()) << sent.status;
  EXPECT_EQ(sent.accepted, 3000);
  ASSERT_TRUE(producer->Flush(kPatience).ok());
  std::map<std::pair<std::string, int32_t>, std::vector<std::string>> expected;
  for (const auto& [i, at] : outcomes.Take(3000)) {
    const ProducerRecord& record = records[i];
    if (record.partition.has_value() || record.key.has_value()) {
      ASSERT_EQ(at.value().partition,
                record.partition.value_or(rpc::PartitionOfKey(values[i], 3)));
    }
    auto& log = expected[{std::string(record.topic), at.value().partition}];
    ASSERT_EQ(at->offset, log.size());
    log.push_back(values[i]);
  }
  for (const auto& [place, log] : expected) {
    EXPECT_EQ(cluster.Values(place.first, place.second), log);
  }
  EXPECT_EQ(producer->facts().records_accepted, 3000);
  EXPECT_EQ(producer->facts().buffered_bytes, 0);
}

TEST(ProducerTest, SendManyCanContinueAtTheRecordThatItRefused) {
  for (const int interceptors : {0, 1}) {
    ScriptedCluster cluster;
    cluster.AddTopic("orders", 1);
    ProducerOptions options = OptionsFor(cluster);
    options.max_request_bytes = 1000;
    int seen = 0;
    options.interceptors.resize(interceptors, {.on_send = [&](auto...) {
                                  ++seen;
                                  return absl::OkStatus();
                                }});
    const auto producer = Make(options);
    const std::string large(1000, 'x');
    Outcomes outcomes;
    ProducerRecord records[] = {Record("0"), Record(large), Record("2")};
    DeliveryCallback callbacks[] = {outcomes.For(0), outcomes.For(1), nullptr};
    EXPECT_EQ(CodeOf(producer->SendMany(records, {callbacks, 2}).status),
              ErrorCode::kInvalidRequest);
    const SendOutcome sent = producer->SendMany(records, callbacks);
    EXPECT_EQ(sent.accepted, 1);
    EXPECT_EQ(CodeOf(sent.status), ErrorCode::kBatchTooLarge);
    records[1].value = "1";
    EXPECT_EQ(producer->SendMany({records + 1, 2}, {callbacks + 1, 2}).accepted,
              2);
    ASSERT_TRUE(producer->Close(kPatience).ok());
    EXPECT_EQ(seen, 4 * interceptors);
    EXPECT_EQ(cluster.Values("orders", 0), Numbers(3));
    EXPECT_EQ(outcomes.Take(2).at(1).value().offset, 1);
    EXPECT_EQ(producer->SendMany(records).accepted, 0);
  }
}

TEST(ProducerTest, CallbacksRunOnTheThreadOfTheProducer) {
  ScriptedCluster cluster;
  cluster.AddTopic("orders", 1);
  const auto producer = Make(OptionsFor(cluster));
  for (int i = 0; i < 50; ++i) {
    char name[16] = {};
    ASSERT_TRUE(producer
                    ->Send(Record("x"),
                           [&](const auto&) {
                             pthread_getname_np(pthread_self(), name,
                                                sizeof(name));
                           })
                    .ok());
    ASSERT_TRUE(producer->Flush(kPatience).ok());
    ASSERT_STREQ(name, "producer");
  }
}

}  // namespace
}  // namespace barnabas::client
