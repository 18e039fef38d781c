// Fuzzes the readers of what a store returns. The first byte selects one. No
// hash is checked here, so each input reaches its reader.

#include <cstdint>
#include <string>
#include <string_view>

#include "broker/archive/catalog.h"
#include "broker/archive/cuts.h"
#include "proto/types/error.h"
#include "storage/object/key_formats.h"
#include "storage/object/responses.h"
#include "storage/remote/chunk.h"
#include "storage/remote/manifest.h"
#include "tests/fuzz/fuzz_input.h"

namespace barnabas::fuzz {
namespace {

void TryChunk(std::string_view chunk) {
  const size_t index = chunk.rfind("BCH1");
  if (index == std::string_view::npos) return;
  const auto blocks = remote::DecodeChunkIndex(chunk.substr(index));
  if (!blocks.ok()) return;
  Offset from;
  for (const remote::BlockEntry& entry : *blocks) {
    if (entry.range.position > index) return;
    const std::string block(
        chunk.substr(entry.range.position, entry.range.size));
    while (from < entry.end) {
      const auto slice = remote::SliceBlock(entry, block, from, 200);
      if (!slice.ok()) return;
      if (slice->next_offset <= from || slice->next_offset > entry.end ||
          block.find(slice->bytes) == std::string::npos)
        Die("a read advances within its block");
      from = slice->next_offset;
    }
  }
}

void TryManifest(std::string_view bytes) {
  if (const auto page = remote::DecodePage(bytes);
      page.ok() && remote::EncodePage(*page) != bytes)
    Die("a page has one encoding");
  const auto manifest = remote::DecodeManifest(bytes);
  if (!manifest.ok()) return;
  const std::string written = remote::EncodeManifest(*manifest);
  const auto again = remote::DecodeManifest(written);
  if (!again.ok() || remote::EncodeManifest(*again) != written)
    Die("a manifest is read as it was written");
  if ((manifest->start == manifest->end) !=
      (manifest->pages.empty() && manifest->chunks.empty()))
    Die("each offset of a manifest has a chunk");
}

void TryResponse(std::string_view body) {
  const auto listing =
      object::ParseListing(body, "p/", "t/").value_or(object::Listing());
  for (const auto& [name, size, archived] : listing.objects) {
    if (!object::IsObjectName(name) || !name.starts_with("t/") || size < 0)
      Die("a listing has only objects of its folder");
  }
  const absl::Status error =
      object::ParseRefusal({400, std::string(body)}).status;
  const std::string shown = std::string(error.message()) + HintOf(error);
  if (shown.size() > 1000 || !object::IsHeaderValue(shown))
    Die("an error is one short line");
}

void TryName(std::string_view text) {
  const std::string name(text);
  archive::Catalog catalog;
  catalog.Add(name);
  if (!catalog.points.empty() && catalog.points[0].ToString() != name)
    Die("a point has one name");
  if (!catalog.claim.empty() &&
      archive::GarbageRule(INT64_MAX, {}, {}).IsGarbage(name))
    Die("a claim is never garbage");
}

void TryPoint(std::string_view bytes) {
  archive::Point point;
  if (!point.ParseFromString(std::string(bytes)) || !archive::IsValid(point))
    return;
  archive::DropUnusedBundles(&point);
  if (!archive::IsValid(point)) Die("each piece keeps its bundle");
}

void TryKey(std::string_view text) {
  for (const auto& key :
       {object::ParseKeyFile(text, "default"), object::ParseKeyJson(text),
        object::ParseKeyXml(text)}) {
    if (key.ok() &&
        (key->id + key->token).find_first_of("\r\n") != std::string::npos)
      Die("a key adds no header");
  }
}

}  // namespace
}  // namespace barnabas::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  namespace fuzz = barnabas::fuzz;
  constexpr void (*kReaders[])(std::string_view) = {
      fuzz::TryChunk, fuzz::TryManifest, fuzz::TryResponse,
      fuzz::TryKey,   fuzz::TryName,     fuzz::TryPoint};
  if (size > 0)
    kReaders[data[0] % 6]({reinterpret_cast<const char*>(data) + 1, size - 1});
  return 0;
}
