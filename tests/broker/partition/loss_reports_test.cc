#include "broker/partition/loss_reports.h"

#include <gtest/gtest.h>

#include <string>

namespace barnabas::broker {
namespace {

internal::v1::BrokerHeartbeat HeartbeatWith(LossReports& reports, bool stores,
                                            int hours = 0) {
  internal::v1::BrokerHeartbeat heartbeat;
  reports.Fill(stores, absl::Hours(hours), heartbeat);
  return heartbeat;
}

TEST(LossReportsTest, RepeatsALossUntilItIsStored) {
  LossReports reports;
  reports.Add({.message = "first"});
  internal::v1::BrokerHeartbeatReply reply;
  reply.set_last_stored_loss(HeartbeatWith(reports, true).last_loss());
  reports.Add({.message = "second"});
  EXPECT_EQ(HeartbeatWith(reports, true, 100).losses_size(), 2);
  reports.OnReply(reply);
  ASSERT_EQ(HeartbeatWith(reports, true).losses_size(), 1);
  EXPECT_EQ(HeartbeatWith(reports, true).losses(0).message(), "second");
}

TEST(LossReportsTest, WarnsForADayIfTheControllersStoreNone) {
  LossReports reports;
  reports.Add({.message = "first"});
  EXPECT_EQ(HeartbeatWith(reports, false).losses_size(), 0);
  reports.OnReply({});
  EXPECT_EQ(HeartbeatWith(reports, false, 24).faults().findings_size(), 1);
  EXPECT_EQ(HeartbeatWith(reports, false, 25).faults().findings_size(), 0);
}

TEST(LossReportsTest, IsBounded) {
  LossReports reports;
  for (size_t i = 0; i < LossReports::kPendingMax + 5; ++i)
    reports.Add({.message = std::to_string(i)});
  EXPECT_EQ(HeartbeatWith(reports, true).losses_size(),
            LossReports::kPendingMax + 1);
}

}  // namespace
}  // namespace barnabas::broker
