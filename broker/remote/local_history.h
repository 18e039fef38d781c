// Reads the uploaded batches of a log for the backfill of another replica.
#ifndef BARNABAS_BROKER_REMOTE_LOCAL_HISTORY_H_
#define BARNABAS_BROKER_REMOTE_LOCAL_HISTORY_H_

#include <cstdint>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

// Answers `call` with at most `bytes_max`, or with one batch. It blocks. The
// answer has no history unless the log evidently has the records of the store.
absl::StatusOr<RemoteAnswer> ReadLocalHistory(
    const Partition& partition, const internal::v1::HistoryCall& call,
    int64_t bytes_max);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_LOCAL_HISTORY_H_
