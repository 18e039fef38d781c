// The plain calls through one broker of three, with generated stubs only.
#include <gmock/gmock.h>
#include <sys/wait.h>

#include <csignal>
#include <future>

#include "barnabas/v1/consumer.grpc.pb.h"
#include "barnabas/v1/producer.grpc.pb.h"
#include "client/admin/cluster_admin.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/murmur2.h"
#include "client/rpc/status_bridge.h"
#include "tests/client/group/group_fixture.h"

namespace barnabas::client {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;

constexpr int kPartitions = 6;
constexpr int kCalled = 101;

// The values of each partition, in order.
using Values = std::map<int32_t, std::vector<std::string>>;

void AddValues(const v1::FetchedPartition& part, Values* values) {
  EXPECT_FALSE(part.has_error()) << part.error().ShortDebugString();
  for (const v1::Record& record : part.structured().records())
    (*values)[part.partition()].push_back(record.value());
}

int CountOf(const Values& values) {
  int count = 0;
  for (const auto& entry : values)
    count += static_cast<int>(entry.second.size());
  return count;
}

class AnyBrokerTest : public GroupFixture {
 protected:
  void SetUp() override {
    partitions_ = kPartitions;
    GroupFixture::SetUp();
    const auto channel = channels_.Get(brokers_[kCalled].endpoint);
    producer_ = v1::Producer::NewStub(channel);
    consumer_ = v1::Consumer::NewStub(channel);
    for (int32_t partition = 0; partition < kPartitions; ++partition)
      ASSERT_TRUE(Eventually([&] { return LeaderOf(partition) >= 0; }));
    while (remote_ < kPartitions && LeaderOf(remote_) == kCalled) ++remote_;
    ASSERT_LT(remote_, kPartitions);
  }

  // As the called broker knows it; -1 if it does not.
  int LeaderOf(int32_t partition) {
    v1::ListOffsetsRequest request;
    request.mutable_topic()->set_name(name_);
    request.add_partitions(partition);
    request.set_routing(v1::ROUTING_LEADER_ONLY);
    v1::ListOffsetsResponse response;
    if (!consumer_->ListOffsets(e2e::Context().get(), request, &response).ok())
      return -1;
    if (!response.partitions(0).has_error()) return kCalled;
    const v1::Error& error = response.partitions(0).error();
    return error.code() == v1::ERROR_CODE_NOT_LEADER
               ? error.leader().broker_id()
               : -1;
  }

