#include "broker/routing/leader_connections.h"

#include <gtest/gtest.h>

#include "absl/time/time.h"
#include "tests/support/fake_clock.h"

namespace barnabas::broker {
namespace {

TEST(LeaderConnectionsTest, PollsThatExpireTogetherDoubleTheTimeoutOnce) {
  const support::FakeClock clock;
  LeaderConnections leaders(&clock, BrokerTls());
  const absl::Duration first = leaders.PollTimeout();
  leaders.OnPollExpired(first);
  leaders.OnPollExpired(first);
  EXPECT_EQ(leaders.PollTimeout(), 2 * first);
  for (int i = 0; i < 9; ++i) leaders.OnPollExpired(leaders.PollTimeout());
  EXPECT_EQ(leaders.PollTimeout(), 4 * first);
}

TEST(LeaderConnectionsTest, QuickPollsDoNotShortenTheTimeOfASlowOne) {
  support::FakeClock clock;
  LeaderConnections leaders(&clock, BrokerTls());
  const absl::Duration first = leaders.PollTimeout();
  leaders.OnPollExpired(first);
  leaders.OnPollEnded(absl::Milliseconds(1));
  clock.Advance(absl::Minutes(9));
  leaders.OnPollEnded(absl::Milliseconds(1));
  EXPECT_EQ(leaders.PollTimeout(), 2 * first);
  clock.Advance(absl::Minutes(1));
  leaders.OnPollEnded(absl::Milliseconds(1));
  EXPECT_EQ(leaders.PollTimeout(), first);
}

}  // namespace
}  // namespace barnabas::broker
