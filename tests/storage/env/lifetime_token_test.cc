#include "storage/env/lifetime_token.h"

#include <gtest/gtest.h>

#include <memory>

namespace barnabas::env {
namespace {

TEST(LifetimeTokenTest, AWatcherSeesTheDestruction) {
  auto token = std::make_unique<LifetimeToken>();
  const LifetimeToken::Watcher watcher = token->Watch();
  EXPECT_TRUE(watcher.alive());
  token.reset();
  EXPECT_FALSE(watcher.alive());
}

TEST(LifetimeTokenTest, ExpiresForEarlierAndLaterWatchers) {
  LifetimeToken token;
  const LifetimeToken::Watcher earlier = token.Watch();
  token.Expire();
  EXPECT_FALSE(earlier.alive());
  EXPECT_FALSE(token.Watch().alive());
}

}  // namespace
}  // namespace barnabas::env
