#include <gtest/gtest.h>

#include <set>
#include <string>

#include "tests/broker/kafka/listener_fixture.h"

namespace barnabas::broker {
namespace {

using FetchTest = ListenerTest;
using MetadataTest = ListenerTest;
using ProduceTest = ListenerTest;

class ReplicatedFetchTest : public ListenerTest {
 protected:
  ReplicatedFetchTest() : ListenerTest(3) {}
};

// The topic "u" has 100 partitions, and the client has a session with all.
class FetchSessionTest : public ListenerTest {
 protected:
  FetchSessionTest() {
    cluster_.builder().Topic("u", std::vector<std::vector<int32_t>>(100, {1}));
    listener_.ApplyMetadata();
    kafka::FetchRequest request{.session_epoch = 0, .topics = {{.topic = "u"}}};
    for (int32_t i = 0; i < 100; ++i)
      request.topics[0].partitions.push_back(
          {.partition = i, .partition_max_bytes = kMiB});
    Send(request);
    const kafka::FetchResponse response = TakeFetch();
    EXPECT_EQ(response.responses.at(0).partitions.size(), 100);
    session_ = response.session_id;
  }

  kafka::FetchRequest Next(int32_t wait_ms = 0) {
    return {.max_wait_ms = wait_ms,
            .min_bytes = 1,
            .session_id = session_,
            .session_epoch = ++epoch_};
  }

  // Returns the partitions of the next response that have records.
  std::set<int32_t> TakePartitions() {
    std::set<int32_t> partitions;
    for (const auto& topic : TakeFetch().responses) {
      for (const auto& each : topic.partitions) {
        if (!each.records->bytes.empty())
          partitions.insert(each.partition_index);
      }
    }
    return partitions;
  }

  int32_t session_ = 0;
  int32_t epoch_ = 0;
};

kafka::FetchResponse::Partition OnlyPartitionOf(
    const kafka::FetchResponse& response) {
  return response.responses.at(0).partitions.at(0);
}

TEST_F(MetadataTest, ListsFencedBrokersOnlyIfThereAreNoOthers) {
  const auto listed = [this] {
    listener_.ApplyMetadata();
    Send(kafka::MetadataRequest());
    return Take<kafka::MetadataResponse, kafka::MetadataRequest>()
        .brokers.size();
  };
  cluster_.builder().FencedBroker(2);
  EXPECT_EQ(listed(), 1);
  image::ImageBuilder::Records records(2);
  records[0].mutable_remove_topic()->set_topic_id(
      cluster_.image().FindTopic("t")->id.ToString());
  auto* const change = records[1].mutable_broker_change();
  change->set_broker_id(1);
  change->set_broker_epoch(
      cluster_.image().FindBroker(BrokerId(1))->epoch.value());
  change->set_fenced(true);
  cluster_.builder().Append(records);
  EXPECT_EQ(listed(), 2);
}

TEST_F(FetchTest, WaitsForRecords) {
  Send(FetchOf(0, /*wait_ms=*/500));
  listener_.RunFor(absl::Milliseconds(400));
  EXPECT_EQ(peer_->responses, "");
  Append(support::SimpleBatch(2));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).last_stable_offset, 2);
}

TEST_F(FetchTest, WaitsAtMostThirtySeconds) {
  Send(FetchOf(0, /*wait_ms=*/1'000'000));
  listener_.RunFor(absl::Seconds(29));
  EXPECT_EQ(peer_->responses, "");
  listener_.RunFor(absl::Seconds(2));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).records->bytes, "");
}

TEST_F(FetchTest, WaitsForMinBytes) {
  const std::string batch = BatchWith(1000);
  kafka::FetchRequest request = FetchOf(0, /*wait_ms=*/10'000);
  request.min_bytes = static_cast<int32_t>(5 * batch.size());
  Send(request);
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(peer_->responses, "");
    Append(batch);
  }
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).records->bytes.size(),
            5 * batch.size());
}

TEST_F(FetchTest, EndsWhenAnotherKindOfRequestWaits) {
  Send(FetchOf(0, /*wait_ms=*/500));
  Send(kafka::MetadataRequest());
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).high_watermark, 0);
  EXPECT_EQ(
      (Take<kafka::MetadataResponse, kafka::MetadataRequest>().brokers.size()),
      1);
}

TEST_F(FetchTest, SendsLargeAndSmallBatchesUnchanged) {
  for (const size_t size : {10, 100'000, 10, 900'000, 300'000, 10})
    Append(BatchWith(size));
  std::string bytes;
  for (const int64_t offset : {0, 4}) {
    Send(FetchOf(offset));
    bytes += OnlyPartitionOf(TakeFetch()).records->bytes;
  }
  EXPECT_EQ(bytes, cluster_.BytesOf(1));
}

TEST_F(FetchTest, LimitsTheSizeOfAResponse) {
  for (int i = 0; i < 3; ++i) Append(BatchWith(20 * kMiB));
  kafka::FetchRequest request = FetchOf(0);
  request.topics[0].partitions[0].partition_max_bytes = 100 * kMiB;
  Send(request);
  listener_.Poll();
  // The simulated disk has no page cache, so the limit for copies applies.
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).records->bytes.size(),
            BatchWith(20 * kMiB).size());
}

