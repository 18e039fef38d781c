#include "controller/quorum/commit_file.h"

#include <glog/logging.h>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"

namespace barnabas::quorum {
namespace {

constexpr char kCommitFileVersion[] = "1";

absl::StatusOr<KnownCommit> ReadCommitFile(env::FileSystem* files,
                                           const std::string& path) {
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   log::ReadSmallFile(files, path));
  ASSIGN_OR_RETURN(const log::KeyValues lines,
                   log::OpenText(text.value_or(""), path));
  const auto value = [&lines](const char* key) {
    return log::ValueOf(lines, key).value_or("");
  };
  int64_t index = 0;
  int32_t entry_term = 0;
  int32_t term = 0;
  if (value("version") != kCommitFileVersion ||
      !absl::SimpleAtoi(value("index"), &index) ||
      !absl::SimpleAtoi(value("entry_term"), &entry_term) ||
      !absl::SimpleAtoi(value("term"), &term)) {
    return MakeError(ErrorCode::kUnsupportedFormat,
                     path + " has another format");
  }
  return KnownCommit{{Term(entry_term), LogIndex(index)}, Term(term)};
}

}  // namespace

std::optional<KnownCommit> ReadKnownCommit(env::FileSystem* files,
                                           const std::string& directory) {
  const std::string path = directory + "/" + kCommitFileName;
  if (!files->Exists(path)) return std::nullopt;
  const absl::StatusOr<KnownCommit> read = ReadCommitFile(files, path);
  if (read.ok()) return *read;
  LOG(WARNING) << "The committed offset is taken from the leader: "
               << read.status().message();
  return std::nullopt;
}

absl::Status WriteKnownCommit(env::FileSystem* files,
                              const std::string& directory,
                              const KnownCommit& commit) {
  return log::ReplaceFile(
      files, directory, kCommitFileName,
      log::SealText({{"version", kCommitFileVersion},
                     {"index", commit.entry.index.ToString()},
                     {"entry_term", commit.entry.term.ToString()},
                     {"term", commit.term.ToString()}}));
}

}  // namespace barnabas::quorum
