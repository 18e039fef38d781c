#include "storage/remote/extension.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/log/segment.h"
#include "storage/record/marker.h"

namespace barnabas::remote {
namespace {

Manifest StartingAt(const Manifest& previous, Offset start) {
  // Records were deleted before their upload. Markers may have been among them,
  // so the earlier producers are not valid any more.
  if (start > previous.end) return {previous.key, start, start};
  Manifest next = previous;
  next.start = std::max(previous.start, start);
  const auto is_dropped = [&](const ManifestEntry& each) {
    return each.end <= next.start;
  };
  std::erase_if(next.pages, is_dropped);
  std::erase_if(next.chunks, is_dropped);
  return next;
}

absl::Status NoteBatch(const record::BatchView& batch, int64_t time_ms,
                       log::ProducerWindow* producers, Manifest* next) {
  const record::BatchHeader& header = batch.header;
  std::optional<record::Marker> marker;
  if (header.IsMarker()) {
    ASSIGN_OR_RETURN(marker, record::ReadMarker(header, {&batch.bytes, 1}));
  }
  producers->Note(header, 0, marker);
  if (header.HasProducer()) next->active_ms[header.producer_id] = time_ms;
  next->epochs.Assign(header.leader_epoch, header.base_offset);
  next->end = header.NextOffset();
  return absl::OkStatus();
}

absl::Status CopyBatches(const log::PartitionLog& log,
                         const ExtensionPlan& plan, ChunkBuilder* chunk,
                         ManifestEntry* entry, Manifest* next) {
  log::ProducerWindow producers;
  producers.Restore(next->producers, 0);
  log::ReadCursor cursor;
  std::string buffer;
  const auto allocate = [&](size_t size) {
    buffer.resize(std::max(size, buffer.size()));
    return buffer.data();
  };
  while (next->end < plan.end && !chunk->IsFull()) {
    ASSIGN_OR_RETURN(const log::ReadOutcome read,
                     log.Read(next->end, plan.end, kMiB, &cursor, allocate));
    if (read.bytes.empty()) break;
    chunk->NoteAborted(read.aborted);
    for (record::BatchReader batches(read.bytes); !chunk->IsFull();) {
      ASSIGN_OR_RETURN(const auto batch, batches.Next());
      if (!batch.has_value()) break;
      RETURN_IF_ERROR(chunk->Add(*batch));
      const int64_t time_ms = batch->header.max_timestamp_ms;
      entry->dated_ms =
          std::max(entry->dated_ms,
                   time_ms < log::kWriteTimeMsMin ? plan.time_ms : time_ms);
      entry->batch_bytes += batch->header.SizeBytes();
      RETURN_IF_ERROR(NoteBatch(*batch, plan.time_ms, &producers, next));
    }
  }
  next->producers = producers.Entries();
  return absl::OkStatus();
}

void ExpireProducers(int64_t before_ms, Manifest* next) {
  const auto active_ms = std::exchange(next->active_ms, {});
  std::erase_if(next->producers, [&](const log::ProducerEntry& each) {
    return !each.IsOpen() && active_ms.at(each.id) < before_ms;
  });
  for (const log::ProducerEntry& each : next->producers)
    next->active_ms[each.id] = active_ms.at(each.id);
}

}  // namespace

absl::StatusOr<Extension> Extend(const Manifest& previous,
                                 const log::PartitionLog& log,
                                 const ExtensionPlan& plan,
                                 const ChunkSizes& sizes) {
  Extension extension{StartingAt(previous, plan.start)};
  Manifest& next = extension.manifest;
  const auto add = [&](std::string bytes, size_t index_position) {
    const ObjectRef ref = ObjectRef::Of(plan.upload, bytes, index_position);
    extension.objects.push_back({ref, std::move(bytes)});
    return ref;
  };
  ChunkBuilder builder(sizes);
  ManifestEntry sums;
  RETURN_IF_ERROR(CopyBatches(log, plan, &builder, &sums, &next));
  next.epochs.TruncateStart(next.start);
  ExpireProducers(plan.time_ms - plan.producer_expiration_ms, &next);
  if (!builder.IsEmpty()) {
    ChunkBuilder::Built chunk = std::move(builder).Finish();
    next.chunks.push_back({chunk.end, chunk.newest_ms,
                           add(std::move(chunk.bytes), chunk.index_position),
                           sums.dated_ms, sums.batch_bytes});
  }
  if (next.chunks.size() >= sizes.page_chunks) {
    ManifestEntry page{next.end, kAnyTime, add(EncodePage(next.chunks), 0)};
    for (const ManifestEntry& each : std::exchange(next.chunks, {})) {
      page.newest_ms = std::max(page.newest_ms, each.newest_ms);
      page.dated_ms = std::max(page.dated_ms, each.dated_ms);
      page.batch_bytes += each.batch_bytes;
    }
    next.pages.push_back(page);
  }
  if (add(EncodeManifest(next), 0).size > kIndexBytesMax ||
      next.pages.size() > kPagesMax) {
    return MakeError(
        ErrorCode::kLimitExceeded,
        absl::StrCat("the manifest of ", next.key.ToString(), " would exceed ",
                     kPagesMax * sizes.page_chunks, " chunks or ",
                     kIndexBytesMax, " bytes"),
        "lower the retention of the topic, or trim it");
  }
  return extension;
}

}  // namespace barnabas::remote