TEST_F(FetchTest, ReportsANewLogStartOfAnIdlePartition) {
  Append(support::SimpleBatch(5));
  Send(FetchOf(5));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).log_start_offset, 0);
  cluster_.Trim(1, Offset(3));
  listener_.RunFor(absl::Milliseconds(100));
  Send(FetchOf(5));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).log_start_offset, 3);
}

TEST_F(FetchTest, ReadsAFullRequestInItsOrderUnlessTheLimitOfCopiesIntervened) {
  cluster_.builder().Topic("u", {{1}});
  listener_.ApplyMetadata();
  Append(BatchWith(100), "u");
  Append(BatchWith(100));
  Append(BatchWith(BatchReads::kCopiedBytesMax));
  const auto serves_u = [&](int64_t offset, int32_t bytes_max) {
    kafka::FetchRequest request = FetchOf(offset);
    request.max_bytes = bytes_max;
    request.topics.push_back(FetchOf(0).topics[0]);
    request.topics[1].topic = "u";
    Send(request);
    return !TakeFetch().responses.at(1).partitions.at(0).records->bytes.empty();
  };
  EXPECT_FALSE(serves_u(0, 1));
  EXPECT_FALSE(serves_u(0, 1));
  EXPECT_FALSE(serves_u(1, INT32_MAX));
  EXPECT_TRUE(serves_u(1, INT32_MAX));
}

TEST_F(FetchTest, LeavesOutBatchesThatCompactionHasEmptied) {
  cluster_.SetTopic("cleanup.policy", "compact");
  listener_.RunFor(absl::Milliseconds(100));
  for (int32_t sequence = 0; sequence < 4; ++sequence) {
    Append(support::BatchOf({{1000, "key", "value", {}}}, record::Codec::kNone,
                            {ProducerId(1), ProducerEpoch(0), sequence}));
  }
  cluster_.Compact(1);
  listener_.RunFor(absl::Seconds(1));
  const std::string stored = cluster_.BytesOf(1);
  ASSERT_EQ(support::HeaderOf(stored).record_count, 0);
  for (const int32_t bytes_max : {1, 1000}) {
    kafka::FetchRequest request = FetchOf(0);
    request.max_bytes = bytes_max;
    Send(request);
    EXPECT_EQ(OnlyPartitionOf(TakeFetch()).records->bytes,
              stored.substr(3 * record::kBatchHeaderBytes));
  }
}

TEST_F(FetchTest, SendsAMarkerInPlaceOfTheLastEmptyBatch) {
  cluster_.SetTopic("cleanup.policy", "compact");
  cluster_.SetTopic("delete.retention.ms", "0");
  listener_.RunFor(absl::Milliseconds(100));
  Append(support::BatchOf({{1000, "a", "1", {}}}));
  Append(support::BatchOf({{1000, "b", "1", {}}}));
  Append(support::BatchOf({{1000, "b", std::nullopt, {}}}));
  for (int pass = 0; pass < 2; ++pass) {
    cluster_.Compact(1);
    listener_.RunFor(absl::Seconds(1));
  }
  for (const kafka::Version version : std::vector<kafka::Version>{10, 12}) {
    Send(FetchOf(1), version);
    const std::string_view bytes =
        OnlyPartitionOf(
            Take<kafka::FetchResponse, kafka::FetchRequest>(version))
            .records->bytes;
    const record::BatchHeader header =
        record::BatchHeader::Parse(bytes).value();
    EXPECT_TRUE(header.IsControl());
    EXPECT_EQ(header.crc, record::BatchCrc({&bytes, 1}));
    EXPECT_EQ(header.base_offset, Offset(version == 10 ? 0 : 2));
    EXPECT_EQ(header.NextOffset(), Offset(3));
  }
}

TEST_F(FetchTest, DoesNotSendADamagedBatch) {
  Append(BatchWith(100));
  Append(BatchWith(100));
  const int64_t size = std::ssize(BatchWith(100));
  cluster_.FilesOf(1)->FlipBits(
      "d/" + cluster_.key().ToString() + "/00000000000000000000.log",
      2 * size - 10, 1);
  Send(FetchOf(0));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).records->bytes.size(), size);
  Send(FetchOf(1));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).error_code,
            kafka::Error::kCorruptMessage);
}

