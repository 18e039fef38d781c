#include "storage/remote/manifest.h"

#include <algorithm>
#include <utility>

#include "proto/types/status_macros.h"
#include "storage/log/producer_snapshot_codec.h"
#include "storage/remote/fields.h"

namespace barnabas::remote {
namespace {

constexpr std::string_view kManifestMagic = "BMF1";
constexpr std::string_view kPageMagic = "BPG1";

std::string EncodeEntries(const ManifestEntries& entries) {
  std::string bytes;
  for (const ManifestEntry& each : entries) {
    PutFields(&bytes, each.end.value(), each.newest_ms, each.dated_ms,
              each.batch_bytes);
    bytes += each.object.Encode();
  }
  return bytes;
}

Offset EndOf(const ManifestEntries& entries, Offset otherwise) {
  return entries.empty() ? otherwise : entries.back().end;
}

absl::StatusOr<ManifestEntries> DecodeEntries(std::string_view bytes,
                                              Offset begin) {
  FieldReader reader(bytes);
  ManifestEntries entries;
  while (reader.HasMore()) {
    ManifestEntry entry;
    entry.end = Offset(reader.Take<int64_t>());
    entry.newest_ms = reader.Take<int64_t>();
    entry.dated_ms = reader.Take<int64_t>();
    entry.batch_bytes = reader.Take<int64_t>();
    const auto ref =
        ObjectRef::Decode(reader.TakeBytes(ObjectRef::kEncodedBytes));
    reader.Require(entry.end > EndOf(entries, begin) && ref.has_value() &&
                   entry.batch_bytes >= 0 &&
                   entry.batch_bytes <= 1024 * kObjectBytesMax);
    entry.object = ref.value_or(ObjectRef());
    entries.push_back(entry);
  }
  if (!reader.IsComplete()) return DamagedObject("a list of chunks is invalid");
  return entries;
}

}  // namespace

int64_t SizeOf(const Manifest& manifest) {
  int64_t size = 0;
  for (const ManifestEntries* list : {&manifest.pages, &manifest.chunks})
    for (const ManifestEntry& each : *list) size += each.batch_bytes;
  return size;
}

Offset ExpiredEnd(const Manifest& manifest, const ManifestEntries& first_page,
                  const log::KeptRange& kept, int64_t later_bytes) {
  int64_t left = SizeOf(manifest) + later_bytes;
  Offset end = kNoOffset;
  for (const ManifestEntries* list :
       {&first_page, &manifest.pages, &manifest.chunks}) {
    for (const ManifestEntry& each : *list) {
      if (each.end <= end) continue;
      left -= each.batch_bytes;
      const bool gone =
          each.end <= manifest.start ||
          each.dated_ms < kept.oldest_ms.value_or(each.dated_ms) ||
          left >= kept.bytes_max.value_or(left + 1);
      if (!gone) return std::max(end, manifest.start);
      end = each.end;
    }
  }
  return manifest.end;
}

std::string EncodeManifest(const Manifest& manifest) {
  std::string bytes(kManifestMagic);
  PutFields(&bytes, manifest.start.value(), manifest.end.value());
  PutSized(&bytes, manifest.key.ToString());
  PutSized(&bytes, EncodeEntries(manifest.pages));
  PutSized(&bytes, EncodeEntries(manifest.chunks));
  PutSized(&bytes, manifest.epochs.Format());
  PutSized(&bytes, log::EncodeProducers(manifest.producers));
  std::string times;
  for (const log::ProducerEntry& each : manifest.producers)
    PutFields(&times, manifest.active_ms.at(each.id));
  PutSized(&bytes, times);
  return bytes;
}

absl::StatusOr<Manifest> DecodeManifest(std::string_view bytes) {
  FieldReader reader(bytes);
  reader.Require(reader.TakeBytes(kManifestMagic.size()) == kManifestMagic);
  Manifest manifest;
  manifest.start = Offset(reader.Take<int64_t>());
  manifest.end = Offset(reader.Take<int64_t>());
  const auto key = TopicPartition::Parse(reader.TakeSized());
  ASSIGN_OR_RETURN(manifest.pages,
                   DecodeEntries(reader.TakeSized(), manifest.start));
  const Offset paged = EndOf(manifest.pages, manifest.start);
  ASSIGN_OR_RETURN(manifest.chunks, DecodeEntries(reader.TakeSized(), paged));
  auto epochs = log::EpochHistory::Parse(reader.TakeSized());
  auto producers = log::DecodeProducers(reader.TakeSized());
  FieldReader times(reader.TakeSized());
  if (!reader.IsComplete() || !key.has_value() || !epochs.has_value() ||
      !producers.has_value() || manifest.start < Offset(0) ||
      manifest.end != EndOf(manifest.chunks, paged)) {
    return DamagedObject("a manifest is invalid");
  }
  manifest.key = *key;
  manifest.epochs = *std::move(epochs);
  manifest.producers = *std::move(producers);
  for (const log::ProducerEntry& each : manifest.producers)
    times.Require(
        manifest.active_ms.emplace(each.id, times.Take<int64_t>()).second);
  if (!times.IsComplete())
    return DamagedObject("the producers of a manifest are invalid");
  return manifest;
}

std::string EncodePage(const ManifestEntries& chunks) {
  return std::string(kPageMagic) + EncodeEntries(chunks);
}

absl::StatusOr<ManifestEntries> DecodePage(std::string_view bytes) {
  if (!bytes.starts_with(kPageMagic) || bytes == kPageMagic)
    return DamagedObject("a page of a manifest is invalid");
  return DecodeEntries(bytes.substr(kPageMagic.size()), Offset(0));
}

}  // namespace barnabas::remote
