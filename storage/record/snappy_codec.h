// Implements snappy for compression.h, in the xerial format that Java's clients
// write.
//
// The output has blocks of 32 KiB. Input may have blocks of any size, several
// streams, or one raw block as librdkafka writes it.
//
// Errors: CORRUPT_RECORD if the input is not snappy or the output would exceed
// `bytes_max`.
#ifndef BARNABAS_STORAGE_RECORD_SNAPPY_CODEC_H_
#define BARNABAS_STORAGE_RECORD_SNAPPY_CODEC_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace barnabas::record {

// Appends to `output`. Snappy has no levels, so `level` is ignored.
absl::Status SnappyCompress(std::optional<int> level, std::string_view input,
                            std::string* output);

// Decompresses the blocks of an input one by one. An input without framing is
// one block.
class SnappyBlocks {
 public:
  explicit SnappyBlocks(std::string_view input);

  bool AtEnd() const { return framed_ && rest_.empty(); }
  // False after a second stream header, or one with another version than 1.
  bool portable() const { return portable_; }
  // Appends the contents of the next block to `output`, which may then have at
  // most `bytes_max`. A stream header has no contents.
  absl::Status AppendNext(int64_t bytes_max, std::string* output);

 private:
  std::string_view rest_;
  bool framed_;
  bool had_header_ = false;
  bool portable_ = true;
};

// Replaces `output`.
absl::Status SnappyDecompress(std::string_view input, int64_t bytes_max,
                              std::string* output);

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_SNAPPY_CODEC_H_
