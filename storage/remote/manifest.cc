#include "storage/remote/manifest.h"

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
  for (const auto& [end, newest_ms, ref] : entries) {
    PutFields(&bytes, end.value(), newest_ms, ref.upload.stamp.value(),
              ref.upload.attempt, ref.size, ref.index_size);
    bytes.append(ref.hash.data(), ref.hash.size());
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
    ObjectRef& ref = entry.object;
    entry.end = Offset(reader.Take<int64_t>());
    entry.newest_ms = reader.Take<int64_t>();
    ref.upload = {LogIndex(reader.Take<int64_t>()), reader.Take<uint64_t>()};
    ref.size = reader.Take<int32_t>();
    ref.index_size = reader.Take<int32_t>();
    reader.TakeBytes(ref.hash.size()).copy(ref.hash.data(), ref.hash.size());
    reader.Require(entry.end > EndOf(entries, begin) && ref.index_size > 0 &&
                   ref.index_size <= kIndexBytesMax &&
                   ref.index_size <= ref.size && ref.size <= kObjectBytesMax);
    entries.push_back(entry);
  }
  if (!reader.IsComplete()) return DamagedObject("a list of chunks is invalid");
  return entries;
}

}  // namespace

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