TEST_F(ReplicatedFetchTest, IsAnsweredWithTheNewLeaderWhenLeadershipEnds) {
  kafka::FetchRequest request = FetchOf(0, /*wait_ms=*/10'000);
  request.topics[0].topic_id = cluster_.key().topic;
  Send(request, 16);
  cluster_.Elect(2, {1, 2, 3});
  listener_.RunFor(absl::Milliseconds(20));
  const auto response = Take<kafka::FetchResponse, kafka::FetchRequest>(16);
  EXPECT_EQ(OnlyPartitionOf(response).error_code,
            kafka::Error::kNotLeaderOrFollower);
  EXPECT_EQ(OnlyPartitionOf(response).current_leader.value().leader_id, 2);
  EXPECT_EQ(response.node_endpoints.value().at(0).host, "host2");
}

TEST_F(ReplicatedFetchTest, ReturnsNothingAboveTheHighWatermark) {
  cluster_.Isolate(2, true);
  Append(support::SimpleBatch(2));
  Send(FetchOf(0));
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).records->bytes, "");
  cluster_.Isolate(2, false);
  Send(FetchOf(0, /*wait_ms=*/10'000));
  listener_.RunFor(absl::Seconds(5));
  EXPECT_NE(OnlyPartitionOf(TakeFetch()).records->bytes, "");
}

TEST_F(ReplicatedFetchTest,
       AFollowerServesOnlyClientsWithARackAndNeverResetsThem) {
  Append(support::SimpleBatch(2));
  cluster_.Elect(2, {1, 2, 3});
  listener_.RunFor(absl::Seconds(1));
  kafka::FetchRequest request = FetchOf(0);
  Send(request);
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).error_code,
            kafka::Error::kNotLeaderOrFollower);
  request.rack_id = "a";
  Send(request);
  EXPECT_NE(OnlyPartitionOf(TakeFetch()).records->bytes, "");
  request.topics[0].partitions[0].fetch_offset = 3;
  Send(request);
  EXPECT_EQ(OnlyPartitionOf(TakeFetch()).error_code,
            kafka::Error::kNotLeaderOrFollower);
}

TEST_F(ReplicatedFetchTest, AFollowerThatIsNotInSyncRefersToTheLeader) {
  Append(support::SimpleBatch(2));
  cluster_.Isolate(2, true);
  cluster_.Elect(2, {2, 3});
  listener_.RunFor(absl::Milliseconds(20));
  kafka::FetchRequest request = FetchOf(0, /*wait_ms=*/10'000);
  request.rack_id = "a";
  Send(request);
  const kafka::FetchResponse response = TakeFetch();
  EXPECT_EQ(OnlyPartitionOf(response).error_code, kafka::Error::kNone);
  EXPECT_EQ(OnlyPartitionOf(response).preferred_read_replica, 2);
}

TEST_F(FetchSessionTest, ReturnsOnlyThePartitionThatHasChanged) {
  Send(Next(/*wait_ms=*/500));
  Append(support::SimpleBatch(1), "u", 42);
  const kafka::FetchResponse response = TakeFetch();
  ASSERT_EQ(response.responses.at(0).partitions.size(), 1);
  EXPECT_EQ(OnlyPartitionOf(response).partition_index, 42);
}

TEST_F(FetchSessionTest, RepeatsRecordsUntilTheClientMoves) {
  Append(support::SimpleBatch(1), "u", 7);
  for (int i = 0; i < 2; ++i) {
    Send(Next());
    EXPECT_EQ(TakePartitions(), std::set{7});
  }
  kafka::FetchRequest request = Next();
  request.topics = {
      {.topic = "u",
       .partitions = {
           {.partition = 7, .fetch_offset = 1, .partition_max_bytes = kMiB}}}};
  Send(request);
  EXPECT_TRUE(TakeFetch().responses.empty());
}

TEST_F(FetchSessionTest, ForgetsPartitions) {
  Append(support::SimpleBatch(1), "u", 7);
  Append(support::SimpleBatch(1), "u", 8);
  kafka::FetchRequest request = Next();
  request.forgotten_topics_data = {{.topic = "u", .partitions = {7, 9}}};
  Send(request);
  EXPECT_EQ(TakePartitions(), std::set{8});
  Append(support::SimpleBatch(1), "u", 9);
  Send(Next());
  EXPECT_EQ(TakePartitions(), std::set{8});
}

TEST_F(FetchSessionTest, GivesEachPartitionItsTurn) {
  for (const int32_t partition : {1, 2, 3})
    Append(support::SimpleBatch(1), "u", partition);
  std::set<int32_t> served;
  for (int i = 0; i < 3; ++i) {
    kafka::FetchRequest request = Next();
    request.max_bytes = 1;
    Send(request);
    served.merge(TakePartitions());
    EXPECT_EQ(served.size(), i + 1);
  }
}

TEST_F(FetchSessionTest, BelongsToItsConnection) {
  peer_ = &listener_.Connect();
  Send(Next());
  EXPECT_EQ(TakeFetch().error_code, kafka::Error::kFetchSessionIdNotFound);
}

TEST_F(FetchSessionTest, RefusesAnotherEpoch) {
  ++epoch_;
  Send(Next());
  EXPECT_EQ(TakeFetch().error_code, kafka::Error::kInvalidFetchSessionEpoch);
}

std::string BatchAt(int32_t sequence, int64_t producer = 1) {
  return support::SimpleBatch(
      1, 1000, {ProducerId(producer), ProducerEpoch(0), sequence});
}

TEST_F(ProduceTest, AnUnknownProducerBeginsAnywhere) {
  Send(ProduceOf(BatchAt(1)));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kNone);
  Send(ProduceOf(BatchAt(17, /*producer=*/2)));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kNone);
}