  // Each record has its key as value. An empty text stands for no key.
  v1::ProduceRequest Batch(const std::vector<std::string>& keys,
                           std::optional<int32_t> partition = {}) const {
    v1::ProduceRequest request;
    v1::ProduceBatch* batch = request.add_batches();
    batch->mutable_topic()->set_name(name_);
    if (partition.has_value()) batch->set_partition(*partition);
    for (const std::string& key : keys) {
      v1::Record* record = batch->mutable_structured()->add_records();
      if (!key.empty()) record->set_key(key);
      record->set_value(key);
    }
    return request;
  }
  v1::ProduceRequest Idempotent(v1::ProduceRequest request, int32_t sequence) {
    if (!identity_.has_value()) {
      EXPECT_TRUE(
          producer_
              ->InitProducer(e2e::Context().get(), {}, &identity_.emplace())
              .ok());
    }
    v1::ProducerState* state = request.mutable_batches(0)->mutable_producer();
    state->set_producer_id(identity_->producer_id());
    state->set_base_sequence(sequence);
    return request;
  }
  v1::ProduceResult Send(const v1::ProduceRequest& request) {
    v1::ProduceResponse response;
    const grpc::Status status =
        producer_->Produce(e2e::Context().get(), request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return status.ok() ? response.results(0) : v1::ProduceResult();
  }
  // Stores the keys "0", "1" and so on, and returns where they belong.
  Values Fill(int count) {
    std::vector<std::string> keys;
    Values values;
    for (int i = 0; i < count; ++i) {
      keys.push_back(std::to_string(i));
      values[rpc::PartitionOfKey(keys.back(), kPartitions)].push_back(
          keys.back());
    }
    EXPECT_FALSE(Send(Batch(keys)).has_error());
    return values;
  }

  v1::PollResponse Poll(v1::PollRequest request) {
    request.mutable_topic()->set_name(name_);
    v1::PollResponse response;
    const grpc::Status status =
        consumer_->Poll(e2e::Context().get(), request, &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return response;
  }
  // Reads from the start to the present end, unless `request` says otherwise.
  Values Tail(v1::TailRequest request = {}) {
    request.mutable_topic()->set_name(name_);
    request.mutable_begin()->set_start(true);
    if (!request.has_until()) request.mutable_until()->set_end(true);
    const auto context = e2e::Context();
    const auto stream = consumer_->Tail(context.get(), request);
    Values values;
    for (v1::TailResponse response; stream->Read(&response);)
      AddValues(response.records(), &values);
    const grpc::Status status = stream->Finish();
    EXPECT_TRUE(status.ok()) << status.error_message();
    return values;
  }

  std::unique_ptr<e2e::NodeProcess> TakeLeaderOf(int32_t partition) {
    return std::move(brokers_.at(LeaderOf(partition)).process);
  }

  rpc::ChannelPool channels_{"test"};
  std::unique_ptr<v1::Producer::Stub> producer_;
  std::unique_ptr<v1::Consumer::Stub> consumer_;
  std::optional<v1::InitProducerResponse> identity_;
  // A partition that another broker leads.
  int32_t remote_ = 0;
};

TEST_F(AnyBrokerTest, ABatchIsSplitByKeyAndKeepsOneResult) {
  const std::vector<std::string> keys = {"", "a", "b", "c", "a", "d", "", "b"};
  const v1::ProduceResult result = Send(Batch(keys));
  ASSERT_FALSE(result.has_error()) << result.error().message();
  EXPECT_EQ(result.partition(), rpc::PartitionOfKey("a", kPartitions));
  Values reported;
  for (const v1::ProducePart& part : result.parts()) {
    const int32_t partition = part.result().partition();
    EXPECT_EQ(part.result().last_offset(), part.record_indexes_size() - 1);
    EXPECT_EQ(part.result().relayed(), LeaderOf(partition) != kCalled);
    for (const int32_t index : part.record_indexes()) {
      const std::string& key = keys[index];
      EXPECT_EQ(partition,
                rpc::PartitionOfKey(key.empty() ? "a" : key, kPartitions));
      reported[partition].push_back(key);
    }
  }
  EXPECT_EQ(CountOf(reported), 8);
  EXPECT_EQ(Tail(), reported);
}

TEST_F(AnyBrokerTest, AnInvalidRecordStoresNoPartOfItsBatch) {
  v1::ProduceRequest request = Batch({"a", "b", "c", "d"});
  request.mutable_batches(0)
      ->mutable_structured()
      ->mutable_records(2)
      ->set_timestamp_ms(-5);
  const v1::Error error = Send(request).error();
  EXPECT_EQ(error.code(), v1::ERROR_CODE_INVALID_TIMESTAMP);
  EXPECT_EQ(error.records().at(0).index(), 2);
  EXPECT_TRUE(Tail().empty());
}

TEST_F(AnyBrokerTest, MixedKeysAreRefusedWithAProducerIdAndInAStream) {
  const v1::ProduceRequest mixed = Batch({"a", "b", "c", "d"});
  EXPECT_THAT(Send(Idempotent(mixed, 0)).error().message(),
              HasSubstr("its keys belong to"));
  const auto context = e2e::Context();
  const auto stream = producer_->ProduceStream(context.get());
  v1::ProduceStreamRequest request;
  request.mutable_open();
  stream->Write(request);
  request.mutable_produce()->set_sequence(1);
  *request.mutable_produce()->mutable_batches() = mixed.batches();
  stream->Write(request);
  v1::ProduceStreamResponse response;
  while (stream->Read(&response) && response.has_ready()) continue;
  EXPECT_EQ(response.failure().error().code(), v1::ERROR_CODE_INVALID_REQUEST);
  context->TryCancel();
  EXPECT_TRUE(Tail().empty());
}

TEST_F(AnyBrokerTest, ARepeatedBatchWithoutKeysIsStoredOnce) {
  const v1::ProduceRequest request = Idempotent(Batch({"", ""}), 0);
  const v1::ProduceResult first = Send(request);
  EXPECT_TRUE(Send(request).duplicate());
  v1::DescribeProducerRequest describe;
  describe.mutable_topic()->set_name(name_);
  describe.set_producer_id(identity_->producer_id());
  for (int32_t partition = 0; partition < kPartitions; ++partition) {
    describe.set_partition(partition);
    v1::DescribeProducerResponse found;
    ASSERT_TRUE(
        producer_->DescribeProducer(e2e::Context().get(), describe, &found)
            .ok());
    EXPECT_EQ(found.known(), partition == first.partition());
  }
}

TEST_F(AnyBrokerTest, ClientsThatRouteThemselvesGetNotLeader) {
  v1::ProduceRequest request = Batch({"a"}, remote_);
  request.set_routing(v1::ROUTING_LEADER_ONLY);
  EXPECT_EQ(Send(request).error().leader().broker_id(), LeaderOf(remote_));
  request.clear_routing();
  request.mutable_batches(0)->set_leader_epoch(0);
  EXPECT_EQ(Send(request).error().code(), v1::ERROR_CODE_NOT_LEADER);

  Send(Batch({"a"}, remote_));
  v1::PollRequest poll;
  poll.add_partitions()->set_partition(remote_);
  poll.set_lane(v1::LANE_ENCODED);
  EXPECT_EQ(Poll(poll).partitions(0).error().code(), v1::ERROR_CODE_NOT_LEADER);
  poll.set_routing(v1::ROUTING_ANY_BROKER);
  request = Batch({}, remote_);
  request.mutable_batches(0)->set_encoded(Poll(poll).partitions(0).encoded());
  EXPECT_EQ(Send(request).error().code(), v1::ERROR_CODE_NOT_LEADER);
  request.set_routing(v1::ROUTING_ANY_BROKER);
  EXPECT_EQ(Send(request).base_offset(), 1);
}

TEST_F(AnyBrokerTest, BatchesOfOneRequestKeepTheirOrder) {
  v1::ProduceRequest request;
  std::vector<std::string> keys;
  for (int i = 0; i < 50; ++i) {
    keys.push_back(std::to_string(i));
    request.MergeFrom(Batch({keys.back()}, remote_));
  }
  Send(request);
  EXPECT_EQ(Tail()[remote_], keys);
}

TEST_F(AnyBrokerTest, PollsWithinTheirLimitsReturnEachRecordOnce) {
  const Values stored = Fill(300);
  for (const auto& [records_max, bytes_max] :
       {std::pair{2, 0}, {50, 0}, {0, 2048}}) {
    v1::PollRequest request;
    request.set_records_max(records_max);
    request.set_bytes_max(bytes_max);
    Values read;
    while (CountOf(read) < 300 && !HasFailure()) {
      const int before = CountOf(read);
      const v1::PollResponse response = Poll(request);
      request.clear_partitions();
      for (const v1::FetchedPartition& part : response.partitions()) {
        AddValues(part, &read);
        v1::PollPartition* next = request.add_partitions();
        next->set_partition(part.partition());
        next->mutable_begin()->set_offset(part.next_offset());
      }
      ASSERT_GT(CountOf(read), before);
      EXPECT_LE(CountOf(read) - before, records_max > 0 ? records_max : 300);
      EXPECT_LE(response.ByteSizeLong(), bytes_max > 0 ? bytes_max : kMiB);
    }
    EXPECT_EQ(read, stored);
  }
}

TEST_F(AnyBrokerTest, SmallPollsReachAllPartitions) {
  Fill(60);
  v1::PollRequest request;
  request.set_records_max(1);
  Values read;
  // The chance that a partition is never the first one is below 1e-20.
  for (int i = 0; i < 300 && read.size() < kPartitions; ++i) {
    const v1::PollResponse response = Poll(request);
    for (const auto& part : response.partitions()) AddValues(part, &read);
  }
  EXPECT_EQ(read.size(), kPartitions);
}

TEST_F(AnyBrokerTest, BatchesWithoutKeysTakeThePartitionsOfEachTopicInTurn) {
  ASSERT_TRUE(TryCreateTopic("other"));
  v1::ProduceRequest other = Batch({""});
  other.mutable_batches(0)->mutable_topic()->set_name("other");
  ASSERT_TRUE(Eventually([&] { return !Send(other).has_error(); }));
  for (int i = 0; i < kPartitions; ++i) {
    Send(Batch({""}));
    Send(other);
  }
  EXPECT_EQ(Tail().size(), kPartitions);
}

TEST_F(AnyBrokerTest, OnePartitionCanUseTheWholeLimitOfAPoll) {
  Send(Batch(std::vector<std::string>(100, "a"), remote_));
  v1::PollRequest request;
  request.set_records_max(60);
  EXPECT_EQ(Poll(request).partitions(remote_).next_offset(), 60);
}

TEST_F(AnyBrokerTest, AWaitingPollContinuesAtTheNextLeader) {
  v1::PollRequest request;
  request.set_wait_ms(50'000);
  request.add_partitions()->set_partition(remote_);
  auto polled = std::async(std::launch::async, [&] { return Poll(request); });
  TakeLeaderOf(remote_)->Kill();
  EXPECT_FALSE(Send(Idempotent(Batch({"a"}, remote_), 0)).has_error());
  Values read;
  AddValues(polled.get().partitions().at(0), &read);
  EXPECT_THAT(read[remote_], ElementsAre("a"));
}

TEST_F(AnyBrokerTest, LookupsAnswerForAllPartitions) {
  Values stored = Fill(60);
  v1::ListOffsetsRequest list;
  list.mutable_topic()->set_name(name_);
  list.set_include_followers(true);
  v1::ListOffsetsResponse offsets;
  ASSERT_TRUE(
      consumer_->ListOffsets(e2e::Context().get(), list, &offsets).ok());
  ASSERT_EQ(offsets.partitions_size(), kPartitions);
  v1::OffsetsForTimesRequest find;
  find.mutable_topic()->set_name(name_);
  find.add_partitions(kPartitions);
  for (const v1::PartitionOffsets& one : offsets.partitions()) {
    EXPECT_EQ(one.high_watermark(), stored[one.partition()].size());
    EXPECT_EQ(one.followers_size(), 2);
    find.add_partitions(one.partition());
  }
  v1::OffsetsForTimesResponse times;
  ASSERT_TRUE(
      consumer_->OffsetsForTimes(e2e::Context().get(), find, &times).ok());
  for (const v1::PartitionTimeOffset& one : times.partitions()) {
    EXPECT_EQ(one.has_offset(), one.partition() < kPartitions);
    EXPECT_EQ(one.error().code() == v1::ERROR_CODE_UNKNOWN_PARTITION,
              one.partition() == kPartitions);
  }
}

TEST_F(AnyBrokerTest, TailKeepsItsPositionsAndLimits) {
  Values expected = Fill(120);
  v1::TailRequest request;
  request.set_records_max(70);
  EXPECT_EQ(CountOf(Tail(request)), 70);
  request.Clear();
  request.mutable_until()->set_offset(5);
  for (auto& [partition, values] : expected) {
    v1::PollPartition* position = request.add_positions();
    position->set_partition(partition);
    position->mutable_begin()->set_offset(partition % 3);
    values = {values.begin() + partition % 3, values.begin() + 5};
  }
  EXPECT_EQ(Tail(request), expected);
}

TEST_F(AnyBrokerTest, ProduceAndTailContinueWhileLeadersFail) {
  v1::TailRequest request;
  request.mutable_topic()->set_name(name_);
  Send(Batch({"before the call"}, remote_));
  const auto context = e2e::Context();
  const auto stream = consumer_->Tail(context.get(), request);
  stream->WaitForInitialMetadata();
  Values sent;
  Values read;
  const auto round = [&] {
    for (int32_t partition = 0; partition < kPartitions; ++partition) {
      std::vector<std::string>& values = sent[partition];
      const auto sequence = static_cast<int32_t>(values.size());
      values.push_back(std::to_string(sequence));
      const v1::ProduceResult result =
          Send(Idempotent(Batch({values.back()}, partition), sequence));
      ASSERT_FALSE(result.has_error()) << result.error().message();
    }
    for (v1::TailResponse response;
         CountOf(read) < CountOf(sent) && stream->Read(&response);) {
      AddValues(response.records(), &read);
    }
    ASSERT_EQ(read, sent);
  };
  // A leader that hangs keeps its connections.
  Broker& broker = brokers_.at(LeaderOf(remote_));
  broker.process->Signal(SIGSTOP);
  round();
  broker.process->Kill();
  broker.process = std::make_unique<e2e::NodeProcess>(
      broker.command, cluster_->broker_output());
  ASSERT_TRUE(Eventually([this] { return AllInSync(); }));
  round();
  // The called broker gives up partitions that it has read itself.
  int32_t led = 0;
  while (led < kPartitions && LeaderOf(led) != kCalled) ++led;
  ASSERT_LT(led, kPartitions);
  v1::DrainBrokersRequest drain;
  drain.add_broker_ids(kCalled);
  ASSERT_OK(admin_->cluster().DrainBrokers(drain));
  EXPECT_TRUE(Eventually([&] { return LeaderOf(led) != kCalled; }));
  round();
  v1::UndrainBrokersRequest undrain;
  undrain.add_broker_ids(kCalled);
  ASSERT_OK(admin_->cluster().UndrainBrokers(undrain));
  context->TryCancel();
}

TEST_F(AnyBrokerTest, ANewTailDoesNotWaitForAPartitionWithoutALeader) {
  v1::CreateTopicsRequest create;
  v1::CreateTopic* topic = create.add_topics();
  topic->set_name("single");
  topic->set_partitions(3);
  topic->set_replication_factor(1);
  ASSERT_OK(admin_->CreateTopics(create));
  for (const int32_t partition : {0, 1, 2}) {
    v1::ProduceRequest batch = Batch({"a"}, partition);
    batch.mutable_batches(0)->mutable_topic()->set_name("single");
    ASSERT_TRUE(Eventually([&] { return !Send(batch).has_error(); }));
  }
  Broker& broker = brokers_.at(103);
  broker.process->Kill();
  v1::TailRequest request;
  request.mutable_topic()->set_name("single");
  request.mutable_begin()->set_start(true);
  request.mutable_until()->set_end(true);
  const auto context = e2e::Context();
  const auto stream = consumer_->Tail(context.get(), request);
  Values read;
  v1::TailResponse response;
  while (CountOf(read) < 2 && stream->Read(&response))
    AddValues(response.records(), &read);
  broker.process = std::make_unique<e2e::NodeProcess>(
      broker.command, cluster_->broker_output());
  while (stream->Read(&response)) AddValues(response.records(), &read);
  EXPECT_TRUE(stream->Finish().ok());
  EXPECT_EQ(CountOf(read), 3);
}

TEST_F(AnyBrokerTest, ABatchWithoutProducerIdIsNeverSentTwice) {
  Send(Batch({"connected"}, remote_));
  const auto leader = TakeLeaderOf(remote_);
  leader->Signal(SIGSTOP);
  // Its threads run for a moment after the signal.
  ASSERT_EQ(waitpid(leader->pid(), nullptr, WUNTRACED), leader->pid());
  const v1::ProduceResult result = Send(Batch({"unknown"}, remote_));
  EXPECT_EQ(result.error().code(), v1::ERROR_CODE_REQUEST_TIMED_OUT);
  leader->Kill();
  EXPECT_FALSE(Send(Batch({"after"}, remote_)).has_error());
  EXPECT_THAT(Tail()[remote_], ElementsAre("connected", "after"));
}

TEST_F(AnyBrokerTest, ErrorsHavePlainTrailers) {
  const auto trailer = [](const grpc::ClientContext& context,
                          const char* name) {
    const auto found = context.GetServerTrailingMetadata().find(name);
    return found == context.GetServerTrailingMetadata().end()
               ? std::string()
               : std::string(found->second.data(), found->second.size());
  };
  v1::PollRequest request;
  request.mutable_topic()->set_name("absent");
  v1::PollResponse response;
  const auto unary = e2e::Context();
  const grpc::Status status = consumer_->Poll(unary.get(), request, &response);
  EXPECT_EQ(trailer(*unary, "barnabas-error-code"), "UNKNOWN_TOPIC");
  EXPECT_EQ(trailer(*unary, "barnabas-error-hint"),
            HintOf(rpc::FromGrpc(status)));

  const auto streaming = e2e::Context();
  const auto stream = consumer_->Consume(streaming.get());
  stream->Write({});
  for (v1::ConsumeResponse frame; stream->Read(&frame);) continue;
  EXPECT_FALSE(stream->Finish().ok());
  EXPECT_EQ(trailer(*streaming, "barnabas-error-code"), "PROTOCOL_ERROR");
}

}  // namespace
}  // namespace barnabas::client
