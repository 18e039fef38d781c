// OffsetStore: the compacted logs of __consumer_offsets as ordered tables.
//
// Each partition has a table with the last value of each key, and the position
// in the log up to which records are applied. One thread writes; other threads
// may read at the same time. A read sees all of a write or nothing of it.
//
// Writes are not durable. A crash loses the newest writes, each as a whole, so
// a table always agrees with its position.
//
// All errors are STORAGE_ERROR. The caller then discards the store.
#ifndef BARNABAS_STORAGE_OFFSETS_OFFSET_STORE_H_
#define BARNABAS_STORAGE_OFFSETS_OFFSET_STORE_H_

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/ids.h"
#include "proto/types/offsets.h"
#include "proto/types/uuid.h"

namespace barnabas::offsets {

// The folder of the store in the data directory of a broker.
inline constexpr char kDirectoryName[] = "offsets";

struct AppliedPosition {
  // Identifies the log, in case the store was copied from another cluster.
  TopicId topic;
  // The end and the leader epoch of the last applied batch.
  Offset end;
  LeaderEpoch epoch;
  // The log's tombstone floor when that batch was read.
  Offset tombstone_floor;

  bool operator==(const AppliedPosition&) const = default;
};

using AppliedPositions = std::map<PartitionIndex, AppliedPosition>;

struct Change {
  std::string key;
  // Absent to delete the key.
  std::optional<std::string> value;
};

class OffsetStore {
 public:
  // Returns false to stop. The views are valid during the call.
  using Visitor =
      absl::FunctionRef<bool(std::string_view key, std::string_view value)>;

  virtual ~OffsetStore() = default;

  virtual absl::StatusOr<std::optional<std::string>> Get(
      PartitionIndex partition, std::string_view key) const = 0;
  // Visits, in ascending order of their bytes, the keys that begin with
  // `prefix` and are not below `from_key`. `visit` may read from the store.
  virtual absl::Status Scan(PartitionIndex partition, std::string_view prefix,
                            std::string_view from_key, Visitor visit) const = 0;
  // A partition without a position has no keys.
  virtual absl::StatusOr<AppliedPositions> Positions() const = 0;

  // Makes the changes in order and sets the position, in one write.
  virtual absl::Status Apply(PartitionIndex partition,
                             const std::vector<Change>& changes,
                             const AppliedPosition& position) = 0;
  // Removes the keys and the position, in one write.
  virtual absl::Status Clear(PartitionIndex partition) = 0;
};

}  // namespace barnabas::offsets

#endif  // BARNABAS_STORAGE_OFFSETS_OFFSET_STORE_H_
