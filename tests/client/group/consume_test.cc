#include <google/protobuf/text_format.h>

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
  void Send(const std::string& text) {
    v1::ConsumeRequest request;
    ASSERT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &request));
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

  // The fields that name a partition, in text format.
  std::string Named(int32_t partition) const {
    return absl::StrCat("topic: '", name_, "' partition: ", partition);
  }
  // Sends a `control` and returns its error.
  v1::ErrorCode Control(Stream& stream, int32_t partition,
                        const std::string& action) {
    stream.Send(absl::StrCat("control { partitions {", Named(partition), "} ",
                             action, "}"));
    return stream.Await(Response::kControlled).controlled().error().code();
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

TEST_F(ConsumeTest, AReleaseOvertakesAFullWindow) {
  for (const int partition : {0, 1}) {
    Produce(partition, 10);
    SetOffset(partition, 0);
  }
  open_.set_frames_max(2);
  Stream& first = Open();
  first.Done(first.Await(Response::kAssignment).sequence());
  const Response handled = first.Await(Response::kRecords);
  first.Await(Response::kRecords);
  first.Done(handled.sequence(), false, 3);
  Stream& second = Open();
  const Response revocation = first.Await(Response::kAssignment);
  const int32_t moved = revocation.assignment().revoked().at(0).partition();
  const int64_t next = moved == handled.records().partition() ? 3 : 0;
  first.Send(absl::StrCat("release { sequence: ", revocation.sequence(), "}"));
  second.Done(second.Await(Response::kAssignment).sequence());
  const Response taken = second.Await(Response::kRecords);
  EXPECT_EQ(taken.records().structured().records().at(0).offset(), next);
  first.Done(revocation.sequence(), true);
  EXPECT_FALSE(first.Await(Response::kCommitted).committed().has_error());
  EXPECT_EQ(CommittedOffset(moved), next);
  EXPECT_EQ(CommittedOffset(1 - moved), 10);
}

TEST_F(ConsumeTest, ALossOvertakesAFullWindow) {
  open_.set_frames_max(1);
  Stream& stream = Open();
  stream.Await(Response::kAssignment);
  RemoveOnlyMember();
  EXPECT_EQ(stream.Await(Response::kAssignment).assignment().lost_size(), 2);
}

TEST_F(ConsumeTest, FramesAreHeldWhileTheCoordinatorIsSilent) {
  SetOffset(0, 0);
  const int coordinator = Describe().coordinator_id();
  channel_ = channels_.Get(brokers_[coordinator == 101 ? 102 : 101].endpoint);
  open_.set_session_timeout_ms(2000);
  Stream& stream = Open();
  stream.Await(Response::kAssignment);
  const auto process = std::move(brokers_[coordinator].process);
  process->Signal(SIGSTOP);
  EXPECT_TRUE(stream.Await(Response::kHold).hold().held());
  process->Kill();
  EXPECT_FALSE(stream.Await(Response::kHold).hold().held());
}

TEST_F(ConsumeTest, AReconnectingConsumerReplacesItsFormerMember) {
  Produce(0, 1);
  open_.set_consumer_id("same");
  Stream& former = Open();
  former.Await(Response::kRecords);
  const int32_t epoch = Describe().group_epoch();
  channel_ = channels_.Get(brokers_[102].endpoint);
  EXPECT_EQ(Open().Await(Response::kRecords).records().next_offset(), 1);
  EXPECT_EQ(former.Finish(), ErrorCode::kMemberReplaced);
  EXPECT_EQ(Describe().group_epoch(), epoch);
}

TEST_F(ConsumeTest, OnlyChosenOffsetsAreCommittedManually) {
  Produce(0, 10);
  open_.set_manual_commit(true);
  Stream& stream = Open();
  stream.Done(stream.Await(Response::kRecords).sequence(), true);
  stream.Await(Response::kCommitted);
  EXPECT_EQ(CommittedOffset(0), 0);
  stream.Send(absl::StrCat("commit { number: 7 offsets {", Named(0),
                           " offset: 4 } offsets {", Named(9), "} }"));
  const Response answer = stream.Await(Response::kCommitted);
  EXPECT_EQ(answer.committed().commit_number(), 7);
  EXPECT_EQ(answer.committed().error().code(),
            v1::ERROR_CODE_STALE_MEMBER_EPOCH);
  EXPECT_EQ(stream.Close(), ErrorCode::kUnspecified);
  EXPECT_EQ(CommittedOffset(0), 4);
}

TEST_F(ConsumeTest, PauseAndSeekSkipTheRecordsThatAreNotDone) {
  Produce(0, 10);
  Stream& stream = Open();
  const uint64_t sequence = stream.Await(Response::kRecords).sequence();
  const auto next_offset = [&] {
    const Response frame = stream.Await(Response::kRecords);
    return frame.records().structured().records().at(0).offset();
  };
  stream.Done(sequence, false, 3);
  EXPECT_EQ(Control(stream, 0, "pause: true"), v1::ERROR_CODE_UNSPECIFIED);
  stream.Done(sequence, true);
  stream.Await(Response::kCommitted);
  stream.Await(Response::kHeartbeat);
  EXPECT_EQ(CommittedOffset(0), 3);
  Control(stream, 0, "resume: true");
  EXPECT_EQ(next_offset(), 3);
  EXPECT_EQ(Control(stream, 0, "seek: -1"), v1::ERROR_CODE_INVALID_REQUEST);
  EXPECT_EQ(next_offset(), 3);
  Control(stream, 0, "seek: 1");
  EXPECT_EQ(next_offset(), 1);
  EXPECT_EQ(Control(stream, 9, "seek: 1"), v1::ERROR_CODE_STALE_MEMBER_EPOCH);
  EXPECT_EQ(stream.Close(), ErrorCode::kUnspecified);
  EXPECT_EQ(CommittedOffset(0), 1);
}

TEST_F(ConsumeTest, ASeekThatFailsTheStreamIsNotCommitted) {
  Produce(0, 1);
  open_.set_fail_out_of_range(true);
  Stream& stream = Open();
  stream.Await(Response::kRecords);
  Control(stream, 0, "seek: 99");
  EXPECT_EQ(stream.Finish(), ErrorCode::kOffsetOutOfRange);
  EXPECT_EQ(CommittedOffset(0), 0);
}

TEST_F(ConsumeTest, AnEarlyPauseDoesNotPostponeTheStart) {
  Produce(0, 3);
  open_.mutable_begin()->set_end(true);
  Stream& stream = Open();
  stream.Await(Response::kAssignment);
  Control(stream, 0, "pause: true");
  ASSERT_TRUE(Eventually([&] { return CommittedOffset(0) == 3; }));
  Produce(0, 1);
  Control(stream, 0, "resume: true");
  EXPECT_EQ(stream.Await(Response::kRecords).records().next_offset(), 4);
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
