// Manifest: the chunks of a partition, and the state of its log at their end.
//
// Older chunks are listed in pages, which are objects of their own. A page is
// never rewritten: its chunks that end at or below `start` count as dropped.
//
//   manifest  "BMF1", i64 start, i64 end, then six parts, each after its i32
//             size: the partition as text, the entries of the pages, those of
//             the chunks, the epochs (epoch_history.h), the producers
//             (producer_snapshot_codec.h), and an i64 time for each producer
//   page      "BPG1", the entries of its chunks
//   entry     i64 end offset, i64 largest timestamp, i64 time for retention,
//             i64 size of the batches, the reference (object_ref.h)
//
// Invalid input is CORRUPT_RECORD.
#ifndef BARNABAS_STORAGE_REMOTE_MANIFEST_H_
#define BARNABAS_STORAGE_REMOTE_MANIFEST_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/log/epoch_history.h"
#include "storage/log/partition_log.h"
#include "storage/log/producer_window.h"
#include "storage/remote/object_ref.h"

namespace barnabas::remote {

// With 256 chunks each, these are about a million chunks.
inline constexpr size_t kPagesMax = 4096;

// A replica keeps the committed manifest and the newest proposed one in these
// files beside its log, in any order.
inline constexpr const char* kManifestFileNames[] = {"remote-manifest",
                                                     "remote-manifest-2"};

// A chunk or a page. It begins where the one before it ends.
struct ManifestEntry {
  Offset end;
  int64_t newest_ms = 0;
  ObjectRef object;
  // The time by which its records expire. For a batch without a plausible
  // timestamp, that of the upload counts.
  int64_t dated_ms = 0;
  int64_t batch_bytes = 0;

  bool operator==(const ManifestEntry&) const = default;
};
using ManifestEntries = std::vector<ManifestEntry>;

struct Manifest {
  TopicPartition key;
  // The store has all batches of these offsets.
  Offset start = {};
  Offset end = {};
  ManifestEntries pages = {};
  // These follow the pages.
  ManifestEntries chunks = {};

  // A replica that begins at `end` needs these.
  log::EpochHistory epochs = {};
  std::vector<log::ProducerEntry> producers = {};
  // When the last batch of each producer was uploaded.
  std::map<ProducerId, int64_t> active_ms = {};
};

// The size of the batches. It includes the dropped chunks of the first page.
int64_t SizeOf(const Manifest& manifest);

// Returns the offset below which `kept` keeps no chunk. `later_bytes` follow
// the manifest. `first_page` may be empty, and that page then expires as a
// whole.
Offset ExpiredEnd(const Manifest& manifest, const ManifestEntries& first_page,
                  const log::KeptRange& kept, int64_t later_bytes);

std::string EncodeManifest(const Manifest& manifest);
absl::StatusOr<Manifest> DecodeManifest(std::string_view bytes);

std::string EncodePage(const ManifestEntries& chunks);
absl::StatusOr<ManifestEntries> DecodePage(std::string_view bytes);

}  // namespace barnabas::remote

#endif  // BARNABAS_STORAGE_REMOTE_MANIFEST_H_
