#include "tools/cli/mirror/back_writer.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/progress.h"
#include "tools/mirror/promotion.h"

namespace barnabas::cli {

void BackWriter::Stream::Translate(OffsetPair place) {
  while (!untranslated.empty() && *untranslated.begin() <= place.here)
    translated[untranslated.extract(untranslated.begin()).value()] =
        place.source;
}

void BackWriter::Stream::Add(const record::RecordView& record) {
  const int64_t offset = record.offset.value();
  const auto bytes = static_cast<int64_t>(
      builder.EstimateBytes() + record::BatchBuilder::RecordBytesMax(
                                    record.key, record.value, record.headers));
  // The batch that is in doubt gets the same end again, so that the source can
  // recognise it.
  const int64_t doubt_end = planned->position.after.here;
  if (bytes > std::min(planned->batch_bytes_max / 2, kMiB) ||
      (next.here <= doubt_end && offset >= doubt_end))
    FinishBatch();
  Translate({offset, next.source});
  builder.Append(record.timestamp_ms, record.key, record.value, record.headers);
  next = {offset + 1, next.source + 1};
}

void BackWriter::Stream::FinishBatch() {
  if (builder.Empty()) return;
  // A single record may fit only without compression, or only with a strong
  // one.
  const auto bytes = static_cast<int64_t>(builder.EstimateBytes());
  if (bytes <= planned->batch_bytes_max / 2)
    builder.SetCodec(record::Codec::kLz4);
  if (bytes > planned->batch_bytes_max)
    builder.SetCodec(record::Codec::kZstd, /*level=*/12);
  const auto sequence =
      static_cast<int32_t>((begin.source - planned->final_end) & INT32_MAX);
  batches.push_back(
      {{producer, begin, next},
       builder.Finish({ProducerId(producer), ProducerEpoch(0), sequence})});
  begin = next;
  // Thousands of partitions must not keep their buffers.
  std::exchange(builder, record::BatchBuilder());
}

BackWriter::BackWriter(Session* session, const OpenMirror* open,
                       const BackPlan* plan, const BackClaim* claim)
    : group_(BackGroupOf(open->described.mirror().name())),
      fence_end_(open->host->Now() + mirror::kQuietTime),
      session_(*session),
      source_(*open->source),
      host_(*open->host),
      plan_(*plan),
      claim_(*claim) {
  for (const auto& [name, partition] : plan_.partitions) {
    Stream& stream = streams_[name];
    stream.planned = &partition;
    stream.producer = partition.position.producer;
    stream.begin = stream.next = partition.position.before;
  }
  for (const auto& [group, offsets] : plan_.groups_here) {
    for (const auto& [name, committed] : offsets) {
      Stream& stream = streams_.at(name);
      const int64_t equal_end = stream.next.here == stream.next.source
                                    ? stream.next.here
                                    : stream.planned->final_end;
      if (committed.offset > equal_end) {
        stream.untranslated.insert(committed.offset);
      } else {
        stream.translated[committed.offset] = committed.offset;
      }
    }
  }
}

absl::Status BackWriter::Repeat(absl::FunctionRef<absl::Status()> step) {
  return RepeatBackStep(host_, "writing to the source", [&] {
    const bool early = host_.Now() < fence_end_;
    RETURN_IF_ERROR(claim_.Check());
    const absl::Status status = step();
    return early && absl::IsPermissionDenied(status)
               ? MakeError(ErrorCode::kBrokerNotAvailable,
                           AsStd(status.message()), HintOf(status))
               : status;
  });
}

absl::Status BackWriter::Read(
    const std::string& activity, const ReadRanges& ranges,
    absl::FunctionRef<absl::Status(Stream&, const ReadChunk&)> take) {
  ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session_));
  RangeReader reader(
      {.client = options, .on_deleted = [&](const std::string& what) {
         session_.WarnDespiteQuiet(what);
       }});
  RETURN_IF_ERROR(reader.Begin(ranges));
  const auto unread = [&] {
    int64_t sum = 0;
    for (const auto& [name, range] : reader.unread())
      sum += std::max<int64_t>(range.end - range.begin, 0);
    return sum;
  };
  const int64_t total = unread();
  const OutputFlags& talk = session_.flags().talk;
  Progress progress(session_.world().err, session_.world().terminal, activity,
                    total);
  while (!reader.done()) {
    if (!host_.Wait({}))
      return WithExitCode(MakeError(ErrorCode::kShuttingDown, "interrupted",
                                    "repeat the command"),
                          static_cast<int>(ExitCode::kInterrupted));
    ASSIGN_OR_RETURN(const auto chunks,
                     reader.PollAll(absl::Milliseconds(200)));
    for (const ReadChunk& chunk : chunks) {
      if (!chunk.malformed.empty())
        return MakeError(ErrorCode::kCorruptRecord,
                         absl::StrCat(PartitionLabel(chunk.partition),
                                      " has a malformed batch at offset ",
                                      chunk.records.front().offset.value(),
                                      ": ", chunk.malformed),
                         "name only the other topics, and merge this one with "
                         "`barnabas consume`");
      RETURN_IF_ERROR(
          take(streams_.at({chunk.partition.topic, chunk.partition.partition}),
               chunk));
    }
    if (!talk.quiet && !talk.no_progress)
      progress.Update(host_.Now(), total - unread());
  }
  return absl::OkStatus();
}

