#include "client/admin/group_admin.h"

#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/groups.grpc.pb.h"
#include "client/admin/call_token.h"
#include "client/admin/node_caller.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::client {
namespace {

// A broker that returns the given failures in order, and then succeeds.
class FailingBroker final : public v1::Groups::Service {
 public:
  explicit FailingBroker(std::vector<grpc::Status> failures)
      : failures_(std::move(failures)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }

  grpc::Status ResetOffsets(grpc::ServerContext* context,
                            const v1::ResetOffsetsRequest*,
                            v1::ResetOffsetsResponse*) override {
    for (const auto& [name, value] : context->client_metadata()) {
      if (name == "authorization" && value == "Bearer single") ++with_token;
    }
    const size_t call = calls++;
    return call < failures_.size() ? failures_[call] : grpc::Status::OK;
  }

  // Returns a partial list if the coordinator needs more time than the call
  // has. Like a real broker, it waits for most of a short deadline.
  grpc::Status ListGroups(grpc::ServerContext* context,
                          const v1::ListGroupsRequest*,
                          v1::ListGroupsResponse* response) override {
    const absl::Duration left = absl::FromChrono(
        context->deadline() - std::chrono::system_clock::now());
    if (fails_with_more_time && left > 2 * NodeCaller::kSilenceMax)
      return {grpc::StatusCode::UNAVAILABLE, "connection reset"};
    if (coordinator_answers && left > absl::Seconds(8)) {
      response->add_groups()->set_group("slow");
      return grpc::Status::OK;
    }
    if (left <= 2 * NodeCaller::kSilenceMax) NodeCaller::Pause(left * 0.8);
    *response->add_errors() =
        ToProto(MakeError(ErrorCode::kCoordinatorNotAvailable, "too slow"));
    return grpc::Status::OK;
  }

  absl::StatusOr<v1::ListGroupsResponse> List() const {
    ClientOptions options;
    options.bootstrap = {endpoint(), other_endpoint};
    options.request_timeout = absl::Minutes(1);
    return GroupAdmin::Create(options).value()->ListGroups({});
  }

  std::string endpoint() const { return absl::StrCat("127.0.0.1:", port_); }

  // Sends a reset to the log start, followed by a shift if `shift` is set.
  absl::Status Reset(bool shift, bool dry_run = false) const {
    ClientOptions options;
    options.bootstrap = {endpoint(), other_endpoint};
    v1::ResetOffsetsRequest request;
    request.set_dry_run(dry_run);
    request.add_resets()->mutable_position()->set_start(true);
    if (shift) request.add_resets()->set_shift(5);
    return GroupAdmin::Create(options).value()->ResetOffsets(request).status();
  }

  std::atomic<size_t> calls = 0;
  std::atomic<size_t> with_token = 0;
  // A second bootstrap address, if not empty.
  std::string other_endpoint;
  std::atomic<bool> coordinator_answers = true;
  std::atomic<bool> fails_with_more_time = false;

