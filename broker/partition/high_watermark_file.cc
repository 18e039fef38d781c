#include "broker/partition/high_watermark_file.h"

#include <glog/logging.h>

#include <cstdint>
#include <tuple>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/checkpoint_file.h"
#include "storage/log/file_names.h"

namespace barnabas::broker {
namespace {

constexpr char kBootKey[] = "boot";

using StoredMarks = std::pair<HighWatermarkFile::Marks, std::string>;

std::optional<replica::CommitMark> ParseMark(const std::string& text) {
  const size_t colon = text.find(':');
  int64_t offset = 0;
  int32_t epoch = kNoLeaderEpoch.value();
  if (!absl::SimpleAtoi(text.substr(0, colon), &offset) || offset < 0 ||
      (colon != std::string::npos &&
       !absl::SimpleAtoi(text.substr(colon + 1), &epoch))) {
    return std::nullopt;
  }
  return replica::CommitMark{Offset(offset), LeaderEpoch(epoch)};
}

absl::StatusOr<std::optional<StoredMarks>> Read(env::FileSystem* files,
                                                const std::string& path) {
  ASSIGN_OR_RETURN(const std::optional<std::string> text,
                   log::ReadSmallFile(files, path));
  if (!text.has_value()) return std::nullopt;
  ASSIGN_OR_RETURN(const log::KeyValues lines, log::OpenText(*text, path));
  StoredMarks stored;
  for (const auto& [name, value] : lines) {
    if (name == kBootKey) {
      stored.second = value;
      continue;
    }
    const std::optional<TopicPartition> key = TopicPartition::Parse(name);
    const std::optional<replica::CommitMark> mark = ParseMark(value);
    if (!key.has_value() || !mark.has_value()) {
      return MakeError(ErrorCode::kCorruptLog,
                       path + " contains a line that is no high watermark",
                       "report this with the file");
    }
    stored.first.emplace(*key, *mark);
  }
  return stored;
}

}  // namespace

HighWatermarkFile::HighWatermarkFile(env::FileSystem* files,
                                     std::string directory)
    : files_(files), directory_(std::move(directory)) {
  absl::StatusOr<std::optional<StoredMarks>> read =
      Read(files_, log::JoinPath(directory_, kHighWatermarksFileName));
  LOG_IF(ERROR, !read.ok())
      << "The high watermarks of the last stop are unknown, and leaders with "
         "too few in-sync replicas cannot serve records yet: "
      << read.status().message();
  if (!read.ok() || !read->has_value()) return;
  exists_ = true;
  saved_ = *std::move(read);
  std::tie(marks_, boot_id_) = *saved_;
}

absl::Status HighWatermarkFile::Save(const Marks& marks,
                                     const std::string& boot_id) {
  absl::MutexLock lock(&mutex_);
  if (saved_.has_value() && saved_->first == marks &&
      saved_->second == boot_id) {
    return absl::OkStatus();
  }
  log::KeyValues lines;
  lines.reserve(marks.size() + 1);
  for (const auto& [key, mark] : marks) {
    std::string value = mark.end.ToString();
    if (mark.epoch != kNoLeaderEpoch) value += ":" + mark.epoch.ToString();
    lines.emplace_back(key.ToString(), std::move(value));
  }
  if (!boot_id.empty()) lines.emplace_back(kBootKey, boot_id);
  RETURN_IF_ERROR(log::ReplaceFile(files_, directory_, kHighWatermarksFileName,
                                   log::SealText(lines)));
  saved_.emplace(marks, boot_id);
  return absl::OkStatus();
}

}  // namespace barnabas::broker
