#include "tools/mirror/queue_position.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "storage/record/crc32c.h"

namespace barnabas::mirror {
namespace {

// Brokers have this prefix in broker/queue/queue_types.h.
constexpr char kPositionGroupPrefix[] = "__barnabas.standby.";
constexpr char kPositionFormat[] = "1";
constexpr char kRemovedPosition[] = "removed";
// Programs that do not know this mark read it as the sign of the number.
constexpr char kRequeuedMark[] = "+";

}  // namespace

std::string PositionGroupOf(const std::string& queue) {
  std::string group = kPositionGroupPrefix + queue;
  if (group.size() <= kGroupNameBytesMax) return group;
  const std::string checksum =
      absl::StrCat("~", absl::Hex(record::Crc32c(queue), absl::kZeroPad8));
  size_t size = kGroupNameBytesMax - checksum.size();
  // A byte of the form 10xxxxxx continues a character.
  while ((static_cast<uint8_t>(group[size]) & 0xc0) == 0x80) --size;
  return group.substr(0, size) + checksum;
}

bool IsPositionGroup(const std::string& group) {
  return group.starts_with(kPositionGroupPrefix);
}

std::string QueueOfRedriveGroup(const std::string& group) {
  absl::string_view queue = group;
  return absl::ConsumeSuffix(&queue, ".redrive") ? std::string(queue) : "";
}

int64_t UnfinishedCountOf(const v1::QueueProgress& progress) {
  const int64_t unread = progress.end_offset() - progress.next_offset();
  return progress.backlog() - unread + progress.leased() + progress.delayed() +
         progress.dead();
}

QueuePosition PositionOf(const v1::QueueProgress& progress) {
  QueuePosition position{.next = progress.next_offset()};
  for (const v1::UnfinishedRecord& record : progress.records()) {
    if (std::ssize(position.unfinished) == kUnfinishedOffsetsMax) break;
    position.unfinished.push_back(record.offset());
    if (record.requeued()) position.requeued.push_back(record.offset());
  }
  // The first unlisted record can be anywhere after the last listed one.
  if (std::ssize(position.unfinished) < UnfinishedCountOf(progress))
    position.next = position.unfinished.empty()
                        ? progress.start_offset()
                        : position.unfinished.back() + 1;
  return position;
}

CommittedOffset EncodePosition(const QueuePosition& position,
                               int64_t generation) {
  std::string text = absl::StrCat(kPositionFormat, ":", generation, ":");
  if (position.removed) return {0, text + kRemovedPosition};
  int64_t previous = 0;
  const char* separator = "";
  for (const int64_t offset : position.unfinished) {
    const bool requeued = std::ranges::binary_search(position.requeued, offset);
    absl::StrAppend(&text, separator, requeued ? kRequeuedMark : "",
                    offset - previous);
    previous = offset;
    separator = ",";
  }
  return {position.next, text};
}

absl::StatusOr<std::optional<QueuePosition>> DecodePosition(
    const CommittedOffset& committed, int64_t generation) {
  const auto malformed = [] {
    return MakeError(ErrorCode::kWrongMirrorState,
                     "the stored position has an unknown format",
                     "use the version of barnabas that the runners have");
  };
  const std::vector<absl::string_view> parts =
      absl::StrSplit(committed.metadata, ':');
  int64_t stored = 0;
  if (parts.size() != 3 || parts[0] != kPositionFormat ||
      !absl::SimpleAtoi(parts[1], &stored))
    return malformed();
  if (stored != generation) return std::nullopt;
  if (parts[2] == kRemovedPosition) return QueuePosition{.removed = true};
  QueuePosition position{.next = committed.offset};
  if (parts[2].empty()) return position;
  int64_t offset = 0;
  for (const absl::string_view part : absl::StrSplit(parts[2], ',')) {
    int64_t distance = 0;
    if (!absl::SimpleAtoi(part, &distance) ||
        distance < (position.unfinished.empty() ? 0 : 1))
      return malformed();
    // A checkpoint limits `next` to the end of the copy.
    if (distance >= position.next - offset) break;
    offset += distance;
    position.unfinished.push_back(offset);
    if (absl::StartsWith(part, kRequeuedMark))
      position.requeued.push_back(offset);
  }
  return position;
}

PositionDifference DifferenceOf(const QueuePosition& position,
                                const v1::QueueProgress& source) {
  int64_t skipped = std::max<int64_t>(position.next - source.next_offset(), 0);
  for (const int64_t offset : position.unfinished)
    if (offset >= source.next_offset()) --skipped;
  for (const v1::UnfinishedRecord& record : source.records()) {
    if (record.offset() < position.next &&
        !std::ranges::binary_search(position.unfinished, record.offset()))
      ++skipped;
  }
  const int64_t finished_there =
      source.next_offset() - UnfinishedCountOf(source);
  const int64_t finished_in_both =
      position.next - std::ssize(position.unfinished) - skipped;
  return {.repeated = std::max<int64_t>(finished_there - finished_in_both, 0),
          .skipped = skipped};
}

}  // namespace barnabas::mirror
