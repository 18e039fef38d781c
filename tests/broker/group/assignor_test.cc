#include "broker/group/assignor.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>
#include <string>

namespace barnabas::group {
namespace {

using Shares = std::vector<std::set<TopicPartition>>;

TopicId TopicNumber(size_t number) {
  return TopicId(
      {static_cast<uint8_t>(number >> 8), static_cast<uint8_t>(number)});
}

// Members, and the last result of an assignor.
struct AssignedGroup {
  explicit AssignedGroup(const std::vector<int32_t>& counts) {
    for (const int32_t count : counts) {
      partitions[*all.insert(TopicNumber(all.size())).first] = count;
      total += count;
    }
  }
  void Join(const std::set<TopicId>& topics) {
    subscriptions.push_back(&*distinct.insert(topics).first);
    shares.emplace_back();
  }
  void Leave(size_t member) {
    subscriptions.erase(subscriptions.begin() + static_cast<int>(member));
    shares.erase(shares.begin() + static_cast<int>(member));
  }
  // Returns how many partitions the present members have lost.
  size_t Rebalance(Assignor assignor = Assignor::kUniform) {
    std::vector<AssignorMember> members(shares.size());
    for (size_t i = 0; i < shares.size(); ++i)
      members[i] = {subscriptions[i], &shares[i]};
    const Shares before =
        std::exchange(shares, Assign(assignor, partitions, members));
    size_t lost = 0;
    for (size_t i = 0; i < shares.size(); ++i) {
      for (const auto& key : before[i]) lost += 1 - shares[i].count(key);
    }
    return lost;
  }
  void ExpectOneSubscribedOwnerEach() const {
    std::set<TopicPartition> open;
    for (const auto* topics :
         std::set(subscriptions.begin(), subscriptions.end())) {
      for (const TopicId& topic : *topics) {
        for (int32_t i = 0; i < partitions.at(topic); ++i)
          open.insert({topic, PartitionIndex(i)});
      }
    }
    for (size_t i = 0; i < shares.size(); ++i) {
      for (const TopicPartition& key : shares[i]) {
        ASSERT_TRUE(subscriptions[i]->contains(key.topic));
        ASSERT_EQ(open.erase(key), 1u) << key;
      }
    }
    EXPECT_TRUE(open.empty());
  }
  // No subscriber has two partitions fewer than an owner.
  void ExpectBalanced() const {
    for (const auto& share : shares) {
      for (size_t i = 0; i < shares.size(); ++i) {
        if (share.size() <= shares[i].size() + 1) continue;
        for (const auto& key : share)
          ASSERT_FALSE(subscriptions[i]->contains(key.topic));
      }
    }
  }
  // For example "a0 b0 | a1 |".
  std::string Text() const {
    std::string text;
    for (const auto& share : shares) {
      for (const TopicPartition& key : share) {
        text += static_cast<char>('a' + key.topic.bytes()[1]);
        text += key.partition.ToString() + " ";
      }
      text += "| ";
    }
    return text.substr(0, text.size() - 1);
  }

  std::map<TopicId, int32_t> partitions;
  std::set<TopicId> all;
  size_t total = 0;
  std::set<std::set<TopicId>> distinct;
  std::vector<const std::set<TopicId>*> subscriptions;
  Shares shares;
};

std::vector<int32_t> RandomCounts(std::mt19937& random) {
  std::vector<int32_t> counts(1 + random() % 6);
  for (int32_t& count : counts) count = static_cast<int32_t>(random() % 20);
  return counts;
}

TEST(AssignorTest, RangeAndRoundRobinFollowTheOrderOfTheMembers) {
  AssignedGroup group({3, 3});
  group.Join(group.all);
  group.Join({});
  group.Join(group.all);
  group.Rebalance(AssignorNamed("range").value());
  EXPECT_EQ(group.Text(), "a0 a1 b0 b1 | | a2 b2 |");
  group.Rebalance(AssignorNamed("round-robin").value());
  EXPECT_EQ(group.Text(), "a0 a2 b1 | | a1 b0 b2 |");
}

TEST(AssignorTest, ANewMemberGetsPartitionsOfSeveralTopics) {
  AssignedGroup group({2, 2});
  for (int i = 0; i < 2; ++i) {
    group.Join(group.all);
    group.Rebalance(AssignorNamed("uniform").value());
  }
  EXPECT_EQ(group.Text(), "a0 b0 | a1 b1 |");
}

TEST(AssignorTest, UniformMovesOnlyTheShareOfTheMemberThatJoinsOrLeaves) {
  for (int seed = 0; seed < 100 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    AssignedGroup group(RandomCounts(random));
    for (int step = 0; step < 30; ++step) {
      if (group.shares.empty() || random() % 3 != 0) {
        group.Join(group.all);
        EXPECT_LE(group.Rebalance(), group.total / group.shares.size());
      } else {
        group.Leave(random() % group.shares.size());
        EXPECT_EQ(group.Rebalance(), 0u);
      }
      group.ExpectOneSubscribedOwnerEach();
      group.ExpectBalanced();
    }
  }
}

TEST(AssignorTest, ChangingSubscriptionsAndTopicsAreCovered) {
  for (int seed = 0; seed < 150 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    std::mt19937 random(seed);
    const auto assignor = static_cast<Assignor>(seed % 3);
    AssignedGroup group(RandomCounts(random));
    for (int step = 0; step < 20; ++step) {
      std::set<TopicId> topics = group.all;
      std::erase_if(topics, [&](const TopicId&) { return random() % 2 == 0; });
      group.Join(topics);
      const size_t member = random() % group.shares.size();
      std::swap(group.subscriptions[member], group.subscriptions.back());
      if (random() % 3 == 0) group.Leave(member);
      group.partitions.begin()->second = static_cast<int32_t>(random() % 20);
      group.Rebalance(assignor);
      group.ExpectOneSubscribedOwnerEach();
      if (assignor == Assignor::kUniform) group.ExpectBalanced();
      EXPECT_EQ(group.Rebalance(assignor), 0u);
    }
  }
}

TEST(AssignorTest, UniformHandlesTheLargestGroup) {
  AssignedGroup group(std::vector<int32_t>(200, 100));
  for (int i = 0; i < 999; ++i) group.Join(group.all);
  group.Rebalance();
  group.Join(group.all);
  EXPECT_EQ(group.Rebalance(), 20u);
  group.ExpectOneSubscribedOwnerEach();
}

TEST(AssignorTest, UniformHandlesTheLargestGroupWithDifferentSubscriptions) {
  std::mt19937 random(1);
  AssignedGroup group(std::vector<int32_t>(200, 100));
  for (int i = 0; i < 1000; ++i) {
    std::set<TopicId> topics;
    while (topics.size() < 5) topics.insert(TopicNumber(random() % 200));
    group.Join(topics);
  }
  group.Rebalance();
  group.ExpectOneSubscribedOwnerEach();
  group.ExpectBalanced();
}

}  // namespace
}  // namespace barnabas::group
