// The file format of producer snapshots.
//
// Integers are big-endian. The first part has Kafka's format:
//
//   0 i16 version = 1
//   2 u32 CRC-32C of [6, end)
//   6 i32 count, then per producer, least recently active first:
//     i64 producer id, i16 epoch, i32 last sequence, i64 last offset,
//     i32 offset delta, i64 timestamp, i32 coordinator epoch,
//     i64 first offset of the open transaction
//
// The second part is our own and ignored by Kafka:
//
//   u32 "BWIN", i32 count, per producer with more than one batch:
//     i64 producer id, i32 n, n times its batches, oldest first: i32 last
//     sequence, i64 last offset, i32 offset delta, i64 timestamp
//
// The third part names the snapshot. Earlier programs wrote it only if there
// was a transactional producer or an abort:
//
//   u32 "BTXN", i64 offset of the snapshot, i64 that of the first abort marker
//   or -1, u32 OwnerOf its directory; format 1 lacks the owner
//
// Decode returns nullopt for damaged bytes; the state is then rebuilt from an
// older snapshot or from the log. A file written by Kafka has only the first
// part and gives one batch per producer.
#ifndef BARNABAS_STORAGE_LOG_PRODUCER_SNAPSHOT_CODEC_H_
#define BARNABAS_STORAGE_LOG_PRODUCER_SNAPSHOT_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/log/producer_window.h"

namespace barnabas::log {

struct ProducerSnapshot {
  std::vector<ProducerEntry> entries;
  // These are in the third part.
  std::optional<Offset> offset = std::nullopt;
  std::optional<Offset> first_abort = std::nullopt;
  std::optional<uint32_t> owner = std::nullopt;
};

std::string EncodeProducers(const std::vector<ProducerEntry>& entries,
                            std::optional<Offset> offset = std::nullopt,
                            std::optional<Offset> first_abort = std::nullopt,
                            std::optional<uint32_t> owner = std::nullopt);
std::optional<ProducerSnapshot> DecodeSnapshot(std::string_view bytes);
// Returns only the entries.
std::optional<std::vector<ProducerEntry>> DecodeProducers(
    std::string_view bytes);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PRODUCER_SNAPSHOT_CODEC_H_
