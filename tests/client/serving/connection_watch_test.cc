// Tests of ConnectionWatch with simulated connections.
#include "client/serving/connection_watch.h"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace barnabas::rpc {
namespace {

class ConnectionWatchTest : public ::testing::Test {
 protected:
  ConnectionWatchTest() : watch_(Deps()) {}

  ConnectionWatch::Deps Deps() {
    ConnectionWatch::Deps deps;
    deps.name = "test";
    deps.memory_bytes_max = kMemoryMax;
    deps.counts =
        [this](const std::string& peer) -> std::optional<StreamCounts> {
      ++looks_;
      if (unknown_) return std::nullopt;
      return counts_[peer];
    };
    deps.forget = [this](const std::string& peer) {
      forgotten_.push_back(peer);
    };
    deps.shut = [this](uint64_t id) { shut_.push_back(id); };
    deps.memory = [this] { return memory_; };
    deps.trim = [this] { ++trims_; };
    return deps;
  }

  // Runs a round in which the connections have received these bytes in total.
  // The peer of a connection is its number.
  bool Round(std::map<uint64_t, int64_t> bytes,
             std::vector<uint64_t> ended = {}) {
    now_ += absl::Milliseconds(50);
    env::TrafficRound round;
    round.now = now_;
    for (const auto& [id, received] : bytes) {
      round.active.push_back({id, std::to_string(id), received});
    }
    round.ended = std::move(ended);
    return watch_.OnRound(round);
  }

