// ReadEpochs: the leader epochs of the records that a consumer has read from a
// partition.
//
// A commit carries the epoch of the record before its offset, so that the next
// reader notices if the log has other records there. Applications may commit
// any offset that they have passed, also after a seek.
#ifndef BARNABAS_CLIENT_CONSUMER_READ_EPOCHS_H_
#define BARNABAS_CLIENT_CONSUMER_READ_EPOCHS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

namespace barnabas::client {

class ReadEpochs {
 public:
  // Older ranges are forgotten.
  static constexpr size_t kRangesMax = 64;

  // The offsets in [begin, end) were read in `epoch`. Ignores the epoch -1.
  void Add(int64_t begin, int64_t end, int32_t epoch) {
    if (epoch < 0 || begin >= end) return;
    // An epoch has all offsets between any two of its records.
    if (!ranges_.empty() && ranges_.back().epoch == epoch) {
      ranges_.back().begin = std::min(ranges_.back().begin, begin);
      ranges_.back().end = std::max(ranges_.back().end, end);
      return;
    }
    if (ranges_.size() == kRangesMax) ranges_.erase(ranges_.begin());
    ranges_.push_back({begin, end, epoch});
  }

  // Returns the epoch in which `offset` - 1 was last read, or -1.
  int32_t Before(int64_t offset) const {
    const auto found = std::find_if(
        ranges_.rbegin(), ranges_.rend(), [offset](const Range& range) {
          return range.begin < offset && offset <= range.end;
        });
    return found == ranges_.rend() ? -1 : found->epoch;
  }

 private:
  struct Range {
    int64_t begin = 0;
    int64_t end = 0;
    int32_t epoch = -1;
  };

  std::vector<Range> ranges_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_READ_EPOCHS_H_
