#include "broker/partition/batch_cache.h"

#include <algorithm>
#include <array>

#include "absl/container/inlined_vector.h"

namespace barnabas::broker {

// Counts the memory of a keeper for as long as it holds it.
class BatchCache::Memory {
 public:
  Memory(const ProducedBatch& batch, std::shared_ptr<std::atomic<int64_t>> held)
      : keeper_(batch.keeper),
        bytes_(batch.keeper_bytes),
        held_(std::move(held)) {
    *held_ += bytes_;
  }
  ~Memory() { *held_ -= bytes_; }
  Memory(const Memory&) = delete;
  Memory& operator=(const Memory&) = delete;

  const void* keeper() const { return keeper_.get(); }
  int64_t bytes() const { return bytes_; }

 private:
  const std::shared_ptr<const void> keeper_;
  const int64_t bytes_;
  const std::shared_ptr<std::atomic<int64_t>> held_;
};

struct BatchCache::Batch {
  Batch(const record::BatchHeader& stored, const ProducedBatch& produced)
      : size(stored.SizeBytes()), next(stored.NextOffset()) {
    stored.Write(header.data());
    pieces.emplace_back(header.data(), header.size());
    size_t skip = header.size();
    for (const std::string_view slice : produced.slices) {
      if (slice.size() > skip) pieces.push_back(slice.substr(skip));
      skip -= std::min(skip, slice.size());
    }
  }
  Batch(const Batch&) = delete;
  Batch& operator=(const Batch&) = delete;

  const int64_t size;
  const Offset next;
  std::array<char, record::kBatchHeaderBytes> header{};
  absl::InlinedVector<std::string_view, 8> pieces;
  std::shared_ptr<const Memory> memory;
};

BatchCache::Term BatchCache::NewTerm() {
  absl::MutexLock lock(&mutex_);
  return ++last_term_;
}

bool BatchCache::Add(Term term, const record::BatchHeader& stored,
                     const ProducedBatch& batch) {
  if (stored.SizeBytes() < options_.batch_bytes_min ||
      batch.keeper_bytes <= 0 || batch.keeper_bytes > options_.bytes_max / 4 ||
      held_bytes() + batch.keeper_bytes > 2 * options_.bytes_max) {
    return false;
  }
  const auto cached = std::make_shared<Batch>(stored, batch);
  // Their memory is freed after the lock.
  std::vector<std::shared_ptr<const Batch>> removed;
  absl::MutexLock lock(&mutex_);
  const Key key(term, stored.base_offset.value());
  if (!batches_.try_emplace(key, cached).second) return false;
  order_.push_back(key);
  auto& [memory, count] = memories_[batch.keeper.get()];
  if (++count == 1) {
    memory = std::make_shared<Memory>(batch, held_bytes_);
    bytes_ += memory->bytes();
  }
  cached->memory = memory;
  while (bytes_ > options_.bytes_max) removed.push_back(RemoveOldest());
  return true;
}

std::shared_ptr<const BatchCache::Batch> BatchCache::RemoveOldest() {
  std::shared_ptr<const Batch> oldest =
      std::move(batches_.extract(order_.front()).mapped());
  order_.pop_front();
  const auto memory = memories_.find(oldest->memory->keeper());
  if (--memory->second.second == 0) {
    memories_.erase(memory);
    bytes_ -= oldest->memory->bytes();
  }
  return oldest;
}

CachedBatches BatchCache::Read(Term term, Offset from, Offset end,
                               int64_t bytes_max) const {
  CachedBatches read;
  read.next = from;
  absl::MutexLock lock(&mutex_);
  while (true) {
    const auto found = batches_.find(Key(term, read.next.value()));
    if (found == batches_.end()) return read;
    const std::shared_ptr<const Batch>& batch = found->second;
    if (batch->next > end ||
        (!read.empty() && read.bytes + batch->size > bytes_max)) {
      return read;
    }
    for (const std::string_view piece : batch->pieces) {
      read.pieces.push_back({piece, batch});
    }
    read.bytes += batch->size;
    read.next = batch->next;
  }
}

void BatchCache::Clear() {
  std::vector<std::shared_ptr<const Batch>> removed;
  absl::MutexLock lock(&mutex_);
  while (!order_.empty()) removed.push_back(RemoveOldest());
}

}  // namespace barnabas::broker
