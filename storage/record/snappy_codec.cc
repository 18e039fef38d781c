#include "storage/record/snappy_codec.h"

#include <snappy.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "storage/record/byte_order.h"
#include "storage/record/codec_buffer.h"

namespace barnabas::record {
namespace {

using std::string_view_literals::operator""sv;

// The header of a xerial stream: magic, version 1, compatible with 1.
constexpr std::string_view kMagicBytes = "\x82SNAPPY\0"sv;
constexpr std::string_view kStreamHeader = "\x82SNAPPY\0\0\0\0\1\0\0\0\1"sv;
constexpr size_t kBlockBytes = 32 * 1024;
// A copy of 64 bytes needs at least 3, so a valid block cannot have a larger
// ratio.
constexpr size_t kRatioMax = 22;

// Appends the decompressed contents of a block to `output`.
absl::Status InflateBlock(std::string_view block, int64_t bytes_max,
                          std::string* output) {
  size_t size = 0;
  if (!snappy::GetUncompressedLength(block.data(), block.size(), &size) ||
      size > (block.size() + 1) * kRatioMax) {
    return NotOfCodecError("snappy", "a block has a wrong length");
  }
  const size_t begin = output->size();
  if (size > static_cast<uint64_t>(std::max<int64_t>(bytes_max, 0)) - begin) {
    return DecompressionLimitError("snappy", bytes_max);
  }
  output->resize(begin + size);
  if (!snappy::RawUncompress(block.data(), block.size(),
                             output->data() + begin)) {
    return NotOfCodecError("snappy", "a block is damaged");
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status SnappyCompress(std::optional<int> level, std::string_view input,
                            std::string* output) {
  const size_t blocks = (input.size() + kBlockBytes - 1) / kBlockBytes;
  size_t end = output->size();
  output->resize(end + kStreamHeader.size() +
                 blocks * (4 + snappy::MaxCompressedLength(kBlockBytes)));
  kStreamHeader.copy(output->data() + end, kStreamHeader.size());
  end += kStreamHeader.size();
  while (!input.empty()) {
    const std::string_view block = input.substr(0, kBlockBytes);
    size_t size = 0;
    snappy::RawCompress(block.data(), block.size(), output->data() + end + 4,
                        &size);
    StoreBigEndian(static_cast<int32_t>(size), output->data() + end);
    end += 4 + size;
    input.remove_prefix(block.size());
  }
  output->resize(end);
  return absl::OkStatus();
}

SnappyBlocks::SnappyBlocks(std::string_view input)
    : rest_(input), framed_(input.starts_with(kMagicBytes)) {}

absl::Status SnappyBlocks::AppendNext(int64_t bytes_max, std::string* output) {
  if (!framed_) {
    framed_ = true;
    return InflateBlock(std::exchange(rest_, {}), bytes_max, output);
  }
  // Several streams may follow each other, each with its own header.
  if (rest_.starts_with(kMagicBytes)) {
    if (rest_.size() < kStreamHeader.size()) {
      return NotOfCodecError("snappy", "the stream header is incomplete");
    }
    portable_ =
        !std::exchange(had_header_, true) && rest_.starts_with(kStreamHeader);
    rest_.remove_prefix(kStreamHeader.size());
    return absl::OkStatus();
  }
  if (rest_.size() < 4) {
    return NotOfCodecError("snappy", "a block length is incomplete");
  }
  const uint32_t size = LoadBigEndian<uint32_t>(rest_.data());
  rest_.remove_prefix(4);
  if (size > rest_.size()) {
    return NotOfCodecError("snappy", "a block is incomplete");
  }
  const std::string_view block = rest_.substr(0, size);
  rest_.remove_prefix(size);
  return InflateBlock(block, bytes_max, output);
}

absl::Status SnappyDecompress(std::string_view input, int64_t bytes_max,
                              std::string* output) {
  output->clear();
  SnappyBlocks blocks(input);
  while (!blocks.AtEnd()) {
    if (absl::Status status = blocks.AppendNext(bytes_max, output);
        !status.ok()) {
      return status;
    }
  }
  return absl::OkStatus();
}

}  // namespace barnabas::record
