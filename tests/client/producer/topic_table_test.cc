#include "client/producer/topic_table.h"

#include <gtest/gtest.h>

#include <atomic>
#include <string>
#include <thread>
#include <vector>

#include "barnabas/v1/discovery.pb.h"
#include "client/cluster_table.h"
#include "client/producer/flush_tracker.h"
#include "proto/types/error.h"
#include "storage/env/system_clock.h"

namespace barnabas::client {
namespace {

// Returns a cluster with the topic "orders" whose partitions all have a leader.
ClusterTable ClusterWith(int partitions) {
  v1::DescribeTopicsResponse topics;
  v1::DescribedTopic* described = topics.add_topics();
  described->set_name("orders");
  described->mutable_topic()->set_name("orders");
  described->mutable_topic()->set_id("id");
  for (int i = 0; i < partitions; ++i) {
    v1::PartitionInfo* partition = described->mutable_topic()->add_partitions();
    partition->set_partition(i);
    partition->set_leader(100);
    partition->set_leader_epoch(1);
  }
  ClusterTable table;
  table.Update(topics);
  return table;
}

class TopicTableTest : public testing::Test {
 protected:
  TopicTableTest() : table_(Options()) {}

  TopicTable::Options Options() {
    TopicTable::Options options;
    options.queue.clock = &clock_;
    options.queue.ledger = &ledger_;
    options.ask = [this](const std::string& topic) {
      asked_ = topic;
      if (answer_at_once_) table_.Update(ClusterWith(1), &added_);
    };
    return options;
  }

  // Updates the table with this number of partitions.
  void Learn(int partitions) {
    table_.Get("orders", absl::ZeroDuration()).status().IgnoreError();
    table_.Update(ClusterWith(partitions), &added_);
  }

  ProducerPartition* PartitionOf(int32_t partition) {
    const auto topic = table_.Get("orders", absl::ZeroDuration());
    if (!topic.ok()) return nullptr;
    const auto chosen = table_.Choose(*topic, partition, std::nullopt, 1);
    return chosen.ok() ? *chosen : nullptr;
  }

  env::SystemClock clock_;
  FlushTracker ledger_;
  std::string asked_;
  bool answer_at_once_ = false;
  std::vector<ProducerPartition*> added_;
  TopicTable table_;
};

TEST_F(TopicTableTest, AnUnknownTopicIsAskedForAndThenFound) {
  EXPECT_EQ(CodeOf(table_.Get("orders", absl::ZeroDuration()).status()),
            ErrorCode::kLeaderNotAvailable);
  EXPECT_EQ(asked_, "orders");
  Learn(3);
  EXPECT_EQ(added_.size(), 3u);
  for (int32_t i = 0; i < 3; ++i) EXPECT_EQ(PartitionOf(i), added_[i]);
  EXPECT_EQ(PartitionOf(3), nullptr);
  EXPECT_EQ(PartitionOf(-1), nullptr);
}

// A known result is not reported again.
TEST_F(TopicTableTest, AnAnswerThatComesAtOnceIsNotMissed) {
  answer_at_once_ = true;
  EXPECT_TRUE(table_.Get("orders", absl::ZeroDuration()).ok());
  EXPECT_EQ(added_.size(), 1u);
}

TEST_F(TopicTableTest, PartitionsStayWhereTheyAreWhileOthersAreAdded) {
  Learn(1);
  std::atomic<bool> grown = false;
  std::thread chooser([&] {
    ProducerPartition* const first = PartitionOf(0);
    while (!grown) {
      ASSERT_EQ(PartitionOf(0), first);
      for (int32_t i = 0; ProducerPartition* const next = PartitionOf(i); ++i) {
        ASSERT_EQ(next->index, i);
      }
    }
  });
  for (int count = 2; count <= 300; ++count) Learn(count);
  grown = true;
  chooser.join();
  ASSERT_EQ(added_.size(), 300u);
  for (int32_t i = 0; i < 300; ++i) EXPECT_EQ(PartitionOf(i), added_[i]);
}

TEST_F(TopicTableTest, OnceShutNoQueueTakesAnything) {
  Learn(1);
  table_.Shut();
  // Partitions that are found later are closed from the start.
  Learn(2);
  const ProducerRecord record;
  const RecordRun run{.records = {&record, 1}, .bytes = MemoryFor(record)};
  for (int32_t i = 0; i < 2; ++i) {
    EXPECT_EQ(PartitionOf(i)->queue.Append(run, run.bytes),
              PartitionQueue::Appended::kShut);
  }
  EXPECT_EQ(table_.accepted(), 0);
}

}  // namespace
}  // namespace barnabas::client
