#include "tools/cli/partition/replica_comparison.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace barnabas::cli {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using SummarizedLog = std::vector<v1::BatchSummary>;

// Returns batches of ten records from `begin` to `end`.
SummarizedLog LogOf(int64_t begin, int64_t end) {
  SummarizedLog log;
  for (int64_t base = begin; base < end; base += 10) {
    v1::BatchSummary& batch = log.emplace_back();
    batch.set_base_offset(base);
    batch.set_last_offset(base + 9);
    batch.set_checksum(static_cast<uint32_t>(base));
  }
  return log;
}

// Replica i answers with i + 2 batches at a time. Returns the differences.
std::vector<std::string> DifferencesOf(
    const std::vector<SummarizedLog>& logs,
    std::vector<int64_t>* compared = nullptr) {
  ReplicaComparison comparison(logs.size());
  std::vector<size_t> sent(logs.size());
  while (const std::optional<size_t> next = comparison.Next()) {
    const SummarizedLog& log = logs[*next];
    v1::CheckReplicaResponse response;
    for (size_t i = 0; i < *next + 2 && sent[*next] < log.size(); ++i) {
      *response.add_batches() = log[sent[*next]];
      response.set_next_offset(log[sent[*next]++].last_offset() + 1);
    }
    comparison.Add(*next, response, sent[*next] == log.size());
    EXPECT_LE(comparison.replica(*next).waiting.size(), *next + 2);
  }
  std::vector<std::string> differences;
  for (size_t i = 0; i < logs.size(); ++i) {
    differences.push_back(comparison.replica(i).difference);
    if (compared != nullptr)
      compared->push_back(comparison.replica(i).compared);
  }
  return differences;
}

TEST(ReplicaComparisonTest, OtherStartsEndsAndCompactionAreNoDifference) {
  SummarizedLog compacted = LogOf(0, 200);
  compacted.erase(compacted.begin() + 3, compacted.begin() + 8);
  compacted[5].clear_checksum();
  std::vector<int64_t> compared;
  EXPECT_THAT(
      DifferencesOf({LogOf(0, 200), LogOf(50, 150), compacted}, &compared),
      ElementsAre("", "", ""));
  EXPECT_THAT(compared, ElementsAre(18, 10, 15));
}

TEST(ReplicaComparisonTest, TheMinorityDiffers) {
  SummarizedLog other = LogOf(0, 200);
  other[17].set_checksum(1);
  EXPECT_THAT(DifferencesOf({other, LogOf(0, 200), LogOf(0, 200)}),
              ElementsAre(HasSubstr("170 to 179 has other records"), "", ""));
}

TEST(ReplicaComparisonTest, InATieNoReplicaCountsAsRight) {
  SummarizedLog other = LogOf(0, 50);
  other[0].set_leader_epoch(4);
  EXPECT_THAT(
      DifferencesOf({LogOf(0, 50), other}),
      ElementsAre(HasSubstr("leader epoch 0"), HasSubstr("leader epoch 4")));
}

TEST(ReplicaComparisonTest, ABatchThatHasMovedWithinAGapDiffers) {
  SummarizedLog moved = {LogOf(23, 24)[0], LogOf(40, 41)[0]};
  EXPECT_THAT(DifferencesOf({LogOf(0, 50), LogOf(0, 50), moved}),
              ElementsAre("", "", HasSubstr("23 to 32 overlaps")));
}

TEST(ReplicaComparisonTest, ACompactedBatchHidesNoDifferenceOfOthers) {
  SummarizedLog compacted = LogOf(0, 10);
  compacted[0].clear_checksum();
  SummarizedLog other = LogOf(0, 10);
  other[0].set_checksum(1);
  EXPECT_THAT(
      DifferencesOf({compacted, LogOf(0, 10), other}),
      ElementsAre("", HasSubstr("other records"), HasSubstr("other records")));
}

}  // namespace
}  // namespace barnabas::cli