 private:
  const std::vector<grpc::Status> failures_;
  int port_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

grpc::Status Failure(ErrorCode code) {
  return rpc::ToGrpc(MakeError(code, "scripted"));
}

std::vector<grpc::Status> UnknownOutcomes() {
  return {{grpc::StatusCode::UNAVAILABLE, "connection reset"},
          Failure(ErrorCode::kCoordinatorNotAvailable)};
}

TEST(GroupAdminTest, AShiftIsNotRepeatedAfterAnUnknownOutcome) {
  for (const grpc::Status& failure : UnknownOutcomes()) {
    FailingBroker broker({failure});
    EXPECT_EQ(CodeOf(broker.Reset(/*shift=*/true)),
              ErrorCode::kRequestTimedOut);
    EXPECT_EQ(broker.calls, 1);
  }
}

TEST(GroupAdminTest, AShiftIsRepeatedAfterARefusal) {
  FailingBroker broker({Failure(ErrorCode::kNotCoordinator)});
  EXPECT_EQ(broker.Reset(/*shift=*/true), absl::OkStatus());
}

TEST(GroupAdminTest, PositionsAndDryRunsAreRepeatedAfterAnUnknownOutcome) {
  EXPECT_EQ(FailingBroker(UnknownOutcomes()).Reset(/*shift=*/false),
            absl::OkStatus());
  EXPECT_EQ(
      FailingBroker(UnknownOutcomes()).Reset(/*shift=*/true, /*dry_run=*/true),
      absl::OkStatus());
}

TEST(GroupAdminTest, ARefusalDoesNotHideAnEarlierUnknownOutcome) {
  const grpc::Status refusal = Failure(ErrorCode::kGroupNotEmpty);
  FailingBroker broker(
      {refusal, Failure(ErrorCode::kCoordinatorNotAvailable), refusal});
  EXPECT_EQ(CodeOf(broker.Reset(/*shift=*/false)), ErrorCode::kGroupNotEmpty);
  EXPECT_EQ(CodeOf(broker.Reset(/*shift=*/false)), ErrorCode::kRequestTimedOut);
}

TEST(GroupAdminTest, ADeadBrokerDoesNotEndTheWaitForACoordinator) {
  // A port that is bound without listening refuses connections.
  const int dead = socket(AF_INET, SOCK_STREAM, 0);
  sockaddr_in address{AF_INET, 0, {htonl(INADDR_LOOPBACK)}, {}};
  socklen_t size = sizeof(address);
  ASSERT_EQ(bind(dead, reinterpret_cast<sockaddr*>(&address), size), 0);
  ASSERT_EQ(getsockname(dead, reinterpret_cast<sockaddr*>(&address), &size), 0);
  FailingBroker broker(
      std::vector(2, Failure(ErrorCode::kCoordinatorNotAvailable)));
  broker.other_endpoint = absl::StrCat("127.0.0.1:", ntohs(address.sin_port));
  EXPECT_EQ(broker.Reset(/*shift=*/false), absl::OkStatus());
  close(dead);
}

TEST(GroupAdminTest, AListWaitsForASlowCoordinatorAlsoWithTwoAddresses) {
  FailingBroker broker({});
  FailingBroker other({});
  broker.other_endpoint = other.endpoint();
  const auto list = broker.List();
  ASSERT_EQ(list.status(), absl::OkStatus());
  EXPECT_EQ(list->errors_size(), 0);
  EXPECT_EQ(list->groups_size(), 1);

  broker.coordinator_answers = other.coordinator_answers = false;
  const auto partial = broker.List();
  ASSERT_EQ(partial.status(), absl::OkStatus());
  EXPECT_EQ(partial->errors_size(), 1);
}

TEST(GroupAdminTest, APartialListIsKeptIfTheLongerAttemptFails) {
  FailingBroker broker({});
  FailingBroker other({});
  broker.other_endpoint = other.endpoint();
  broker.fails_with_more_time = other.fails_with_more_time = true;
  const auto list = broker.List();
  ASSERT_EQ(list.status(), absl::OkStatus());
  EXPECT_EQ(list->errors_size(), 1);
}

TEST(GroupAdminTest, AQuotaAndAnExpiredTokenAreRetriedButNoRefusal) {
  FailingBroker broker({Failure(ErrorCode::kCredentialsExpired),
                        Failure(ErrorCode::kQuotaExceeded),
                        Failure(ErrorCode::kUnauthenticated)});
  EXPECT_EQ(CodeOf(broker.Reset(/*shift=*/true)), ErrorCode::kUnauthenticated);
}

TEST(GroupAdminTest, ACallTokenIsSentOnlyInItsScope) {
  FailingBroker broker({});
  {
    const CallToken token("single");
    EXPECT_EQ(broker.Reset(/*shift=*/true), absl::OkStatus());
  }
  EXPECT_EQ(broker.Reset(/*shift=*/true), absl::OkStatus());
  EXPECT_EQ(broker.with_token, 1);
}

}  // namespace
}  // namespace barnabas::client
