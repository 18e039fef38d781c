// The OffsetStore of a broker: one RocksDB database without a write-ahead log.
//
// Integers are big-endian.
//
//   row       key:   u16 partition, key of the record
//             value: value of the record
//   position  key:   u16 0xffff, u16 partition
//             value: u8 version = 1, 16 bytes topic id, i64 end, i32 epoch,
//                    i64 tombstone floor
//
// Opening and destroying the store block. Destroying it makes all writes
// durable, if the disk permits.
#ifndef BARNABAS_STORAGE_OFFSETS_ROCKS_OFFSET_STORE_H_
#define BARNABAS_STORAGE_OFFSETS_ROCKS_OFFSET_STORE_H_

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "storage/offsets/offset_store.h"

namespace barnabas::offsets {

// Creates `directory` if it does not exist. With `discard`, it first removes
// the files in it; the caller must have destroyed the store that used them.
absl::StatusOr<std::shared_ptr<OffsetStore>> OpenRocksOffsetStore(
    const std::string& directory, bool discard = false);

}  // namespace barnabas::offsets

#endif  // BARNABAS_STORAGE_OFFSETS_ROCKS_OFFSET_STORE_H_
