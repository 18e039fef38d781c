#include <csignal>
#include <list>

#include "barnabas/v1/consumer.grpc.pb.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/limits.h"
#include "tests/client/group/group_fixture.h"

namespace barnabas::client {
namespace {

using Response = v1::ConsumeResponse;

// A client that uses only the generated stub.
class Stream {
 public:
  explicit Stream(const std::shared_ptr<grpc::Channel>& channel)
      : stream_(v1::Consumer::Stub(channel).Consume(context_.get())) {}
  ~Stream() { context_->TryCancel(); }

  void Write(const v1::ConsumeRequest& request) { stream_->Write(request); }
  void Done(uint64_t sequence, bool confirm = false,
            std::optional<int64_t> next_offset = {}) {
    v1::ConsumeRequest request;
    request.mutable_done()->set_sequence(sequence);
    request.mutable_done()->set_confirm(confirm);
    if (next_offset) request.mutable_done()->set_next_offset(*next_offset);
    Write(request);
  }
  // Skips other frames without answering them. Records must not be among them.
  Response Await(Response::FrameCase wanted) {
    Response response;
    while (stream_->Read(&response)) {
      if (response.frame_case() == wanted) return response;
      EXPECT_FALSE(response.has_records());
    }
    ADD_FAILURE() << "the stream ended after " << response.ShortDebugString();
    return {};
  }
  // Reads to the end and returns the status.
  ErrorCode Finish() {
    for (Response response; stream_->Read(&response);) continue;
    return CodeOf(rpc::FromGrpc(stream_->Finish()));
  }
  ErrorCode Close() {
    stream_->WritesDone();
    return Finish();
  }
  void AwaitHeaders() { stream_->WaitForInitialMetadata(); }

 private:
  const std::unique_ptr<grpc::ClientContext> context_ = e2e::Context();
  const std::unique_ptr<grpc::ClientReaderWriter<v1::ConsumeRequest, Response>>
      stream_;
};

class ConsumeTest : public GroupFixture {
 protected:
  void SetUp() override {
    GroupFixture::SetUp();
    channel_ = channels_.Get(brokers_[101].endpoint);
    open_.set_group(name_);
    open_.add_topics(name_);
    open_.set_frames_max(64);
    open_.set_session_timeout_ms(10 * kMinuteMs);
  }

  Stream& Open() {
    v1::ConsumeRequest request;
    *request.mutable_open() = open_;
    streams_.emplace_back(channel_).Write(request);
    return streams_.back();
  }