  static constexpr int64_t kMemoryMax = 1000 * kMiB;
  absl::Duration now_ = absl::Seconds(1000);
  std::map<std::string, StreamCounts> counts_;
  std::vector<std::string> forgotten_;
  std::vector<uint64_t> shut_;
  int64_t memory_ = 0;
  int looks_ = 0;
  bool unknown_ = false;
  int trims_ = 0;
  ConnectionWatch watch_;
};

TEST_F(ConnectionWatchTest, IgnoresConnectionsWithLittleData) {
  EXPECT_FALSE(Round({{1, 1000}, {2, 2000}}));
  EXPECT_EQ(looks_, 0);
}

TEST_F(ConnectionWatchTest, ClosesAnAbusiveConnectionOnceAndThenTrimsMemory) {
  counts_["2"].started = 1;
  EXPECT_TRUE(Round({{1, kMiB}, {2, kMiB}}));
  EXPECT_EQ(shut_, std::vector<uint64_t>{1});
  EXPECT_EQ(watch_.offenders(), 1);
  // The last bytes of the connection are still reported.
  EXPECT_TRUE(Round({{1, 2 * kMiB}}));
  EXPECT_EQ(watch_.offenders(), 1);
  int rounds = 0;
  while (Round({}, {1})) ASSERT_LT(++rounds, 100);
  EXPECT_EQ(forgotten_, std::vector<std::string>{"1"});
  EXPECT_EQ(trims_, 1);
  EXPECT_GE(rounds, 5) << "gRPC needs its time to free";
}

TEST_F(ConnectionWatchTest, TrimsAgainIfAnAbusiveConnectionIsFreedLate) {
  memory_ = 500 * kMiB;
  Round({{1, kMiB}});
  ASSERT_EQ(shut_, std::vector<uint64_t>{1});
  Round({}, {1});
  int rounds = 0;
  while (Round({})) ASSERT_LT(++rounds, 1000);
  EXPECT_EQ(trims_, 3);
}

TEST_F(ConnectionWatchTest, KeepsConnectionsThatCannotBeInspected) {
  unknown_ = true;
  memory_ = kMemoryMax + 1;
  for (int i = 1; i < 100; ++i) Round({{1, i * 100 * kMiB}});
  EXPECT_TRUE(shut_.empty());
}

TEST_F(ConnectionWatchTest, InspectsTheConnectionWithMostBytesFirst) {
  std::map<uint64_t, int64_t> many;
  for (uint64_t id = 1; id <= 200; ++id) {
    many[id] = 100 * kKiB + static_cast<int64_t>(id);
    counts_[std::to_string(id)].started = 1;
  }
  // It opened no stream and is hard to notice among the others.
  counts_["200"].started = 0;
  many[200] = kMiB;
  Round(many);
  EXPECT_EQ(looks_, static_cast<int>(ConnectionWatch::kLooksPerRound));
  EXPECT_EQ(shut_, std::vector<uint64_t>{200});
}

TEST_F(ConnectionWatchTest, InspectsEveryBusyConnectionInTurn) {
  std::map<uint64_t, int64_t> many;
  for (int round = 1; round <= 40; ++round) {
    for (uint64_t id = 1; id <= 300; ++id) {
      many[id] += kMiB;
      StreamCounts& counts = counts_[std::to_string(id)];
      counts.started = 1;
      ++counts.messages;
    }
    Round(many);
  }
  EXPECT_TRUE(shut_.empty()) << "busy producers, " << shut_.size() << " shut";
}

TEST_F(ConnectionWatchTest, ClosesTheLargestConnectionsOfADistributedFlood) {
  std::map<uint64_t, int64_t> many;
  for (uint64_t id = 1; id <= 20; ++id) {
    counts_[std::to_string(id)].started = 1;
    many[id] = 20 * kMiB + static_cast<int64_t>(id);
  }
  Round(many);
  // 20 of 20 MiB are more than 256 MiB by 8 of them.
  EXPECT_EQ(shut_.size(), 8u);
  EXPECT_EQ(shut_[0], 20u);
}

TEST_F(ConnectionWatchTest, ClosesTheLargestConnectionsWhileMemoryIsLow) {
  counts_["1"].started = 1000;
  counts_["2"].started = 2;
  Round({{1, 100 * kKiB}, {2, 200 * kKiB}});
  EXPECT_TRUE(shut_.empty());
  memory_ = kMemoryMax + 1;
  EXPECT_TRUE(Round({{2, 210 * kKiB}}));
  EXPECT_EQ(shut_, std::vector<uint64_t>{1});
  // No other connection uses enough memory to be the cause, however long this
  // takes.
  for (int i = 0; i < 100; ++i) Round({{2, 210 * kKiB}});
  EXPECT_EQ(shut_.size(), 1u);
}

// The kernel counts bytes before gRPC reads them, and no more may follow.
TEST_F(ConnectionWatchTest, InspectsASilentConnectionAgainWhileMemoryIsLow) {
  memory_ = kMemoryMax + 1;
  EXPECT_TRUE(Round({{1, 100 * kKiB}}));
  EXPECT_TRUE(shut_.empty()) << "nothing is known of its streams yet";
  counts_["1"].started = 1000;
  int rounds = 0;
  while (shut_.empty()) {
    ASSERT_TRUE(Round({})) << "nobody else will call";
    ASSERT_LT(++rounds, 100);
  }
  EXPECT_EQ(shut_, std::vector<uint64_t>{1});
}

TEST_F(ConnectionWatchTest, StreamsOpenedWithFewBytesCountLikeOthers) {
  counts_["1"].started = 1000;
  Round({{1, 20 * kKiB}});
  EXPECT_EQ(looks_, 0);
  memory_ = kMemoryMax + 1;
  EXPECT_TRUE(Round({{2, 1000}}));
  EXPECT_EQ(shut_, std::vector<uint64_t>{1});
}

TEST_F(ConnectionWatchTest, InspectsAllConnectionsInTurnWhileMemoryIsLow) {
  std::map<uint64_t, int64_t> many;
  for (uint64_t id = 1; id <= 1000; ++id) many[id] = 1000;
  memory_ = kMemoryMax + 1;
  Round(many);
  counts_["777"].started = 1000;
  int rounds = 0;
  while (shut_.empty()) {
    const int before = looks_;
    ASSERT_TRUE(Round({}));
    // One more check before it is closed.
    EXPECT_LE(looks_ - before,
              static_cast<int>(ConnectionWatch::kLooksPerRound) + 1);
    ASSERT_LT(++rounds, 2 * 1000 / 64);
  }
  EXPECT_EQ(shut_, std::vector<uint64_t>{777});
}

TEST_F(ConnectionWatchTest, LimitsTheInspectionsWhileMemoryIsLow) {
  memory_ = kMemoryMax + 1;
  Round({{1, 1000}, {2, 1000}});
  for (int i = 0; i < 100; ++i) EXPECT_TRUE(Round({}));
  EXPECT_LE(looks_, 2 * 11) << "five seconds, two looks a second";
  memory_ = 0;
  EXPECT_FALSE(Round({})) << "it is over";
}

TEST_F(ConnectionWatchTest, TrimsMemoryAtIntervalsWhenConnectionsEnd) {
  EXPECT_FALSE(Round({{1, 1000}}, {9})) << "little is held";
  memory_ = 500 * kMiB;
  EXPECT_TRUE(Round({}, {1}));
  int rounds = 0;
  while (Round({})) ASSERT_LT(++rounds, 100);
  EXPECT_EQ(trims_, 1);
  // It is checked again, but not immediately.
  EXPECT_TRUE(Round({}, {2}));
  rounds = 0;
  while (Round({})) ASSERT_LT(++rounds, 400);
  EXPECT_GT(rounds, 100);
  EXPECT_EQ(trims_, 2);
}

TEST_F(ConnectionWatchTest, ForgetsClosedConnections) {
  Round({{1, 1000}});
  Round({}, {1, 9});
  EXPECT_EQ(forgotten_, std::vector<std::string>{"1"});
}

}  // namespace
}  // namespace barnabas::rpc
