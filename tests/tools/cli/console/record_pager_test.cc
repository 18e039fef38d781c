// Pages of random logs with gaps, empty partitions and falling timestamps.
#include "tools/cli/console/record_pager.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <map>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"

namespace barnabas::cli {
namespace {

using Logs =
    std::map<client::ConsumerPartition, std::vector<record::RecordView>>;

class RandomTopic {
 public:
  explicit RandomTopic(int seed) : random_(seed) {
    for (int partition = Below(4); partition >= 0; --partition) {
      auto& log = logs_[{"t", partition}];
      int64_t offset = Below(50);
      int64_t time_ms = Below(20);
      for (int left = Below(3) * Below(15); left > 0; --left) {
        offset += Below(5) == 0 ? Below(2000) : 0;
        time_ms += Below(6) - (falling_ ? 2 : 0);
        log.emplace_back().offset = Offset(offset++);
        log.back().timestamp_ms = time_ms;
      }
      cursor_[{"t", partition}] = {0, offset + Below(3)};
    }
  }

  void CheckPages() {
    std::vector<std::string> all;
    for (int pages = 0; !cursor_.empty(); ++pages) {
      ASSERT_LT(pages, 10'000);
      const std::vector<std::string> page = ReadPage();
      ASSERT_LE(page.size(), limit_);
      ASSERT_TRUE(disturbed_ || page.size() == limit_ || cursor_.empty());
      all.insert(all.end(), page.begin(), page.end());
    }
    if (newest_first_) std::reverse(all.begin(), all.end());
    for (const auto& [partition, log] : logs_) {
      std::vector<std::string> wanted;
      for (const auto& record : log) {
        if (Matches(record)) wanted.push_back(Text(partition, record));
      }
      const std::string suffix = PartitionLabel(partition);
      std::vector<std::string> got = all;
      std::erase_if(got,
                    [&](const auto& each) { return !each.ends_with(suffix); });
      ASSERT_EQ(got, wanted);
    }
    EXPECT_TRUE(falling_ || disturbed_ ||
                std::is_sorted(all.begin(), all.end(),
                               [](const auto& a, const auto& b) {
                                 return std::stoi(a) < std::stoi(b);
                               }));
  }

 private:
  int Below(int end) { return static_cast<int>(random_() % end); }
  bool Matches(const record::RecordView& record) const {
    return record.timestamp_ms >= since_ms_ && record.timestamp_ms < until_ms_;
  }
  static std::string Text(const client::ConsumerPartition& partition,
                          const record::RecordView& record) {
    return absl::StrCat(record.timestamp_ms, " ", record.offset.value(),
                        PartitionLabel(partition));
  }

  void ReadWindow(RecordPager& pager,
                  const client::ConsumerPartition& partition,
                  ReadRange window) {
    absl::Span<const record::RecordView> rest = logs_[partition];
    while (!rest.empty() && rest.front().offset.value() < window.begin)
      rest.remove_prefix(1);
    while (!rest.empty() && rest.back().offset.value() >= window.end)
      rest.remove_suffix(1);
    while (!rest.empty()) {
      if (disturbed_ && Below(20) == 0) return pager.Abandon(partition);
      const ReadChunk chunk{partition, rest.subspan(0, 1 + Below(9))};
      rest.remove_prefix(chunk.records.size());
      if (!pager.Add(
              chunk, [&](const auto& each) { return Matches(each); },
              [&](const auto& each) { return Text(partition, each); }))
        return;
    }
  }

  std::vector<std::string> ReadPage() {
    RecordPager pager(cursor_, newest_first_, limit_);
    std::vector<std::string> page;
    for (ReadRanges windows; !(windows = pager.PlanRound()).empty();) {
      for (const auto& [partition, window] : windows)
        ReadWindow(pager, partition, window);
      for (auto& text : pager.FinishRound(disturbed_ && Below(5) == 0))
        page.push_back(text);
    }
    cursor_ = pager.remaining();
    return page;
  }

  std::mt19937 random_;
  const bool newest_first_ = Below(2) == 0;
  const bool falling_ = Below(2) == 0;
  // Partitions fail, and searches reach their limits.
  const bool disturbed_ = Below(3) == 0;
  const size_t limit_ = 1 + Below(12);
  const int since_ms_ = Below(2) == 0 ? -1000 : Below(30);
  const int until_ms_ = Below(2) == 0 ? 1000 : Below(60);
  Logs logs_;
  ReadRanges cursor_;
};

TEST(RecordPagerTest, AllPagesTogetherEqualTheLog) {
  for (int seed = 1; seed <= 10'000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomTopic(seed).CheckPages();
  }
}

}  // namespace

}  // namespace barnabas::cli
