// Implements lz4 for compression.h, in the standard frame format.
//
// The output has independent blocks of 64 KiB, because Java's reader requires
// them. Input may have frames with any settings. Each thread keeps its own
// context.
//
// Errors: CORRUPT_RECORD if the input is not lz4 or the output would exceed
// `bytes_max`; INTERNAL if the library fails.
#ifndef BARNABAS_STORAGE_RECORD_LZ4_CODEC_H_
#define BARNABAS_STORAGE_RECORD_LZ4_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace barnabas::record {

// Appends to `output`. A level outside the valid range becomes the nearest
// valid one.
absl::Status Lz4Compress(std::optional<int> level, std::string_view input,
                         std::string* output);

// The same with a high level and blocks of 4 MiB. This is slow, but the output
// is about as small as with linked blocks.
absl::Status Lz4CompressDensely(std::string_view input, std::string* output);

// Whether `input` has the form that Java's reader requires: exactly one frame,
// with independent blocks, and without a dictionary or an empty block.
bool IsPortableLz4(std::string_view input);

// Replaces `output`.
absl::Status Lz4Decompress(std::string_view input, int64_t bytes_max,
                           std::string* output);

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_LZ4_CODEC_H_