absl::Status BackWriter::TranslateWritten() {
  ReadRanges ranges;
  for (auto& [name, stream] : streams_) {
    if (stream.untranslated.empty() ||
        *stream.untranslated.begin() >= stream.next.here)
      continue;
    const BackPartition& planned = *stream.planned;
    ranges[{name.topic, name.partition}] = {
        std::max(planned.final_end, planned.extent.begin), stream.next.here};
    stream.next.source = planned.final_end;
  }
  RETURN_IF_ERROR(
      Read("counting", ranges, [](Stream& stream, const ReadChunk& chunk) {
        for (const record::RecordView& record : chunk.records)
          stream.Translate({record.offset.value(), stream.next.source++});
        return absl::OkStatus();
      }));
  for (auto& [name, stream] : streams_) {
    // The count can only be too low, so no group skips a record.
    stream.Translate({stream.next.here - 1, stream.next.source});
    if (std::exchange(stream.next, stream.begin) != stream.begin)
      session_.WarnDespiteQuiet(
          name.topic +
          " was compacted or trimmed after an earlier run, so "
          "groups that are behind may read some records again");
  }
  return absl::OkStatus();
}

absl::Status BackWriter::AssignProducer() {
  int64_t producer = -1;
  for (auto& [name, stream] : streams_) {
    if (stream.producer >= 0 || stream.planned->unwritten().empty()) continue;
    if (producer < 0) {
      ASSIGN_OR_RETURN(producer, source_.NewProducerId());
    }
    stream.producer = producer;
  }
  return absl::OkStatus();
}

absl::Status BackWriter::WriteRecords() {
  RETURN_IF_ERROR(TranslateWritten());
  RETURN_IF_ERROR(Repeat([&] { return AssignProducer(); }));
  ReadRanges ranges;
  for (const auto& [name, partition] : plan_.partitions)
    ranges[{name.topic, name.partition}] = partition.unwritten();
  int64_t buffered = 0;
  RETURN_IF_ERROR(
      Read("writing back", ranges, [&](Stream& stream, const ReadChunk& chunk) {
        for (const record::RecordView& record : chunk.records) {
          stream.Add(record);
          buffered += static_cast<int64_t>(record::BatchBuilder::RecordBytesMax(
              record.key, record.value, record.headers));
          if (buffered < kBufferedBytesMax) continue;
          RETURN_IF_ERROR(Flush(/*last=*/false));
          buffered = 0;
        }
        return absl::OkStatus();
      }));
  RETURN_IF_ERROR(Flush(/*last=*/true));
  for (auto& [name, stream] : streams_)
    stream.Translate({INT64_MAX, stream.next.source});
  return Repeat([&] { return ConfirmEnds(); });
}