// The batch with sequence 0 has arrived before its topic.
class RefusedFirstBatchTest : public ListenerTest {
 protected:
  RefusedFirstBatchTest() {
    EXPECT_EQ(Offer(0), kafka::Error::kUnknownTopicOrPartition);
    cluster_.builder().Topic("u", {{1}});
    listener_.ApplyMetadata();
    Append(support::SimpleBatch(1), "u");
  }

  kafka::Error Offer(int32_t sequence, size_t bytes = 1) {
    Send(
        ProduceOf(support::BatchOf({{1000, "k", std::string(bytes, 'v'), {}}},
                                   record::Codec::kNone,
                                   {ProducerId(1), ProducerEpoch(0), sequence}),
                  "u"));
    listener_.RunFor(absl::Milliseconds(50));
    return TakeProduce().error_code;
  }
};

TEST_F(RefusedFirstBatchTest, IsNotOvertaken) {
  EXPECT_EQ(Offer(1), kafka::Error::kNotEnoughReplicas);
  listener_.RunFor(AwaitedBatches::kPatience);
  EXPECT_EQ(Offer(2), kafka::Error::kNotEnoughReplicas);
  for (const int32_t sequence : {0, 1, 2})
    EXPECT_EQ(Offer(sequence), kafka::Error::kNone);
}

TEST_F(RefusedFirstBatchTest, IsNotAwaitedIfAnotherLeaderHasStoredLaterOnes) {
  EXPECT_EQ(Offer(1), kafka::Error::kNotEnoughReplicas);
  EXPECT_EQ(Offer(9), kafka::Error::kNone);
}

TEST_F(RefusedFirstBatchTest, IsNotAwaitedAfterAPermanentError) {
  EXPECT_EQ(Offer(0, 2 * kMiB), kafka::Error::kMessageTooLarge);
  EXPECT_EQ(Offer(1), kafka::Error::kNone);
}

TEST_F(RefusedFirstBatchTest, IsAwaitedIfTheClientCanSplitIt) {
  const std::string value(600 * kKiB, 'v');
  Send(ProduceOf(
      support::BatchOf({{1000, "a", value, {}}, {1000, "b", value, {}}},
                       record::Codec::kNone,
                       {ProducerId(1), ProducerEpoch(0), 0}),
      "u"));
  listener_.RunFor(absl::Milliseconds(50));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kMessageTooLarge);
  EXPECT_EQ(Offer(2), kafka::Error::kNotEnoughReplicas);
  for (const int32_t sequence : {0, 1, 2})
    EXPECT_EQ(Offer(sequence), kafka::Error::kNone);
}

TEST_F(RefusedFirstBatchTest, IsNotAwaitedIfTheClientHasGivenItUp) {
  EXPECT_EQ(Offer(1), kafka::Error::kNotEnoughReplicas);
  EXPECT_EQ(Offer(1), kafka::Error::kNotEnoughReplicas);
  listener_.RunFor(AwaitedBatches::kPatience);
  EXPECT_EQ(Offer(1), kafka::Error::kNone);
}

TEST_F(ProduceTest, AnOvertakenBatchIsNeverReportedAsStored) {
  Append(support::SimpleBatch(1));
  Append(BatchAt(5));
  Send(ProduceOf(BatchAt(0)));
  EXPECT_EQ(TakeProduce().error_code, kafka::Error::kOutOfOrderSequenceNumber);
}

TEST_F(ProduceTest, RepairsTheLargestTimestamp) {
  const std::string batch = support::SimpleBatch(3, 5000);
  std::string sent = batch;
  record::BatchHeader header = support::HeaderOf(batch);
  header.max_timestamp_ms = -1;
  support::Reseal(header, &sent);
  Append(sent);
  EXPECT_EQ(cluster_.BytesOf(1),
            support::Stored(batch, Offset(0), LeaderEpoch(0)));
}

}  // namespace
}  // namespace barnabas::broker
