#include "broker/partition/data_loops.h"

#include <gtest/gtest.h>

#include <map>

#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
namespace {

TopicPartition Key(uint64_t topic, int32_t partition) {
  return {Uuid::FromRandom(0x0123456789abcdef, topic),
          PartitionIndex(partition)};
}

class DataLoopsTest : public testing::Test {
 protected:
  support::SimScheduler scheduler_{1};
  support::SimEventLoop a_{&scheduler_};
  support::SimEventLoop b_{&scheduler_};
  support::SimEventLoop c_{&scheduler_};
  const DataLoops loops_{{&a_, &b_, &c_}};
};

TEST_F(DataLoopsTest, ThePartitionsOfATopicTakeTheGivenLoopsInTurn) {
  std::map<const env::EventLoop*, int> partitions;
  for (int32_t i = 0; i < 12; ++i) ++partitions[loops_.For(Key(1, i))];
  EXPECT_EQ(partitions, (std::map<const env::EventLoop*, int>{
                            {&a_, 4}, {&b_, 4}, {&c_, 4}}));
}

TEST_F(DataLoopsTest, APartitionHasTheSameLoopInEachProcess) {
  EXPECT_EQ(loops_.For(Key(1, 0)), &a_);
  EXPECT_EQ(loops_.For(Key(2, 0)), &c_);
  EXPECT_EQ(loops_.For(Key(3, 0)), &a_);
}

TEST_F(DataLoopsTest, TopicsWithOnePartitionAreSpreadOverTheLoops) {
  std::map<const env::EventLoop*, int> topics;
  for (uint64_t topic = 0; topic < 3000; ++topic) {
    ++topics[loops_.For(Key(topic, 0))];
  }
  for (const env::EventLoop* loop : {&a_, &b_, &c_}) {
    EXPECT_GT(topics[loop], 800);
  }
}

}  // namespace
}  // namespace barnabas::broker