  rpc::ChannelPool channels_{"test"};
  std::shared_ptr<grpc::Channel> channel_;
  v1::ConsumeOpen open_;
  std::list<Stream> streams_;
};

TEST_F(ConsumeTest, DoneCommitsAndOpensTheWindow) {
  Produce(0, 10);
  for (const int partition : {0, 1}) SetOffset(partition, 0);
  open_.set_records_max(4);
  open_.set_frames_max(1);
  Stream& stream = Open();
  EXPECT_EQ(stream.Await(Response::kReady).ready().broker_id(), 101);
  stream.Done(stream.Await(Response::kAssignment).sequence());
  const Response first = stream.Await(Response::kRecords);
  EXPECT_EQ(first.records().structured().records_size(), 4);
  stream.Done(first.sequence(), true, 3);
  EXPECT_FALSE(stream.Await(Response::kCommitted).committed().has_error());
  EXPECT_EQ(CommittedOffset(0), 3);
  stream.Await(Response::kHeartbeat);
  stream.Done(first.sequence());
  stream.Done(stream.Await(Response::kRecords).sequence());
  EXPECT_EQ(stream.Close(), ErrorCode::kUnspecified);
  EXPECT_EQ(CommittedOffset(0), 8);
  EXPECT_TRUE(Describe().members().empty());
}

TEST_F(ConsumeTest, FramesFitDefaultClientsAndKeepHeaderNames) {
  // Each byte of this name takes four in a frame.
  const std::string name(300 * kKiB, '\xff');
  ProducerOptions options{.client = client_,
                          .compression = record::Codec::kZstd};
  const auto producer = Producer::Create(options).value();
  for (int i = 0; i < 5; ++i) {
    ASSERT_OK(producer->Send(
        {.topic = name_, .partition = 0, .headers = {{.name = name}}}));
  }
  ASSERT_OK(producer->Close(kPatience));
  open_.set_bytes_max(100 * kMiB);
  Stream& stream = Open();
  for (int64_t next = 0; next < 5 && !HasFailure();) {
    const Response frame = stream.Await(Response::kRecords);
    EXPECT_LT(frame.ByteSizeLong(), 4 * kMiB);
    for (const v1::Record& record : frame.records().structured().records()) {
      EXPECT_EQ(record.offset(), next++);
      EXPECT_TRUE(record.headers(0).raw_name() == name);
    }
    EXPECT_EQ(frame.records().next_offset(), next);
  }
}

TEST_F(ConsumeTest, RevocationWaitsForOutstandingFrames) {
  for (const int partition : {0, 1}) Produce(partition, 1);
  Stream& first = Open();
  first.Await(Response::kRecords);
  first.Await(Response::kRecords);
  Stream& second = Open();
  const Response revocation = first.Await(Response::kAssignment);
  ASSERT_EQ(revocation.assignment().revoked_size(), 1);
  Produce(revocation.assignment().revoked(0).partition(), 1);
  EXPECT_EQ(Describe().state(), v1::GROUP_STATE_RECONCILING);
  first.Done(revocation.sequence());
  const Response frame = second.Await(Response::kRecords);
  EXPECT_EQ(frame.records().structured().records().at(0).offset(), 1);
}

TEST_F(ConsumeTest, VanishedClientFreesItsPartitions) {
  Produce(0, 1);
  Open().Await(Response::kRecords);
  streams_.clear();
  EXPECT_EQ(Open().Await(Response::kRecords).records().next_offset(), 1);
}

TEST_F(ConsumeTest, MissingDoneEndsTheStream) {
  open_.set_done_timeout_ms(100);
  open_.set_instance_id("static");
  EXPECT_EQ(Open().Finish(), ErrorCode::kSessionExpired);
  EXPECT_TRUE(Describe().members().empty());
}

TEST_F(ConsumeTest, FramesOfLostPartitionsAreDeliveredAgain) {
  Produce(0, 1);
  Stream& stream = Open();
  const Response old = stream.Await(Response::kRecords);
  RemoveOnlyMember();
  EXPECT_EQ(stream.Await(Response::kAssignment).assignment().lost_size(), 2);
  stream.Await(Response::kRecords);
  stream.Done(old.sequence(), true);
  EXPECT_TRUE(stream.Await(Response::kCommitted).committed().has_error());
  EXPECT_EQ(CommittedOffset(0), 0);
}

TEST_F(ConsumeTest, OffsetOutOfRangeFailsOrIsReported) {
  Produce(0, 2);
  SetOffset(0, 99);
  SetOffset(1, 0);
  open_.set_fail_out_of_range(true);
  EXPECT_EQ(Open().Finish(), ErrorCode::kOffsetOutOfRange);
  open_.set_fail_out_of_range(false);
  const Response reset = Open().Await(Response::kOffsetReset);
  EXPECT_EQ(reset.offset_reset().old_offset(), 99);
  EXPECT_EQ(reset.offset_reset().new_offset(), 2);
}

TEST_F(ConsumeTest, BadOpenIsRefused) {
  const v1::ConsumeOpen good = open_;
  const auto refusal = [&] {
    const ErrorCode code = Open().Finish();
    open_ = good;
    return code;
  };
  open_.clear_group();
  EXPECT_EQ(refusal(), ErrorCode::kInvalidRequest);
  open_.clear_topics();
  EXPECT_EQ(refusal(), ErrorCode::kInvalidRequest);
  open_.set_frames_max(-1);
  EXPECT_EQ(refusal(), ErrorCode::kInvalidRequest);
  open_.set_session_timeout_ms(5);
  EXPECT_EQ(refusal(), ErrorCode::kInvalidRequest);
  open_.set_pattern("(");
  EXPECT_EQ(refusal(), ErrorCode::kInvalidPattern);
  open_.set_assignor("random");
  EXPECT_EQ(refusal(), ErrorCode::kUnsupportedAssignor);
}

TEST_F(ConsumeTest, BadFramesAreRefused) {
  Stream unopened(channel_);
  unopened.Done(1);
  EXPECT_EQ(unopened.Finish(), ErrorCode::kProtocolError);
  Stream& stream = Open();
  stream.Write({});
  stream.Await(Response::kUnsupported);
  stream.Done(99);
  EXPECT_EQ(stream.Finish(), ErrorCode::kProtocolError);
}

TEST_F(ConsumeTest, ConsumersShareLoopsAndConnections) {
  Produce(0, 1);
  // More than fit on one connection of the relay.
  for (int i = 0; i < 70; ++i) {
    open_.set_group(absl::StrCat(name_, i));
    Open();
  }
  for (Stream& stream : streams_) {
    stream.Done(stream.Await(Response::kRecords).sequence());
  }
  for (Stream& stream : streams_) {
    EXPECT_EQ(stream.Close(), ErrorCode::kUnspecified);
  }
}

TEST_F(ConsumeTest, StreamsOfABrokerAreLimited) {
  channel_ = channels_.Get(brokers_[102].endpoint);
  for (int i = 0; i < kRelayedConsumersMax; ++i)
    streams_.emplace_back(channel_);
  for (Stream& stream : streams_) stream.AwaitHeaders();
  EXPECT_EQ(Open().Finish(), ErrorCode::kOverloaded);
  EXPECT_EQ(streams_.front().Close(), ErrorCode::kUnspecified);
  EXPECT_TRUE(
      Eventually([&] { return Open().Close() == ErrorCode::kUnspecified; }));
}

TEST_F(ConsumeTest, StoppingCoordinatorCommitsAndLeaves) {
  Produce(0, 1);
  SetOffset(0, 0);
  Broker& broker = brokers_.at(Describe().coordinator_id());
  channel_ = channels_.Get(broker.endpoint);
  Stream& stream = Open();
  stream.Done(stream.Await(Response::kRecords).sequence());
  const auto process = std::move(broker.process);
  process->Signal(SIGTERM);
  EXPECT_EQ(stream.Finish(), ErrorCode::kShuttingDown);
  EXPECT_EQ(process->WaitForExit(kPatience), 0);
  EXPECT_EQ(CommittedOffset(0), 1);
  EXPECT_TRUE(Describe().members().empty());
}

}  // namespace
}  // namespace barnabas::client
