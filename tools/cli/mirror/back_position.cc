#include "tools/cli/mirror/back_position.h"

#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/batch_header.h"
#include "tools/cli/mirror/compared_logs.h"

namespace barnabas::cli {

mirror::CommittedOffset EncodeBackPosition(const BackPosition& position,
                                           const std::string& topic_id) {
  return {position.after.source,
          absl::StrCat("1 ", topic_id, " ", position.producer, " ",
                       position.before.here, " ", position.before.source, " ",
                       position.after.here)};
}

std::optional<BackPosition> DecodeBackPosition(
    const mirror::CommittedOffset& stored, const std::string& topic_id) {
  const std::vector<std::string> words = absl::StrSplit(stored.metadata, ' ');
  BackPosition position{.after = {.source = stored.offset}};
  auto& [producer, before, after] = position;
  if (words.size() == 6 && words[0] == "1" && words[1] == topic_id &&
      absl::SimpleAtoi(words[2], &producer) &&
      absl::SimpleAtoi(words[3], &before.here) &&
      absl::SimpleAtoi(words[4], &before.source) &&
      absl::SimpleAtoi(words[5], &after.here) && producer >= 0 &&
      before.source >= 0 && before.source <= before.here &&
      before.source <= after.source && before.here <= after.here)
    return position;
  return std::nullopt;
}

absl::StatusOr<std::vector<mirror::SourcePosition>> LocateSourceEnds(
    mirror::Source& source, std::vector<mirror::SourcePosition> partitions) {
  if (partitions.empty()) return partitions;
  std::set<std::string> names;
  for (const mirror::SourcePosition& each : partitions)
    names.insert(each.name.topic);
  const auto topics = source.Topics({names.begin(), names.end()}, -1);
  for (mirror::SourcePosition& each : partitions) {
    RETURN_IF_ERROR(
        mirror::CheckOriginal(each.name.topic, each.topic_id, topics));
    const auto& leaders = topics->at(each.name.topic).leaders;
    if (each.name.partition >= std::ssize(leaders))
      return MakeError(
          ErrorCode::kWrongMirrorState,
          "the source lacks " + each.name.ToString(),
          "give the topic at the source as many partitions as it has here");
    each.leader = leaders[each.name.partition];
  }
  const auto ends = source.Bounds(partitions, mirror::Bound::kHighWatermark);
  for (size_t i = 0; i < partitions.size(); ++i) {
    ASSIGN_OR_RETURN(partitions[i].offset, ends[i]);
  }
  return partitions;
}

absl::StatusOr<bool> HasAppended(mirror::Source& source,
                                 mirror::SourcePosition end,
                                 const BackPosition& position) {
  if (end.offset == position.before.source) return false;
  const absl::Status conflict = MakeError(
      ErrorCode::kWrongMirrorState,
      absl::StrCat("the source has ",
                   end.offset < position.before.source ? "lost" : "got other",
                   " records since the promotion: ", end.name.ToString(),
                   " ends at offset ", end.offset, " instead of ",
                   position.before.source),
      absl::StrCat("name only the other topics, and merge this one with "
                   "`barnabas consume`; its "
                   "records here from offset ",
                   position.before.here, " on may be missing there"));
  if (end.offset != position.after.source) return conflict;
  // Another producer may have written the same number of records.
  --end.offset;
  ASSIGN_OR_RETURN(const mirror::Fetched fetched, source.Fetch({end}, {1, 1}));
  if (fetched.partitions.empty())
    return MakeError(ErrorCode::kQuotaExceeded,
                     "a quota of the source delays the answers",
                     "raise the quota of this login at the source");
  const mirror::FetchedPartition& answer = fetched.partitions.front();
  // Retention has already removed the batch.
  if (CodeOf(answer.error) == ErrorCode::kOffsetOutOfRange) return true;
  RETURN_IF_ERROR(answer.error);
  const auto header = record::BatchHeader::Parse(answer.batches);
  if (!header || header->producer_id.value() != position.producer)
    return conflict;
  return true;
}

absl::Status RepeatBackStep(mirror::Host& host, const std::string& subject,
                            absl::FunctionRef<absl::Status()> step) {
  absl::Status last;
  RETURN_IF_ERROR(RepeatRead(host, subject, [&] {
    last = step();
    return IsRetriable(CodeOf(last)) ? last : absl::OkStatus();
  }));
  return last;
}

}  // namespace barnabas::cli
