// MemoryOffsetStore: a model of OffsetStore for tests on one thread.
//
// A copy of the object is a copy of the store's folder. LoseNewest is a crash.
#ifndef BARNABAS_TESTS_STORAGE_OFFSETS_MEMORY_OFFSET_STORE_H_
#define BARNABAS_TESTS_STORAGE_OFFSETS_MEMORY_OFFSET_STORE_H_

#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/offsets/offset_store.h"

namespace barnabas::offsets {

class MemoryOffsetStore final : public OffsetStore {
 public:
  absl::StatusOr<std::optional<std::string>> Get(
      PartitionIndex partition, std::string_view key) const override;
  absl::Status Scan(PartitionIndex partition, std::string_view prefix,
                    std::string_view from_key, Visitor visit) const override;
  absl::StatusOr<AppliedPositions> Positions() const override;
  absl::Status Apply(PartitionIndex partition,
                     const std::vector<Change>& changes,
                     const AppliedPosition& position) override;
  absl::Status Clear(PartitionIndex partition) override;

  // The number of writes that can be lost.
  size_t unflushed() const { return undo_.size(); }
  void Flush() { undo_.clear(); }
  // Takes back the last `writes` writes, at most unflushed().
  void LoseNewest(size_t writes);
  // All reads and writes return `status` from now on, unless it is OK.
  void FailWith(absl::Status status) { failure_ = std::move(status); }

 private:
  // The state before a write.
  struct Undo {
    PartitionIndex partition;
    std::optional<AppliedPosition> position;
    std::vector<Change> rows;
  };

  // Returns the change that takes `change` back.
  Change Exchange(PartitionIndex partition, const Change& change);

  std::map<std::pair<PartitionIndex, std::string>, std::string> rows_;
  AppliedPositions positions_;
  std::vector<Undo> undo_;
  absl::Status failure_;
};

}  // namespace barnabas::offsets

#endif  // BARNABAS_TESTS_STORAGE_OFFSETS_MEMORY_OFFSET_STORE_H_
