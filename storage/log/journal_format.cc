#include "storage/log/journal_format.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "storage/record/byte_order.h"
#include "storage/record/crc32c.h"

namespace barnabas::log {
namespace {

constexpr uint32_t kJournalMagic = 0x424a4831;  // "BJH1"
constexpr uint32_t kRoundMagic = 0x424a5231;    // "BJR1"
// Magic number and checksum.
constexpr size_t kUncheckedBytes = 8;

constexpr int64_t kRingBytesMin = 256 * kKiB;
constexpr int64_t kRingBytesMax = 256 * kMiB;
constexpr int64_t kDiskShare = 64;
constexpr int64_t kBlockBytes = 4 * kKiB;
constexpr int64_t kRoundBytesMax = 8 * kMiB;

void StoreChecksum(char* bytes, size_t size) {
  record::StoreBigEndian(
      record::Crc32c(std::string_view(bytes, size).substr(kUncheckedBytes)),
      bytes + 4);
}

bool HasChecksum(std::string_view bytes) {
  return record::LoadBigEndian<uint32_t>(bytes.data() + 4) ==
         record::Crc32c(bytes.substr(kUncheckedBytes));
}

}  // namespace

JournalShape JournalShape::ForDisk(int64_t total_bytes) {
  const int64_t ring =
      std::clamp(total_bytes / kDiskShare / kRingBytesMin * kRingBytesMin,
                 kRingBytesMin, kRingBytesMax);
  return {ring, kBlockBytes, std::min(kRoundBytesMax, ring / 4)};
}

bool JournalShape::IsValid() const {
  return block_bytes >= static_cast<int64_t>(kRoundHeaderBytes) &&
         block_bytes <= round_bytes_max && round_bytes_max <= kRoundBytesMax &&
         round_bytes_max <= ring_bytes && ring_bytes <= kRingBytesMax &&
         ring_bytes % block_bytes == 0 && round_bytes_max % block_bytes == 0;
}

int64_t JournalShape::After(int64_t position, int64_t bytes) const {
  return std::min(position + Padded(bytes),
                  (position / ring_bytes + 1) * ring_bytes);
}

std::string JournalHeader::Encode() const {
  using record::StoreBigEndian;
  std::string bytes(kJournalHeaderBytes, '\0');
  char* const to = bytes.data();
  StoreBigEndian(kJournalMagic, to);
  StoreBigEndian(generation, to + 8);
  StoreBigEndian(salt, to + 16);
  StoreBigEndian(shape.ring_bytes, to + 24);
  StoreBigEndian(static_cast<int32_t>(shape.block_bytes), to + 32);
  StoreBigEndian(static_cast<int32_t>(shape.round_bytes_max), to + 36);
  StoreBigEndian(first.position, to + 40);
  StoreBigEndian(first.round, to + 48);
  StoreBigEndian(previous_salt, to + 56);
  StoreChecksum(to, bytes.size());
  return bytes;
}

std::optional<JournalHeader> JournalHeader::Decode(std::string_view bytes) {
  using record::LoadBigEndian;
  const char* const from = bytes.data();
  if (bytes.size() < kJournalHeaderBytes ||
      LoadBigEndian<uint32_t>(from) != kJournalMagic ||
      !HasChecksum(bytes.substr(0, kJournalHeaderBytes))) {
    return std::nullopt;
  }
  const JournalHeader header{
      .generation = LoadBigEndian<int64_t>(from + 8),
      .salt = LoadBigEndian<uint64_t>(from + 16),
      .shape = {LoadBigEndian<int64_t>(from + 24),
                LoadBigEndian<int32_t>(from + 32),
                LoadBigEndian<int32_t>(from + 36)},
      .first = {LoadBigEndian<int64_t>(from + 40),
                LoadBigEndian<int64_t>(from + 48)},
      .previous_salt = LoadBigEndian<uint64_t>(from + 56)};
  if (!header.shape.IsValid() || header.first.position < 0) return std::nullopt;
  return header;
}

void RoundHeader::Seal(char* round) const {
  using record::StoreBigEndian;
  StoreBigEndian(kRoundMagic, round);
  StoreBigEndian(salt, round + 8);
  StoreBigEndian(number, round + 16);
  StoreBigEndian(static_cast<int32_t>(entry_bytes), round + 24);
  StoreBigEndian(static_cast<int32_t>(file_bytes), round + 28);
  StoreChecksum(round, kRoundHeaderBytes + static_cast<size_t>(entry_bytes));
}

std::optional<RoundHeader> RoundHeader::Decode(std::string_view bytes) {
  using record::LoadBigEndian;
  const char* const from = bytes.data();
  if (bytes.size() < kRoundHeaderBytes ||
      LoadBigEndian<uint32_t>(from) != kRoundMagic) {
    return std::nullopt;
  }
  return RoundHeader{
      LoadBigEndian<uint64_t>(from + 8), LoadBigEndian<int64_t>(from + 16),
      LoadBigEndian<uint32_t>(from + 24), LoadBigEndian<uint32_t>(from + 28)};
}

bool RoundHeader::IsIntact(std::string_view round) {
  return HasChecksum(round);
}

void JournalEntry::Encode(char* to) const {
  using record::StoreBigEndian;
  std::memcpy(to, key.topic.bytes().data(), key.topic.bytes().size());
  StoreBigEndian(key.partition.value(), to + 16);
  StoreBigEndian(point_round, to + 20);
  StoreBigEndian(segment_base.value(), to + 28);
  StoreBigEndian(static_cast<int32_t>(position), to + 36);
}

JournalEntry JournalEntry::Decode(const char* from) {
  using record::LoadBigEndian;
  std::array<uint8_t, 16> topic{};
  std::memcpy(topic.data(), from, topic.size());
  return {{TopicId(topic), PartitionIndex(LoadBigEndian<int32_t>(from + 16))},
          LoadBigEndian<int64_t>(from + 20),
          Offset(LoadBigEndian<int64_t>(from + 28)),
          LoadBigEndian<uint32_t>(from + 36)};
}

}  // namespace barnabas::log
