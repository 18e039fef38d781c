// Small files that are replaced atomically.
//
// ReplaceFile writes a temporary file, syncs it, renames it over the old one
// and syncs the directory. After a crash the file has either the old or the new
// contents (S9). SealText and OpenText add and check a checksum line below
// "key=value" lines, so that flipped bits are detected (S4).
//
// Errors: those of env::FileSystem; CORRUPT_LOG from OpenText, and for files
// above kSmallFileBytesMax.
#ifndef BARNABAS_STORAGE_LOG_CHECKPOINT_FILE_H_
#define BARNABAS_STORAGE_LOG_CHECKPOINT_FILE_H_

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"

namespace barnabas::log {

// Replaces `directory`/`name` with `contents` durably. The next call overwrites
// the temporary file of an interrupted one. Only its owner may read a `secret`
// file.
absl::Status ReplaceFile(env::FileSystem* files, const std::string& directory,
                         std::string_view name, std::string_view contents,
                         bool secret = false);

// Like ReplaceFile, but keeps a file that already has these contents.
absl::Status ReplaceFileIfDifferent(env::FileSystem* files,
                                    const std::string& directory,
                                    std::string_view name,
                                    std::string_view contents);

// Writes `contents` into a file that exists and is empty, without a sync. A
// crash may leave any part of them, so the reader must be able to rebuild the
// file. ReplaceFileIfDifferent must follow, and reports the errors. It needs no
// rename then, and no sync of its own if a shared sync came between the calls.
void PrefillEmptyFile(env::FileSystem* files, const std::string& directory,
                      std::string_view name, std::string_view contents);

// Returns whether an error is temporary: a full disk, or no free file
// descriptor. Any other write error may mean lost data (S6).
bool IsTemporary(const absl::Status& status);

// Returns the contents of a file, or nullopt if it does not exist.
absl::StatusOr<std::optional<std::string>> ReadSmallFile(
    env::FileSystem* files, const std::string& path);

using KeyValues = std::vector<std::pair<std::string, std::string>>;

// Returns "key=value" lines and a line "checksum=<8 hex digits>". Keys and
// values must not contain '\n', and keys no '='.
std::string SealText(const KeyValues& lines);

// Returns the lines of such a text, or CORRUPT_LOG with `path` if the checksum
// is wrong.
absl::StatusOr<KeyValues> OpenText(std::string_view text,
                                   const std::string& path);

// Returns the value of `key`, or nullopt.
std::optional<std::string> ValueOf(const KeyValues& lines,
                                   std::string_view key);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_CHECKPOINT_FILE_H_
