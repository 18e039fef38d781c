#include "tools/cli/queue/letter_copies.h"

#include <algorithm>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kCopyPollTime = absl::Seconds(1);

}  // namespace

LetterCopies::LetterCopies(const client::ClientOptions& client,
                           std::string queue, const DeadLetterSource* source)
    : queue_(std::move(queue)),
      source_(*source),
      // A copy that retention has removed is simply not found.
      reader_({.client = client, .on_deleted = [](const std::string&) {}}) {}

absl::Status LetterCopies::Scan() {
  RETURN_IF_ERROR(source_.extent.CheckComplete());
  RETURN_IF_ERROR(reader_.Begin(source_.extent.ranges));
  while (!reader_.done()) {
    ASSIGN_OR_RETURN(const auto chunks, reader_.PollAll(kCopyPollTime));
    for (const ReadChunk& chunk : chunks) {
      for (const record::RecordView& record : chunk.records) {
        // A malformed letter has no copy of a known record.
        const std::optional<DeadLetter> letter =
            ParseDeadLetter(record, queue_).value_or(std::nullopt);
        if (!letter.has_value() || letter->omitted.has_value()) continue;
        places_[{std::string(letter->topic_id), letter->partition}]
               [letter->offset] = {chunk.partition.partition,
                                   record.offset.value()};
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> LetterCopies::Has(const DeadLetter& letter) {
  if (!scanned_.has_value()) scanned_ = Scan();
  RETURN_IF_ERROR(*scanned_);
  const auto found =
      places_.find({std::string(letter.topic_id), letter.partition});
  return found != places_.end() && found->second.contains(letter.offset);
}

const record::RecordView* LetterCopies::FindRead(const Place& place) const {
  for (const ReadChunk& chunk : chunks_) {
    const auto* const found = std::partition_point(
        chunk.records.begin(), chunk.records.end(),
        [&](const auto& each) { return each.offset.value() < place.second; });
    if (chunk.partition.partition == place.first &&
        found != chunk.records.end() && found->offset.value() == place.second)
      return found;
  }
  return nullptr;
}

absl::StatusOr<DeadLetter> LetterCopies::Read(const DeadLetter& letter) {
  const Place place =
      places_.at({std::string(letter.topic_id), letter.partition})
          .at(letter.offset);
  if (FindRead(place) == nullptr) {
    const client::ConsumerPartition partition{source_.topic, place.first};
    RETURN_IF_ERROR(reader_.Begin(
        {{partition,
          {place.second, source_.extent.ranges.at(partition).end}}}));
    for (chunks_.clear(); chunks_.empty() && !reader_.done();) {
      ASSIGN_OR_RETURN(chunks_, reader_.PollAll(kCopyPollTime));
    }
  }
  if (const record::RecordView* const record = FindRead(place)) {
    ASSIGN_OR_RETURN(const auto copy, ParseDeadLetter(*record, queue_));
    if (copy.has_value()) return *copy;
  }
  return MakeError(ErrorCode::kOffsetOutOfRange,
                   "the earlier dead letter with its copy was just removed",
                   "repeat the redrive");
}

}  // namespace barnabas::cli
