#include <grpcpp/grpcpp.h>
#include <gtest/gtest.h>

namespace barnabas::rpc {
namespace {

TEST(GrpcVersionTest, IsTheVersionWhoseInternalsWereChecked) {
  EXPECT_TRUE(grpc::Version().starts_with("1.51."))
      << "gRPC is " << grpc::Version()
      << "; check the assumptions in docs/internals/libraries.md";
}

}  // namespace
}  // namespace barnabas::rpc