absl::Status BackWriter::Flush(bool last) {
  size_t rounds = 0;
  for (auto& [name, stream] : streams_) {
    if (last || stream.next.here >= stream.planned->position.after.here)
      stream.FinishBatch();
    rounds = std::max(rounds, stream.batches.size());
  }
  for (; rounds > 0; --rounds)
    RETURN_IF_ERROR(Repeat([&] { return SendRound(); }));
  return absl::OkStatus();
}

absl::Status BackWriter::SendRound() {
  std::vector<mirror::SourcePosition> ends, targets;
  for (const auto& [name, stream] : streams_) {
    if (!stream.batches.empty())
      ends.push_back({name, stream.planned->id_at_source});
  }
  // Sequences alone would not detect every repeated batch, because Kafka soon
  // forgets a producer whose records have old timestamps.
  ASSIGN_OR_RETURN(ends, LocateSourceEnds(source_, ends));
  mirror::CommittedOffsets positions;
  std::vector<std::string_view> batches;
  for (const mirror::SourcePosition& end : ends) {
    Stream& stream = streams_.at(end.name);
    const Batch& batch = stream.batches.front();
    ASSIGN_OR_RETURN(const bool appended,
                     HasAppended(source_, end, batch.position));
    if (appended) {
      stream.batches.pop_front();
      continue;
    }
    positions[end.name] =
        EncodeBackPosition(batch.position, stream.planned->id_here);
    targets.push_back(end);
    batches.emplace_back(batch.bytes);
  }
  RETURN_IF_ERROR(source_.Commit(group_, positions));
  RETURN_IF_ERROR(claim_.Check());
  const auto bases = source_.Produce(targets, batches);
  absl::Status status;
  for (size_t i = 0; i < targets.size(); ++i) {
    status.Update(bases[i].status());
    if (!bases[i].ok()) continue;
    std::deque<Batch>& queue = streams_.at(targets[i].name).batches;
    if (*bases[i] != targets[i].offset)
      return MakeError(
          ErrorCode::kWrongMirrorState,
          "another producer writes to " + targets[i].name.ToString() +
              " at the source",
          absl::StrCat("name only the other topics, and merge this one with "
                       "`barnabas consume`, from offset ",
                       queue.front().position.after.here));
    queue.pop_front();
  }
  return status;
}

absl::Status BackWriter::ConfirmEnds() {
  std::vector<mirror::SourcePosition> ends;
  ends.reserve(streams_.size());
  for (const auto& [name, stream] : streams_)
    ends.push_back({name, stream.planned->id_at_source});
  ASSIGN_OR_RETURN(ends, LocateSourceEnds(source_, ends));
  mirror::CommittedOffsets positions;
  for (const mirror::SourcePosition& end : ends) {
    const Stream& stream = streams_.at(end.name);
    const BackPosition position{stream.producer, stream.next, stream.next};
    RETURN_IF_ERROR(HasAppended(source_, end, position).status());
    if (stream.producer >= 0)
      positions[end.name] =
          EncodeBackPosition(position, stream.planned->id_here);
  }
  return source_.Commit(group_, positions);
}

absl::StatusOr<int64_t> BackWriter::WriteGroups() {
  int64_t changed = 0;
  mirror::SourceGroups at_source = plan_.groups_at_source;
  for (const auto& group : plan_.groups_here) {
    const mirror::CommittedOffsets& present = at_source[group.first].offsets;
    mirror::CommittedOffsets offsets;
    for (const auto& [name, here] : group.second) {
      const Stream& stream = streams_.at(name);
      const mirror::CommittedOffset wanted{stream.translated.at(here.offset),
                                           here.metadata};
      // The group may have continued at the source after an earlier run.
      if (const auto found = present.find(name);
          found != present.end() &&
          (found->second == wanted ||
           (found->second.offset >
                std::max(wanted.offset, stream.planned->final_end) &&
            found->second.offset <= stream.planned->position.before.source)))
        continue;
      offsets[name] = wanted;
    }
    if (offsets.empty()) continue;
    RETURN_IF_ERROR(
        Repeat([&] { return source_.Commit(group.first, offsets); }));
    ++changed;
  }
  return changed;
}

}  // namespace barnabas::cli
