#include "storage/log/guessed_end.h"

#include <cstdint>
#include <limits>
#include <optional>
#include <string_view>

#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/file_names.h"
#include "storage/log/offset_file.h"

namespace barnabas::log {
namespace {

constexpr std::string_view kGuessedEndFileName = "guessed-end";

absl::Status LimitGuessedEnd(env::FileSystem* files,
                             const std::string& directory, Offset end) {
  ASSIGN_OR_RETURN(const Offset recorded, ReadGuessedEnd(files, directory));
  if (recorded <= end) return absl::OkStatus();
  return end == Offset(0)
             ? files->RemoveFile(JoinPath(directory, kGuessedEndFileName))
             : WriteOffsetFile(files, directory, kGuessedEndFileName, end);
}

}  // namespace

absl::StatusOr<Offset> ReadGuessedEnd(env::FileSystem* files,
                                      const std::string& directory) {
  const auto stored = ReadOffsetFile(files, directory, kGuessedEndFileName);
  if (CodeOf(stored.status()) == ErrorCode::kCorruptLog) {
    LOG(WARNING) << stored.status().message()
                 << "; until the log is repaired, its damaged transactions "
                    "count as having no known outcome";
    return Offset(std::numeric_limits<int64_t>::max());
  }
  RETURN_IF_ERROR(stored.status());
  return stored->value_or(Offset(0));
}

absl::Status RaiseGuessedEnd(env::FileSystem* files,
                             const std::string& directory, Offset end) {
  ASSIGN_OR_RETURN(const Offset recorded, ReadGuessedEnd(files, directory));
  if (end <= recorded) return absl::OkStatus();
  return WriteOffsetFile(files, directory, kGuessedEndFileName, end);
}

void LowerGuessedEnd(env::FileSystem* files, const std::string& directory,
                     Offset end) {
  const absl::Status lowered = LimitGuessedEnd(files, directory, end);
  LOG_IF(WARNING, !lowered.ok())
      << "The log " << directory << " keeps its outdated file "
      << kGuessedEndFileName << ": " << lowered.message();
}

}  // namespace barnabas::log
