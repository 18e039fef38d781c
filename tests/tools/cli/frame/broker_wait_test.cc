#include "tools/cli/frame/broker_wait.h"

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <atomic>
#include <memory>
#include <string>

#include "barnabas/v1/discovery.grpc.pb.h"

namespace barnabas::cli {
namespace {

// Its metadata version rises by one with each call.
class CatchingUpBroker final : public v1::Discovery::Service {
 public:
  explicit CatchingUpBroker(v1::DescribeClusterResponse* cluster)
      : cluster_(cluster) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port_);
    server_ = builder.RegisterService(this).BuildAndStart();
    v1::BrokerInfo& broker = *cluster->add_brokers();
    broker.set_id(port_);
    broker.set_state(v1::BROKER_STATE_RUNNING);
    v1::Endpoint& endpoint = *broker.add_endpoints();
    endpoint.set_host("127.0.0.1");
    endpoint.set_port(port_);
  }

  grpc::Status DescribeCluster(grpc::ServerContext* /*context*/,
                               const v1::DescribeClusterRequest* /*request*/,
                               v1::DescribeClusterResponse* response) override {
    *response = *cluster_;
    response->set_metadata_version(++version);
    return {code, ""};
  }
  std::string Address() const { return "127.0.0.1:" + std::to_string(port_); }

  std::atomic<int64_t> version = 0;
  std::atomic<grpc::StatusCode> code = grpc::StatusCode::OK;

 private:
  const v1::DescribeClusterResponse* const cluster_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

class BrokerWaitTest : public testing::Test {
 protected:
  absl::Status Await(int64_t version,
                     absl::Duration timeout = absl::Minutes(1)) {
    client::ClientOptions options;
    options.bootstrap = {called_.Address()};
    return AwaitMetadataVersion(options, version, {timeout, timeout});
  }

  v1::DescribeClusterResponse cluster_;
  CatchingUpBroker called_{&cluster_};
  CatchingUpBroker other_{&cluster_};
};

TEST_F(BrokerWaitTest, AsksUntilEachBrokerHasTheVersion) {
  EXPECT_TRUE(Await(4).ok());
  EXPECT_EQ(other_.version, 4);
}

TEST_F(BrokerWaitTest, WithoutAVersionItWaitsForTheHighestOne) {
  other_.version = 4;
  EXPECT_TRUE(Await(0).ok());
  EXPECT_EQ(called_.version, 5);
}

TEST_F(BrokerWaitTest, DoesNotAskAFencedBroker) {
  cluster_.mutable_brokers(1)->set_state(v1::BROKER_STATE_FENCED);
  EXPECT_TRUE(Await(4).ok());
  EXPECT_EQ(other_.version, 0);
}

TEST_F(BrokerWaitTest, AsksAFailingBrokerOnceAndWaitsForTheOthers) {
  other_.code = grpc::StatusCode::UNAVAILABLE;
  EXPECT_FALSE(Await(4).ok());
  EXPECT_EQ(other_.version, 1);
  EXPECT_EQ(called_.version, 4);
}

TEST_F(BrokerWaitTest, EndsIfBrokersStayBehind) {
  EXPECT_FALSE(Await(1'000'000, absl::Milliseconds(50)).ok());
}

}  // namespace
}  // namespace barnabas::cli
