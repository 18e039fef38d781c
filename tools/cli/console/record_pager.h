// RecordPager: selects one page of a topic's records. It is pure.
//
// It reads windows of offsets from one end of each partition, and enlarges them
// while they have too few matches. It merges partitions by time and keeps the
// order within each. Pages neither skip nor repeat a record, whatever the
// timestamps are.
//
//   while (!(ranges = PlanRound()).empty()) { Add or Abandon ...; FinishRound }
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_RECORD_PAGER_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_RECORD_PAGER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "tools/cli/records/range_reader.h"

namespace barnabas::cli {

class RecordPager {
 public:
  // `ranges` are the offsets that earlier pages have left.
  RecordPager(const ReadRanges& ranges, bool newest_first, size_t records_max);

  // Returns the ranges to read next, or none if the page is complete.
  ReadRanges PlanRound();
  // Takes records of these ranges, in the order of their partition. `render` is
  // called only for matches that may be on the page. Returns whether it needs
  // the rest of this partition's range.
  bool Add(const ReadChunk& chunk,
           absl::FunctionRef<bool(const record::RecordView&)> matches,
           absl::FunctionRef<std::string(const record::RecordView&)> render);
  // The partition's range was not read to its end. It stays in remaining().
  void Abandon(const client::ConsumerPartition& partition);
  // Returns the records whose place is certain, or with `last` all that fit.
  std::vector<std::string> FinishRound(bool last);

  // The ranges of the next page.
  ReadRanges remaining() const;

 private:
  struct Found {
    int64_t offset = 0;
    int64_t time_ms = 0;
    std::string text;
  };

  struct Lane {
    ReadRange unread;
    // The number of offsets in the next window.
    int64_t step = 0;
    // The matches that are not returned yet, by rising offset.
    std::deque<Found> found = {};
    // The time of the read record that is next to `unread`.
    std::optional<int64_t> edge_ms = {};
    bool abandoned = false;
    // The present round.
    ReadRange window = {};
    int64_t window_records = 0;
    int64_t window_bytes = 0;

    bool is_waiting() const {
      return found.empty() && !unread.empty() && !abandoned;
    }
  };

  void FinishWindow(Lane& lane) const;
  bool IsBefore(int64_t a_ms, int64_t b_ms) const {
    return newest_first_ ? a_ms > b_ms : a_ms < b_ms;
  }
  Found& HeadOf(Lane& lane) const {
    return newest_first_ ? lane.found.back() : lane.found.front();
  }

  const bool newest_first_;
  // The most matches that a lane keeps.
  const size_t kept_max_;

  size_t wanted_;
  std::map<client::ConsumerPartition, Lane> lanes_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_RECORD_PAGER_H_
