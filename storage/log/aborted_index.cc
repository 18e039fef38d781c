#include "storage/log/aborted_index.h"

#include <algorithm>
#include <cstdint>
#include <tuple>

#include "storage/record/byte_order.h"
#include "storage/record/crc32c.h"

namespace barnabas::log {
namespace {

constexpr size_t kAbortedEntryBytes = 34;
constexpr size_t kAbortedTrailerBytes = 12;

AbortedList::const_iterator FirstEndedFrom(const AbortedList& entries,
                                           Offset offset) {
  return std::partition_point(entries.begin(), entries.end(),
                              [offset](const AbortedTransaction& each) {
                                return each.marker < offset;
                              });
}

}  // namespace

void AbortedIndex::Add(const AbortedTransaction& entry) {
  absl::MutexLock lock(&mutex_);
  entries_.push_back(entry);
  empty_ = false;
}

AbortedList AbortedIndex::Overlapping(OffsetRange range) const {
  AbortedList found;
  if (empty_ || range.Empty()) return found;
  absl::ReaderMutexLock lock(&mutex_);
  for (auto each = FirstEndedFrom(entries_, range.begin);
       each != entries_.end(); ++each) {
    if (each->first < range.end) found.push_back(*each);
    if (each->stable >= range.end) break;
  }
  return found;
}

AbortedList AbortedIndex::EndedIn(OffsetRange range) const {
  if (range.Empty()) return {};
  absl::ReaderMutexLock lock(&mutex_);
  return {FirstEndedFrom(entries_, range.begin),
          FirstEndedFrom(entries_, range.end)};
}

std::shared_ptr<AbortedIndex> AbortedIndex::Without(
    absl::FunctionRef<bool(const AbortedTransaction&)> removed) const {
  absl::ReaderMutexLock lock(&mutex_);
  AbortedList kept = entries_;
  std::erase_if(kept, removed);
  return std::make_shared<AbortedIndex>(std::move(kept));
}

AbortedBatches::AbortedBatches(AbortedList aborted)
    : aborted_(std::move(aborted)) {
  std::sort(aborted_.begin(), aborted_.end(), [](const auto& a, const auto& b) {
    return std::pair(a.producer, a.marker) < std::pair(b.producer, b.marker);
  });
}

bool AbortedBatches::Contains(const record::BatchHeader& header) const {
  return header.InTransaction() && !header.IsControl() &&
         Contains(header.producer_id, header.base_offset);
}

bool AbortedBatches::Contains(ProducerId producer, Offset offset) const {
  const std::pair batch(producer, offset);
  const auto next = std::partition_point(
      aborted_.begin(), aborted_.end(), [&](const AbortedTransaction& each) {
        return std::pair(each.producer, each.marker) < batch;
      });
  return next != aborted_.end() && next->producer == producer &&
         next->first <= offset;
}

AbortedList MergeAborted(AbortedList own, const AbortedList& earlier) {
  own.insert(own.end(), earlier.begin(), earlier.end());
  std::sort(own.begin(), own.end(), [](const auto& a, const auto& b) {
    return std::tie(a.marker, a.producer, a.first) <
           std::tie(b.marker, b.producer, b.first);
  });
  AbortedList merged;
  for (const AbortedTransaction& each : own) {
    if (merged.empty() || merged.back().marker != each.marker ||
        merged.back().producer != each.producer)
      merged.push_back(each);
    merged.back().stable = std::min(merged.back().stable, each.stable);
  }
  Offset lowest(INT64_MAX);
  for (auto each = merged.rbegin(); each != merged.rend(); ++each) {
    each->stable = std::min(each->stable, lowest);
    lowest = std::min(lowest, each->first);
  }
  return merged;
}

std::string EncodeAborted(const AbortedFile& file) {
  std::string bytes(file.entries.size() * kAbortedEntryBytes +
                        kAbortedTrailerBytes +
                        (file.owner.has_value() ? sizeof(uint32_t) : 0),
                    '\0');
  char* at = bytes.data();
  for (const AbortedTransaction& entry : file.entries) {
    record::StoreBigEndian(entry.producer.value(), at + 2);
    record::StoreBigEndian(entry.first.value(), at + 10);
    record::StoreBigEndian(entry.marker.value(), at + 18);
    record::StoreBigEndian(entry.stable.value(), at + 26);
    at += kAbortedEntryBytes;
  }
  record::StoreBigEndian(file.end.value(), at);
  if (file.owner.has_value()) record::StoreBigEndian(*file.owner, at + 8);
  const size_t checked = bytes.size() - 4;
  record::StoreBigEndian(
      record::Crc32c(std::string_view(bytes.data(), checked)),
      bytes.data() + checked);
  return bytes;
}

std::optional<AbortedFile> DecodeAborted(std::string_view bytes) {
  const size_t trailer_bytes = bytes.size() % kAbortedEntryBytes;
  const bool has_owner =
      trailer_bytes == kAbortedTrailerBytes + sizeof(uint32_t);
  if (!has_owner && trailer_bytes != kAbortedTrailerBytes) return std::nullopt;
  const char* const trailer = bytes.data() + bytes.size() - trailer_bytes;
  if (record::LoadBigEndian<uint32_t>(trailer + trailer_bytes - 4) !=
      record::Crc32c(bytes.substr(0, bytes.size() - 4)))
    return std::nullopt;
  const auto load = [](const char* at) {
    return record::LoadBigEndian<int64_t>(at);
  };
  AbortedFile file{{}, Offset(load(trailer))};
  if (has_owner) file.owner = record::LoadBigEndian<uint32_t>(trailer + 8);
  for (const char* at = bytes.data(); at < trailer; at += kAbortedEntryBytes) {
    file.entries.push_back({ProducerId(load(at + 2)), Offset(load(at + 10)),
                            Offset(load(at + 18)), Offset(load(at + 26))});
  }
  return file;
}

}  // namespace barnabas::log
