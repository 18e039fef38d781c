#include "metadata/raft/contradiction.h"

#include <gtest/gtest.h>

#include <utility>

#include "tests/metadata/raft/node.h"

namespace barnabas::raft {
namespace {

// A follower with the committed entry 1 and the uncommitted entry 2 of term 3.
class ContradictionTest : public ::testing::Test {
 protected:
  void SetUp() override {
    node_.Receive(
        2, 3,
        AppendRequest{
            kBootstrap, {DataEntry(1, 3), DataEntry(2, 3)}, LogIndex(1), 1});
    node_.Persist();
  }

  std::optional<LogIndex> Check(int32_t term, EntryId previous,
                                std::vector<Entry> entries) {
    return FindContradiction(
        node_.core().replica(),
        Message{Key(3), Key(1), Term(term),
                AppendRequest{previous, std::move(entries), kNoIndex, 1}});
  }

  const EntryId kBootstrap{Term(0), LogIndex(0)};
  Node node_{1, 3};
};

TEST_F(ContradictionTest, FindsAnotherTermOfACommittedEntry) {
  EXPECT_EQ(Check(4, kBootstrap, {DataEntry(1, 4)}), LogIndex(1));
  EXPECT_EQ(Check(4, {Term(4), LogIndex(1)}, {}), LogIndex(1));
}

TEST_F(ContradictionTest, FindsOtherContentsInATermThatIsUsedAgain) {
  EXPECT_EQ(Check(3, kBootstrap, {DataEntry(1, 3, "other")}), LogIndex(1));
}

TEST_F(ContradictionTest, ALeaderMayRepeatAndMayReplaceUncommittedEntries) {
  EXPECT_EQ(Check(4, kBootstrap, {DataEntry(1, 3), DataEntry(2, 4)}),
            std::nullopt);
}

TEST_F(ContradictionTest, TheLeaderOfAnEarlierTermContradictsNothing) {
  EXPECT_EQ(Check(2, kBootstrap, {DataEntry(1, 2)}), std::nullopt);
}

}  // namespace
}  // namespace barnabas::raft
