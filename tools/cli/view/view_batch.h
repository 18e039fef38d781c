// ViewBatch: applies a batch of records to a view, and finds those that fail.
//
// If a statement fails, it undoes the batch and applies each half separately,
// down to single records. It blames no record for a failure of the file, or for
// a statement that also fails without records.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_BATCH_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_BATCH_H_

#include <functional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/view/view_file.h"

namespace barnabas::cli {

struct FailedRecord {
  client::ConsumerPartition partition;
  const record::RecordView& record;
  absl::Status cause;

  // For example "orders[3] offset 17".
  std::string Label() const;
};

class ViewBatch {
 public:
  // The batch continues without the record, unless this returns an error.
  using OnFailure = std::function<absl::Status(const FailedRecord&)>;

  // `file` and `chunks` must outlive the batch.
  ViewBatch(ViewFile* file, const std::vector<ReadChunk>* chunks,
            OnFailure on_failure);

  // Call it within a transaction, and roll that back after an error.
  absl::Status Apply() { return ApplyRange(0, begins_.back()); }

 private:
  struct Attempt {
    absl::Status failure;
    // The extended result code of SQLite.
    int code = 0;
  };

  // The records are numbered through all chunks.
  std::vector<ReadChunk> Slice(size_t begin, size_t end) const;
  absl::Status ApplyRange(size_t begin, size_t end);
  // Keeps the changes only if there are records and all statements succeed. A
  // failure that no value can cause is an error.
  absl::StatusOr<Attempt> Try(const std::vector<ReadChunk>& part);

  ViewFile& file_;
  const std::vector<ReadChunk>& chunks_;
  const OnFailure on_failure_;
  // The number of the first record of each chunk, and then the total.
  std::vector<size_t> begins_ = {0};
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_BATCH_H_
