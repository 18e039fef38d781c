#include "broker/remote/cut_server.h"

#include <gtest/gtest.h>

#include "tests/broker/replication/copying_cluster.h"
#include "tests/support/sim_event_loop.h"

namespace barnabas::broker {
namespace {

TEST(CutServerTest, ALeaderWithTooFewReplicasGivesNoCut) {
  CopyingCluster cluster(1, 3, {{"min.insync.replicas", "2"}},
                         image::kRemoteLevel);
  cluster.Produce(1, 1);
  cluster.RunFor(absl::Seconds(1));
  RemoteContext context(
      {.self = BrokerId(1),
       .loop = std::make_shared<support::SimEventLoop>(cluster.scheduler()),
       .table = &cluster.TableOf(1)});
  CutServer server(&context);
  const auto count_cuts = [&server] {
    internal::v1::CutCall call;
    call.set_step(internal::v1::CutCall::STEP_RECORDS);
    int count = -1;
    server.Serve(call, [&count](const absl::StatusOr<RemoteAnswer>& answer) {
      count = answer.value().partitions_size();
    });
    return count;
  };
  EXPECT_EQ(count_cuts(), 1);
  cluster.Kill(2);
  cluster.Kill(3);
  cluster.Produce(1, 2);
  cluster.RunFor(absl::Minutes(1));
  ASSERT_EQ(cluster.state().isr.size(), 1);
  EXPECT_EQ(count_cuts(), 0);
}

}  // namespace
}  // namespace barnabas::broker
