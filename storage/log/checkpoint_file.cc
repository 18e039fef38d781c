#include "storage/log/checkpoint_file.h"

#include <cstdint>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"
#include "storage/record/crc32c.h"

namespace barnabas::log {
namespace {

constexpr std::string_view kChecksumKey = "checksum=";

absl::Status DamagedCheckpoint(const std::string& path, std::string_view why) {
  return MakeError(ErrorCode::kCorruptLog,
                   absl::StrCat(path, " is damaged: ", AsAbsl(why)),
                   "restore the file from a copy; nothing was changed");
}

std::string ChecksumLine(std::string_view body) {
  return absl::StrFormat("checksum=%08x\n", record::Crc32c(body));
}

}  // namespace

bool IsTemporary(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  return code == ErrorCode::kDiskFull || code == ErrorCode::kLimitExceeded;
}

absl::Status ReplaceFile(env::FileSystem* files, const std::string& directory,
                         std::string_view name, std::string_view contents,
                         bool secret) {
  const std::string path = JoinPath(directory, name);
  const std::string temporary = absl::StrCat(path, AsAbsl(kTemporarySuffix));
  {
    ASSIGN_OR_RETURN(std::unique_ptr<env::File> file,
                     files->Open(temporary, env::OpenMode::kTruncate));
    if (secret) RETURN_IF_ERROR(file->MakePrivate());
    const std::string_view parts[] = {contents};
    RETURN_IF_ERROR(file->WriteAt(0, parts));
    // Sync before the rename, so that the name never refers to missing data.
    RETURN_IF_ERROR(file->Sync());
  }
  RETURN_IF_ERROR(files->Rename(temporary, path));
  return files->SyncDirectory(directory);
}

absl::Status ReplaceFileIfDifferent(env::FileSystem* files,
                                    const std::string& directory,
                                    std::string_view name,
                                    std::string_view contents) {
  const std::string path = JoinPath(directory, name);
  const absl::StatusOr<std::optional<std::string>> stored =
      ReadSmallFile(files, path);
  if (!stored.ok() || *stored != contents) {
    return ReplaceFile(files, directory, name, contents);
  }
  // The file may be prefilled, also by a process that was killed since.
  ASSIGN_OR_RETURN(std::unique_ptr<env::File> kept,
                   files->Open(path, env::OpenMode::kReadWrite));
  RETURN_IF_ERROR(kept->Sync());
  kept.reset();
  // An earlier replacement may have ended before its last step.
  return files->SyncDirectory(directory);
}

void PrefillEmptyFile(env::FileSystem* files, const std::string& directory,
                      std::string_view name, std::string_view contents) {
  const absl::StatusOr<std::unique_ptr<env::File>> file =
      files->Open(JoinPath(directory, name), env::OpenMode::kReadWrite);
  if (!file.ok() || (*file)->Size().value_or(-1) != 0) return;
  // After an error the contents differ, so the file is replaced.
  (*file)->WriteAt(0, {contents}).IgnoreError();
}

absl::StatusOr<std::optional<std::string>> ReadSmallFile(
    env::FileSystem* files, const std::string& path) {
  absl::StatusOr<std::unique_ptr<env::File>> file =
      files->Open(path, env::OpenMode::kRead);
  if (absl::IsNotFound(file.status())) return std::nullopt;
  RETURN_IF_ERROR(file.status());
  ASSIGN_OR_RETURN(const int64_t size, (*file)->Size());
  if (size > kSmallFileBytesMax) {
    return DamagedCheckpoint(path, absl::StrCat("it has ", size, " bytes"));
  }
  std::string contents(static_cast<size_t>(size), '\0');
  ASSIGN_OR_RETURN(const size_t got,
                   (*file)->ReadAt(0, contents.size(), contents.data()));
  contents.resize(got);
  return contents;
}

std::string SealText(const KeyValues& lines) {
  std::string text;
  for (const auto& [key, value] : lines) {
    absl::StrAppend(&text, key, "=", value, "\n");
  }
  return text + ChecksumLine(text);
}

absl::StatusOr<KeyValues> OpenText(std::string_view text,
                                   const std::string& path) {
  const size_t at = text.rfind(kChecksumKey);
  if (at == std::string_view::npos) {
    return DamagedCheckpoint(path, "its checksum line is missing");
  }
  const std::string_view body = text.substr(0, at);
  if (text.substr(at) != ChecksumLine(body)) {
    return DamagedCheckpoint(path, "its checksum does not match");
  }
  KeyValues lines;
  std::string_view rest = body;
  while (!rest.empty()) {
    const size_t end = rest.find('\n');
    const std::string_view line = rest.substr(0, end);
    const size_t equals = line.find('=');
    if (end == std::string_view::npos || equals == std::string_view::npos) {
      return DamagedCheckpoint(path, "a line does not have the form key=value");
    }
    lines.emplace_back(line.substr(0, equals), line.substr(equals + 1));
    rest.remove_prefix(end + 1);
  }
  return lines;
}

std::optional<std::string> ValueOf(const KeyValues& lines,
                                   std::string_view key) {
  for (const auto& [name, value] : lines) {
    if (name == key) return value;
  }
  return std::nullopt;
}

}  // namespace barnabas::log
