#include "tools/cli/view/view_batch.h"

#include <sqlite3.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {

std::string FailedRecord::Label() const {
  return absl::StrCat(PartitionLabel(partition), " offset ",
                      record.offset.value());
}

ViewBatch::ViewBatch(ViewFile* file, const std::vector<ReadChunk>* chunks,
                     OnFailure on_failure)
    : file_(*file), chunks_(*chunks), on_failure_(std::move(on_failure)) {
  for (const ReadChunk& chunk : chunks_)
    begins_.push_back(begins_.back() + chunk.records.size());
}

std::vector<ReadChunk> ViewBatch::Slice(size_t begin, size_t end) const {
  std::vector<ReadChunk> part;
  size_t index = std::ranges::upper_bound(begins_, begin) - begins_.begin() - 1;
  for (; begin < end; ++index) {
    ReadChunk& chunk = part.emplace_back(chunks_[index]);
    chunk.records = chunk.records.subspan(begin - begins_[index], end - begin);
    begin += chunk.records.size();
  }
  return part;
}

absl::StatusOr<ViewBatch::Attempt> ViewBatch::Try(
    const std::vector<ReadChunk>& part) {
  Database& database = file_.database();
  RETURN_IF_ERROR(file_.catalog().access().on_read(0));
  RETURN_IF_ERROR(database.Execute("SAVEPOINT batch"));
  Attempt attempt{file_.Apply(part),
                  sqlite3_extended_errcode(database.handle())};
  const int code = sqlite3_errcode(database.handle());
  const bool of_values =
      CodeOf(attempt.failure) == ErrorCode::kInvalidRequest &&
      (code == SQLITE_ERROR || code == SQLITE_CONSTRAINT ||
       code == SQLITE_MISMATCH || code == SQLITE_TOOBIG);
  if (!of_values || sqlite3_get_autocommit(database.handle()) != 0)
    RETURN_IF_ERROR(attempt.failure);
  RETURN_IF_ERROR(database.Execute(attempt.failure.ok() && !part.empty()
                                       ? "RELEASE batch"
                                       : "ROLLBACK TO batch; RELEASE batch"));
  return attempt;
}

absl::Status ViewBatch::ApplyRange(size_t begin, size_t end) {
  if (begin == end) return absl::OkStatus();
  const std::vector<ReadChunk> part = Slice(begin, end);
  ASSIGN_OR_RETURN(const Attempt attempt, Try(part));
  if (attempt.failure.ok()) return absl::OkStatus();
  if (end - begin > 1) {
    const size_t middle = begin + (end - begin) / 2;
    RETURN_IF_ERROR(ApplyRange(begin, middle));
    return ApplyRange(middle, end);
  }
  // An aggregate of no records is NULL or 0, which these constraints may refuse
  // in a correct view.
  if (attempt.code != SQLITE_CONSTRAINT_NOTNULL &&
      attempt.code != SQLITE_CONSTRAINT_CHECK) {
    ASSIGN_OR_RETURN(const Attempt without, Try({}));
    if (without.failure == attempt.failure)
      return WithPrefix(attempt.failure,
                        "the view also fails without new records");
  }
  return on_failure_({part[0].partition, part[0].records[0], attempt.failure});
}

}  // namespace barnabas::cli
