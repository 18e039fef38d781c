// ObjectRef: names an object of a partition, and lets its reader check it.
//
// Each object ends with an index, and the reference has the SHA-256 of that
// index. A manifest or a page consists only of its index. The index of a chunk
// has the checksums of its blocks. The name of the object is
//
//   <topic id>/<partition>/<stamp>-<attempt>-<SHA-256>
//
// with 20 decimal, 16 hexadecimal and 64 hexadecimal digits.
#ifndef BARNABAS_STORAGE_REMOTE_OBJECT_REF_H_
#define BARNABAS_STORAGE_REMOTE_OBJECT_REF_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"
#include "proto/types/units.h"
#include "storage/object/object_store.h"

namespace barnabas::remote {

inline constexpr int64_t kIndexBytesMax = 16 * kMiB;
inline constexpr int64_t kObjectBytesMax = 256 * kMiB;

struct UploadId {
  // The metadata version that the writer has applied.
  LogIndex stamp;
  // It is random, so that a late request of an earlier attempt cannot replace
  // an object that was checked.
  uint64_t attempt = 0;

  bool operator==(const UploadId&) const = default;
};

struct ObjectRef {
  // The index is the part of `bytes` from `index_position` on.
  static ObjectRef Of(UploadId upload, std::string_view bytes,
                      size_t index_position = 0);

  // i64 stamp, u64 attempt, i32 size, i32 size of the index, and the hash.
  static constexpr size_t kEncodedBytes = 56;
  static std::optional<ObjectRef> Decode(std::string_view bytes);
  std::string Encode() const;

  std::string NameIn(const TopicPartition& key) const;
  object::ByteRange IndexRange() const {
    return {size - index_size, index_size};
  }
  bool HasIndex(std::string_view index) const;
  bool operator==(const ObjectRef&) const = default;

  UploadId upload;
  int32_t size = 0;
  int32_t index_size = 0;
  std::array<char, 32> hash = {};
};

// Returns CORRUPT_RECORD for an object in the store.
absl::Status DamagedObject(std::string_view cause);
// The same for an object that is missing, or else has wrong bytes.
absl::Status WrongDownload(const std::string& name, bool exists);

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_OBJECT_REF_H_
