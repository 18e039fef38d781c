// UnreadableRanges: the offsets of a partition that a queue cannot read now.
//
// A pending or failed read adds a range, which begins at its offset. The queue
// passes over the records in that range, so one read stands for all of them.
//
//   state     event                                         next state
//   (none)    a read is pending or fails                    blocking
//   blocking  its download or kRetryDelay has ended         due
//   due       a read is pending or fails                    blocking
//   due       no read for kErrorLife                        (none)
//   any       a read of its first offset succeeds           (none)
//
// QueueReader owns one object, and uses it on the loop of the queue.
#ifndef BARNABAS_BROKER_DISPATCH_UNREADABLE_RANGES_H_
#define BARNABAS_BROKER_DISPATCH_UNREADABLE_RANGES_H_

#include <cstddef>
#include <map>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "broker/partition/pending_download.h"
#include "proto/types/offsets.h"

namespace barnabas::broker {

class UnreadableRanges {
 public:
  static constexpr absl::Duration kRetryDelay = absl::Milliseconds(100);
  static constexpr absl::Duration kErrorLife = absl::Seconds(2);
  // After this time, a download no longer delays calls that can do without it.
  static constexpr absl::Duration kSlowDownload = absl::Seconds(1);
  // After this many ranges, or this many first downloads, the next range covers
  // the rest of its tier. This limits the reads during an outage.
  static constexpr size_t kRangesMax = 32;
  static constexpr size_t kDownloadsMax = 4;

  struct Range {
    // Returns true if a download will probably make the range readable soon.
    bool EndsSoon(absl::Duration now) const {
      return error.ok() && now < since + kSlowDownload;
    }
    absl::Status Cause() const { return error.ok() ? Downloading() : error; }

    Offset end;
    // The time of the first read that did not succeed.
    absl::Duration since;
    // The last failure, or OK. It remains while the next read is pending.
    absl::Status error = {};
    SharedDownload download = nullptr;
    absl::Duration retry_at = {};
    bool blocking = true;
  };

  // Notes a pending or failed read of `affected.begin`. `tier_end` is the end
  // of the evicted or of the local records, whichever have that offset.
  void Add(OffsetRange affected, Offset tier_end, const ReadStatus& status,
           absl::Duration now);
  // Notes a successful read.
  void Remove(Offset offset);
  // Applies the time, and the ends of downloads.
  void Update(absl::Duration now);

  // Both return the range that has `offset`, or null. The result is valid until
  // the next change.
  const Range* Find(Offset offset) const;
  const Range* FindBlocking(Offset offset) const;
  // The ranges by their first offsets. They do not overlap.
  const std::map<Offset, Range>& all() const { return ranges_; }

 private:
  std::map<Offset, Range> ranges_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_DISPATCH_UNREADABLE_RANGES_H_
