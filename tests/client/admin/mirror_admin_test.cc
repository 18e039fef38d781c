#include "client/admin/mirror_admin.h"

#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/mirrors.grpc.pb.h"
#include "proto/types/limits.h"

namespace barnabas::client {
namespace {

// Returns the deadline of each call in seconds, as the end of the log.
struct DeadlineEcho final : v1::Mirrors::Service {
  grpc::Status MirrorAppend(grpc::ServerContext* context,
                            const v1::MirrorAppendRequest*,
                            v1::MirrorAppendResponse* response) override {
    response->add_partitions()->set_end(context->raw_deadline().tv_sec);
    return grpc::Status::OK;
  }
};

TEST(MirrorAdminTest, AnAppendGetsTimeForItsBytes) {
  DeadlineEcho echo;
  int port = 0;
  const auto server =
      grpc::ServerBuilder()
          .AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                            &port)
          .RegisterService(&echo)
          .BuildAndStart();
  ClientOptions options;
  options.bootstrap = {absl::StrCat("127.0.0.1:", port)};
  MirrorAdmin admin(options);
  v1::MirrorBatches entry;
  const int64_t without_bytes = admin.StartAppend({entry})().at(0).end();
  ASSERT_GT(without_bytes, 0);
  entry.set_batches(std::string(60 * kLinkBytesPerSecondMin, 'x'));
  EXPECT_GT(admin.StartAppend({entry})().at(0).end(), without_bytes + 50);
}

}  // namespace
}  // namespace barnabas::client
