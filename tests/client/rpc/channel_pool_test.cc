#include "client/rpc/channel_pool.h"

#include <dlfcn.h>
#include <grpcpp/security/server_credentials.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>
#include <netdb.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "grpc/health/v1/health.grpc.pb.h"

namespace {

// The address of the host "moving.test".
std::atomic<const char*> moving_address = nullptr;

}  // namespace

// gRPC's native resolver calls this function instead of the C library's.
extern "C" int getaddrinfo(const char* host, const char* service,
                           const addrinfo* hints, addrinfo** found) {
  static const auto library_function =
      reinterpret_cast<int (*)(const char*, const char*, const addrinfo*,
                               addrinfo**)>(dlsym(RTLD_NEXT, "getaddrinfo"));
  const bool moving = host != nullptr && std::strcmp(host, "moving.test") == 0;
  return library_function(moving ? moving_address.load() : host, service, hints,
                          found);
}

namespace barnabas::rpc {
namespace {

gpr_timespec Seconds(int64_t seconds) {
  return gpr_time_from_seconds(seconds, GPR_TIMESPAN);
}

// A server on `*port`, or on a free one if that is 0.
std::unique_ptr<grpc::Server> Listen(const std::string& host, int* port) {
  // gRPC starts no server without a service.
  static grpc::health::v1::Health::Service service;
  grpc::ServerBuilder builder;
  builder.RegisterService(&service);
  builder.AddListeningPort(absl::StrCat(host, ":", *port),
                           grpc::InsecureServerCredentials(), port);
  return builder.BuildAndStart();
}

TEST(ChannelPoolTest, ANodeWithANewAddressIsReachedUnderItsOldName) {
  int port = 0;
  moving_address = "127.0.0.2";
  std::unique_ptr<grpc::Server> server = Listen("127.0.0.2", &port);
  ASSERT_NE(server, nullptr);
  ChannelPool pool("test");
  const std::shared_ptr<grpc::Channel> channel =
      pool.Get(absl::StrCat("moving.test:", port));
  ASSERT_TRUE(channel->WaitForConnected(Seconds(20)));

  server->Shutdown();
  server.reset();
  moving_address = "127.0.0.3";
  server = Listen("127.0.0.3", &port);
  ASSERT_NE(server, nullptr);
  ASSERT_TRUE(channel->WaitForStateChange(GRPC_CHANNEL_READY, Seconds(20)));
  // gRPC's default keeps the old address for 30 s.
  EXPECT_TRUE(channel->WaitForConnected(Seconds(20)));
}

TEST(ChannelPoolTest, AChannelThatFailedToConnectIsReplaced) {
  ChannelPool pool("test");
  const std::string endpoint = "127.0.0.1:1";
  const std::shared_ptr<grpc::Channel> failing = pool.Get(endpoint);
  grpc_connectivity_state state = failing->GetState(/*try_to_connect=*/true);
  while (state != GRPC_CHANNEL_TRANSIENT_FAILURE) {
    ASSERT_TRUE(failing->WaitForStateChange(state, Seconds(20)));
    state = failing->GetState(/*try_to_connect=*/true);
  }
  EXPECT_NE(pool.Get(endpoint), failing);
}

// It would try the former address first, where packets may be dropped.
TEST(ChannelPoolTest, AChannelIsKeptUntilItLosesItsConnection) {
  int port = 0;
  const std::unique_ptr<grpc::Server> server = Listen("127.0.0.1", &port);
  ChannelPool pool("test");
  const std::string endpoint = absl::StrCat("127.0.0.1:", port);
  const std::shared_ptr<grpc::Channel> channel = pool.Get(endpoint);
  EXPECT_EQ(pool.Get(endpoint), channel);
  ASSERT_TRUE(channel->WaitForConnected(Seconds(20)));
  EXPECT_EQ(pool.Get(endpoint), channel);
  server->Shutdown();
  ASSERT_TRUE(channel->WaitForStateChange(GRPC_CHANNEL_READY, Seconds(20)));
  EXPECT_NE(pool.Get(endpoint), channel);
}

}  // namespace
}  // namespace barnabas::rpc
