#include "storage/log/identity.h"

#include <charconv>
#include <cstdint>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"

namespace barnabas::log {
namespace {

constexpr std::string_view kFileName = "identity";
constexpr char kFormat[] = "format";
constexpr char kClusterId[] = "cluster_id";
constexpr char kNodeId[] = "node_id";
constexpr char kRole[] = "role";
constexpr char kDirectoryId[] = "directory_id";
constexpr char kFirstStartId[] = "first_start_id";

std::string PathIn(const std::string& directory) {
  return JoinPath(directory, kFileName);
}

std::optional<int32_t> ParseInt(const std::optional<std::string>& text) {
  if (!text.has_value()) return std::nullopt;
  int32_t value = 0;
  const char* const end = text->data() + text->size();
  const auto [at, error] = std::from_chars(text->data(), end, value);
  if (error != std::errc() || at != end) return std::nullopt;
  return value;
}

std::optional<Uuid> ParseUuid(const std::optional<std::string>& text) {
  return text.has_value() ? Uuid::Parse(*text) : std::nullopt;
}

absl::Status Incomplete(const std::string& path) {
  return MakeError(
      ErrorCode::kCorruptLog,
      absl::StrCat(path, " is damaged: a line is missing or invalid"),
      "restore the file from a copy; nothing was changed");
}

// Whether a directory to be formatted may contain this file.
bool MayExistBeforeFormat(std::string_view name) {
  return name == "identity.tmp" || name == "lost+found" || name == "lock";
}

std::string DescribeIdentity(const Identity& identity) {
  return absl::StrCat(identity.role, " ", identity.node_id.value(),
                      " of cluster ", identity.cluster_id.ToString());
}

absl::Status StoreIdentity(env::FileSystem* files, const std::string& directory,
                           const Identity& identity) {
  return ReplaceFile(
      files, directory, kFileName,
      SealText({{kFormat, absl::StrCat(identity.format_version)},
                {kClusterId, identity.cluster_id.ToString()},
                {kNodeId, identity.node_id.ToString()},
                {kRole, identity.role},
                {kDirectoryId, identity.directory_id.ToString()}}));
}

}  // namespace

absl::StatusOr<Identity> ReadIdentity(env::FileSystem* files,
                                      const std::string& directory) {
  const std::string path = PathIn(directory);
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   ReadSmallFile(files, path));
  if (!text.has_value()) {
    return MakeError(ErrorCode::kNotFormatted,
                     absl::StrCat(directory, " has no identity"),
                     "barnabas storage format");
  }
  ASSIGN_OR_RETURN(const KeyValues lines, OpenText(*text, path));
  const std::optional<int32_t> format = ParseInt(ValueOf(lines, kFormat));
  if (!format.has_value()) return Incomplete(path);
  // First, because the other lines may have a different meaning in other
  // versions.
  if (*format != kDirectoryFormatVersion && *format != kJournalFormatVersion) {
    return MakeError(ErrorCode::kUnsupportedFormat,
                     absl::StrCat(directory, " has format ", *format,
                                  ", this version supports up to format ",
                                  kJournalFormatVersion),
                     "start the version that wrote it; nothing was changed");
  }
  const std::optional<Uuid> cluster = ParseUuid(ValueOf(lines, kClusterId));
  const std::optional<int32_t> node = ParseInt(ValueOf(lines, kNodeId));
  const std::optional<std::string> role = ValueOf(lines, kRole);
  const std::optional<Uuid> id = ParseUuid(ValueOf(lines, kDirectoryId));
  if (!cluster || !node || !role || !id) return Incomplete(path);
  return Identity{*format, *cluster, NodeId(*node), *role, *id};
}

absl::Status WriteIdentity(env::FileSystem* files, const std::string& directory,
                           const Identity& identity) {
  absl::StatusOr<Identity> found = ReadIdentity(files, directory);
  if (found.ok()) found->format_version = identity.format_version;
  if (found.ok() && *found == identity) return absl::OkStatus();
  if (found.ok()) {
    return MakeError(ErrorCode::kWrongIdentity,
                     absl::StrCat(directory, " already belongs to ",
                                  DescribeIdentity(*found)),
                     "use another directory");
  }
  if (CodeOf(found.status()) != ErrorCode::kNotFormatted) {
    return found.status();
  }
  RETURN_IF_ERROR(files->CreateDirectory(directory));
  ASSIGN_OR_RETURN(const std::vector<std::string> names,
                   files->List(directory));
  for (const std::string& name : names) {
    if (MayExistBeforeFormat(name)) continue;
    return MakeError(
        ErrorCode::kDirectoryUnusable,
        absl::StrCat(directory, " is not empty: it contains ", name),
        "use an empty directory");
  }
  return StoreIdentity(files, directory, identity);
}

absl::Status WriteJournalFormat(env::FileSystem* files,
                                const std::string& directory,
                                Identity identity) {
  identity.format_version = kJournalFormatVersion;
  return StoreIdentity(files, directory, identity);
}

absl::Status RequireIdentity(const Identity& found, NodeId node_id,
                             const std::string& role,
                             std::optional<Uuid> cluster_id) {
  const bool fits = found.node_id == node_id && found.role == role &&
                    (!cluster_id || found.cluster_id == *cluster_id);
  if (fits) return absl::OkStatus();
  const std::string wanted =
      absl::StrCat(role, " ", node_id.value(),
                   cluster_id ? " of cluster " + cluster_id->ToString() : "");
  return MakeError(ErrorCode::kWrongIdentity,
                   absl::StrCat("the data directory belongs to ",
                                DescribeIdentity(found), ", not to ", wanted),
                   "use another directory for this node; nothing was changed");
}

absl::StatusOr<Uuid> ReadFirstStartId(env::FileSystem* files,
                                      const std::string& directory) {
  const std::string path = JoinPath(directory, kFirstStartFileName);
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   ReadSmallFile(files, path));
  if (!text.has_value()) return Uuid();
  const absl::StatusOr<KeyValues> lines = OpenText(*text, path);
  const std::optional<Uuid> id =
      lines.ok() ? ParseUuid(ValueOf(*lines, kFirstStartId)) : std::nullopt;
  if (id.has_value()) return *id;
  return MakeError(ErrorCode::kCorruptLog, absl::StrCat(path, " is damaged"),
                   "delete the file; the broker writes it again if the "
                   "controllers know this directory");
}

absl::Status WriteFirstStartId(env::FileSystem* files,
                               const std::string& directory, const Uuid& id) {
  return ReplaceFile(files, directory, kFirstStartFileName,
                     SealText({{kFirstStartId, id.ToString()}}));
}

}  // namespace barnabas::log
