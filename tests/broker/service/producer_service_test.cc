#include "broker/service/producer_service.h"

#include <grpcpp/client_context.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <memory>
#include <set>
#include <string>

#include "absl/time/time.h"
#include "broker/partition/data_loops.h"
#include "broker/service/consumer_service.h"
#include "storage/env/metrics.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/log/identity.h"
#include "storage/log/log_directory.h"
#include "tests/support/fault_files.h"

namespace barnabas::broker {
namespace {

std::unique_ptr<log::LogDirectory> EmptyDirectory(env::FileSystem* files,
                                                  env::Clock* clock) {
  EXPECT_TRUE(
      log::WriteIdentity(files, "d",
                         {log::kDirectoryFormatVersion, Uuid::FromRandom(1, 1),
                          NodeId(100), "broker", Uuid::FromRandom(2, 2)})
          .ok());
  return *log::LogDirectory::Open({.files = files,
                                   .clock = clock,
                                   .path = "d",
                                   .node_id = NodeId(100),
                                   .role = "broker",
                                   .cluster_id = std::nullopt});
}

// The services of a broker without metadata, in this process.
class ServiceCallsTest : public testing::Test {
 protected:
  ServiceCallsTest()
      : metrics_({"barnabas.v1.Producer", "barnabas.v1.Consumer"}, &registry_,
                 &clock_),
        loops_(&clock_, "reading", 1, nullptr),
        directory_(EmptyDirectory(&files_, &clock_)),
        table_(PartitionTable::Deps{.directory = directory_.get()}),
        intake_(&table_, &clock_),
        streams_(nullptr),
        producer_service_(&context_, nullptr),
        consumer_service_(&context_, /*relay=*/nullptr) {
    context_.clock = &clock_;
    context_.table = &table_;
    context_.intake = &intake_;
    context_.validator = &validator_;
    context_.reading = &loops_;
    context_.buffers = &buffers_;
    context_.streams = &streams_;
    context_.metrics = &metrics_;
    context_.held = &held_;
    context_.incarnation = "life";
    grpc::ServerBuilder builder;
    builder.RegisterService(&producer_service_);
    builder.RegisterService(&consumer_service_);
    server_ = builder.BuildAndStart();
    const auto channel = server_->InProcessChannel({});
    producer_ = v1::Producer::NewStub(channel);
    consumer_ = v1::Consumer::NewStub(channel);
  }
  ~ServiceCallsTest() override {
    server_->Shutdown();
    loops_.Stop();
  }

  size_t Timers() {
    return dynamic_cast<env::ThreadEventLoop*>(loops_.At(0))->timer_count();
  }

  // Opens and ends a stream and returns its session id.
  template <typename Request, typename Response, typename Stub>
  std::string OpenAndEnd(
      Stub* stub, std::unique_ptr<grpc::ClientReaderWriter<Request, Response>> (
                      Stub::*call)(grpc::ClientContext*)) {
    grpc::ClientContext context;
    const auto stream = (stub->*call)(&context);
    Request request;
    request.mutable_open()->set_heartbeat_ms(60'000);
    Response response;
    EXPECT_TRUE(stream->Write(request));
    EXPECT_TRUE(stream->Read(&response));
    EXPECT_TRUE(stream->WritesDone());
    EXPECT_TRUE(stream->Finish().ok());
    return response.ready().session_id();
  }

  env::SystemClock clock_;
  env::Registry registry_;
  ServiceMetrics metrics_;
  DataLoops loops_;
  support::FaultFiles files_;
  std::unique_ptr<log::LogDirectory> directory_;
  PartitionTable table_;
  ProduceIntake intake_;
  BatchValidator validator_{/*workers=*/nullptr, &clock_};
  BufferPool buffers_{0};
  OpenStreams streams_;
  rpc::PeerMemoryUsage held_;
  ServiceContext context_;
  ProducerService producer_service_;
  ConsumerService consumer_service_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<v1::Producer::Stub> producer_;
  std::unique_ptr<v1::Consumer::Stub> consumer_;
};

// Timers of several minutes would accumulate until the queue of the loop is
// full.
TEST_F(ServiceCallsTest, CompletedCallsAndStreamsLeaveNoTimer) {
  for (int i = 0; i < 10; ++i) {
    grpc::ClientContext context;
    v1::ProduceRequest request;
    request.add_batches()->mutable_topic()->set_name("t");
    request.set_timeout_ms(600'000);
    v1::ProduceResponse response;
    ASSERT_TRUE(producer_->Produce(&context, request, &response).ok());
  }
  EXPECT_EQ(Timers(), 0u);
  OpenAndEnd(producer_.get(), &v1::Producer::Stub::ProduceStream);
  OpenAndEnd(consumer_.get(), &v1::Consumer::Stub::FetchStream);
  ASSERT_TRUE(streams_.Wait(absl::Seconds(30)));
  EXPECT_EQ(Timers(), 0u);
}

TEST_F(ServiceCallsTest, NoTwoStreamsHaveTheSameSessionId) {
  std::set<std::string> ids;
  for (int i = 0; i < 20; ++i) {
    ids.insert(OpenAndEnd(producer_.get(), &v1::Producer::Stub::ProduceStream));
    ids.insert(OpenAndEnd(consumer_.get(), &v1::Consumer::Stub::FetchStream));
    ASSERT_TRUE(streams_.Wait(absl::Seconds(30)));
  }
  EXPECT_EQ(ids.size(), 40u);
}

}  // namespace
}  // namespace barnabas::broker
