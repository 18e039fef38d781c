#include "broker/remote/local_history.h"

#include <algorithm>
#include <string>

#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// Returns the lowest offset of `range` from which at most `bytes_max`, or one
// batch, are left. A batch ends there, as a segment must.
absl::StatusOr<Offset> BeginOfLastBytes(const log::PartitionLog& log,
                                        OffsetRange range, int64_t bytes_max) {
  ASSIGN_OR_RETURN(const int64_t last,
                   log.SizeWithin({range.end.Plus(-1), range.end}));
  Offset low = range.begin;
  for (Offset high = range.end.Plus(-1); low < high;) {
    const Offset middle = low.Plus(Distance(low, high) / 2);
    ASSIGN_OR_RETURN(const int64_t size, log.SizeWithin({middle, range.end}));
    if (size <= std::max(bytes_max, last)) {
      high = middle;
    } else {
      low = middle.Next();
    }
  }
  return low;
}

}  // namespace

absl::StatusOr<RemoteAnswer> ReadLocalHistory(
    const Partition& partition, const internal::v1::HistoryCall& call,
    int64_t bytes_max) {
  ASSIGN_OR_RETURN(const auto log, partition.Log());
  const RemoteRange remote = partition.remote();
  OffsetRange range{std::max(Offset(call.begin()), log->facts().log_start),
                    Offset(call.end())};
  RemoteAnswer answer;
  if (range.begin >= range.end) return answer;
  if (range.end > remote.end || !remote.IsReachedBy(*log))
    return NotYet("its replica has not reached the end of the store");
  // The log must know which of the transactions were aborted.
  if (log->StableEnd(partition.high_watermark()).end < range.end)
    return NotYet("its replica lacks the end of a transaction");
  if (call.bytes_max() > 0) {
    ASSIGN_OR_RETURN(range.begin,
                     BeginOfLastBytes(*log, range, call.bytes_max()));
  }
  // After a gap, only a later batch shows that no records are missing.
  std::string buffer;
  ASSIGN_OR_RETURN(const log::ReadOutcome read,
                   log->Read(range.begin, partition.high_watermark(), bytes_max,
                             nullptr, [&buffer](size_t size) {
                               buffer.resize(size);
                               return buffer.data();
                             }));
  internal::v1::History& history = *answer.mutable_history();
  history.set_begin(range.begin.value());
  history.set_batches(read.bytes.data(), read.bytes.size());
  for (const log::AbortedTransaction& each : read.aborted) {
    internal::v1::History::Abort& abort = *history.add_aborts();
    abort.set_producer_id(each.producer.value());
    abort.set_first(each.first.value());
    abort.set_marker(each.marker.value());
  }
  return answer;
}

}  // namespace barnabas::broker
