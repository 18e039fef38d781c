#include "storage/log/set_aside.h"

#include <algorithm>
#include <memory>
#include <tuple>
#include <vector>

#include "glog/logging.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/log/file_names.h"
#include "storage/log/format.h"

namespace barnabas::log {
namespace {

struct SetAsideEntry {
  int64_t created_ms = 0;
  std::string path;
  std::vector<std::string> files;
  int64_t bytes = 0;
};

absl::StatusOr<SetAsideEntry> ExamineEntry(env::FileSystem* files,
                                           const std::string& path) {
  SetAsideEntry entry{.path = path, .files = {}};
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(path));
  for (const std::string& name : names) {
    const std::string inner = JoinPath(path, name);
    if (files->IsDirectory(inner)) continue;
    ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                     files->Open(inner, env::OpenMode::kRead));
    ASSIGN_OR_RETURN(const int64_t size, file->Size());
    entry.bytes += size;
    if (name != kCauseFileName) {
      entry.files.push_back(inner);
      continue;
    }
    ASSIGN_OR_RETURN(entry.created_ms, file->ModifiedMs());
  }
  // It is deleted last, so that an interrupted deletion is completed.
  entry.files.push_back(JoinPath(path, kCauseFileName));
  return entry;
}

}  // namespace

absl::Status CopyBatches(const PartitionLog& log, Offset from,
                         env::FileSystem* files, const std::string& entry) {
  ASSIGN_OR_RETURN(const std::unique_ptr<env::File> file,
                   files->Open(JoinPath(entry, FileName(from, kLogSuffix)),
                               env::OpenMode::kTruncate));
  const Offset end = log.facts().log_end;
  std::string buffer;
  int64_t position = 0;
  while (from < end) {
    ASSIGN_OR_RETURN(const ReadOutcome read,
                     log.Read(from, end, kMiB, nullptr, [&buffer](size_t size) {
                       buffer.resize(size);
                       return buffer.data();
                     }));
    if (read.bytes.empty()) break;
    RETURN_IF_ERROR(file->WriteAt(position, {read.bytes}));
    position += static_cast<int64_t>(read.bytes.size());
    from = read.next_offset;
  }
  RETURN_IF_ERROR(file->Sync());
  return files->SyncDirectory(entry);
}

absl::Status LimitSetAside(env::FileSystem* files, const std::string& folder,
                           int64_t bytes_max) {
  if (!files->IsDirectory(folder)) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::vector<std::string> names, files->List(folder));
  std::vector<SetAsideEntry> entries;
  int64_t bytes = 0;
  for (const std::string& name : names) {
    const std::string path = JoinPath(folder, name);
    if (!files->Exists(JoinPath(path, kCauseFileName))) continue;
    ASSIGN_OR_RETURN(entries.emplace_back(), ExamineEntry(files, path));
    bytes += entries.back().bytes;
  }
  std::sort(entries.begin(), entries.end(), [](const auto& a, const auto& b) {
    return std::tie(a.created_ms, a.path) < std::tie(b.created_ms, b.path);
  });
  size_t count = entries.size();
  for (const SetAsideEntry& entry : entries) {
    if (bytes <= bytes_max && count <= kSetAsideEntriesMax) break;
    LOG(WARNING) << entry.path << " is deleted: " << folder << " has " << bytes
                 << " bytes in " << count << " entries, and its limits are "
                 << bytes_max << " and " << kSetAsideEntriesMax;
    for (const std::string& path : entry.files) {
      RETURN_IF_ERROR(files->RemoveFile(path));
    }
    RETURN_IF_ERROR(files->RemoveDirectory(entry.path));
    bytes -= entry.bytes;
    --count;
  }
  return absl::OkStatus();
}

}  // namespace barnabas::log
