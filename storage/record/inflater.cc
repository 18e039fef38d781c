#include "storage/record/inflater.h"

#include <lz4frame.h>
#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "storage/record/codec_buffer.h"
#include "storage/record/lz4_codec.h"
#include "storage/record/snappy_codec.h"

namespace barnabas::record {
namespace {

constexpr size_t kPieceBytes = 64 * kKiB;
// A context that has grown for a frame with a huge window is not kept.
constexpr size_t kSpareBytesMax = 4 * kMiB;

absl::Status NoContext(std::string_view codec) {
  return MakeError(
      ErrorCode::kInternal,
      absl::StrCat(std::string(codec), " could not create a context"),
      "the machine may be out of memory");
}

// Creating a context takes longer than decompressing a small batch, so each
// thread keeps an unused one.
template <typename Context>
Context& Spare() {
  thread_local Context spare;
  return spare;
}

template <typename Context>
Context TakeSpare() {
  return std::exchange(Spare<Context>(), nullptr);
}

// A codec whose library can write to any given memory.
class StreamInflater : public Inflater {
 protected:
  StreamInflater(std::string_view input, int64_t bytes_max)
      : Inflater(bytes_max), rest_(input) {}

  absl::Status CutOff() const {
    return NotOfCodecError(codec_name(), "the stream is incomplete");
  }

  std::string_view rest_;
  bool ended_ = false;

 private:
  // Writes up to `room` bytes to `to`, fewer only at the end.
  virtual absl::StatusOr<size_t> Fill(char* to, size_t room) = 0;

  absl::Status Append(std::string* output) override {
    if (ended_) return absl::OkStatus();
    const size_t begin = output->size();
    output->resize(begin + kPieceBytes);
    const absl::StatusOr<size_t> made =
        Fill(output->data() + begin, kPieceBytes);
    output->resize(begin + made.value_or(0));
    return made.status();
  }
};

struct FreeZlib {
  void operator()(z_stream* stream) const {
    inflateEnd(stream);
    delete stream;
  }
};
using ZlibContext = std::unique_ptr<z_stream, FreeZlib>;

class GzipInflater : public StreamInflater {
 public:
  GzipInflater(std::string_view input, int64_t bytes_max)
      : StreamInflater(input, bytes_max), stream_(TakeSpare<ZlibContext>()) {
    constexpr int kGzipWindow = 15 + 16;
    if (stream_ == nullptr) {
      stream_.reset(new z_stream{});
      if (inflateInit2(stream_.get(), kGzipWindow) != Z_OK) stream_.reset();
    } else if (inflateReset(stream_.get()) != Z_OK) {
      stream_.reset();
    }
  }
  ~GzipInflater() override {
    if (stream_ != nullptr) Spare<ZlibContext>() = std::move(stream_);
  }

 private:
  std::string_view codec_name() const override { return "gzip"; }

  absl::StatusOr<size_t> Fill(char* to, size_t room) override {
    if (stream_ == nullptr) return NoContext(codec_name());
    stream_->next_out = reinterpret_cast<Bytef*>(to);
    stream_->avail_out = static_cast<uInt>(room);
    while (stream_->avail_out > 0 && !ended_) {
      const size_t given =
          std::min<size_t>(rest_.size(), std::numeric_limits<uInt>::max());
      stream_->next_in =
          reinterpret_cast<Bytef*>(const_cast<char*>(rest_.data()));
      stream_->avail_in = static_cast<uInt>(given);
      const int result = inflate(stream_.get(), Z_NO_FLUSH);
      rest_.remove_prefix(given - stream_->avail_in);
      if (result == Z_STREAM_END) {
        // Another member may follow.
        ended_ = rest_.empty();
        if (ended_) break;
        inflateReset(stream_.get());
        set_unportable(
            "it has several gzip members, of which librdkafka reads only the "
            "first");
      } else if (result == Z_BUF_ERROR ||
                 (result == Z_OK && rest_.empty() && stream_->avail_out > 0)) {
        return CutOff();
      } else if (result != Z_OK) {
        return NotOfCodecError(codec_name(), stream_->msg != nullptr
                                                 ? stream_->msg
                                                 : "the data is damaged");
      }
    }
    return room - stream_->avail_out;
  }

  ZlibContext stream_;
};

struct FreeLz4 {
  void operator()(LZ4F_dctx* context) const {
    LZ4F_freeDecompressionContext(context);
  }
};
using Lz4Context = std::unique_ptr<LZ4F_dctx, FreeLz4>;

class Lz4Inflater : public StreamInflater {
 public:
  Lz4Inflater(std::string_view input, int64_t bytes_max)
      : StreamInflater(input, bytes_max), context_(TakeSpare<Lz4Context>()) {
    if (!IsPortableLz4(input)) {
      set_unportable(
          "Java cannot read its lz4, which has linked blocks or is not one "
          "plain frame");
    }
    if (context_ != nullptr) {
      LZ4F_resetDecompressionContext(context_.get());
      return;
    }
    LZ4F_dctx* made = nullptr;
    if (!LZ4F_isError(LZ4F_createDecompressionContext(&made, LZ4F_VERSION))) {
      context_.reset(made);
    }
  }
  ~Lz4Inflater() override {
    if (context_ != nullptr) Spare<Lz4Context>() = std::move(context_);
  }

 private:
  std::string_view codec_name() const override { return "lz4"; }

  absl::StatusOr<size_t> Fill(char* to, size_t room) override {
    if (context_ == nullptr) return NoContext(codec_name());
    size_t used = 0;
    while (used < room && !ended_) {
      size_t made = room - used;
      size_t taken = rest_.size();
      const size_t hint = LZ4F_decompress(context_.get(), to + used, &made,
                                          rest_.data(), &taken, nullptr);
      if (LZ4F_isError(hint)) {
        return NotOfCodecError(codec_name(), LZ4F_getErrorName(hint));
      }
      used += made;
      rest_.remove_prefix(taken);
      // 0 means that a frame ended; another one may follow.
      ended_ = rest_.empty() && hint == 0;
      if (rest_.empty() && !ended_ && used < room) return CutOff();
    }
    return used;
  }

  Lz4Context context_;
};

struct FreeZstd {
  void operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }
};
using ZstdContext = std::unique_ptr<ZSTD_DCtx, FreeZstd>;

class ZstdInflater : public StreamInflater {
 public:
  ZstdInflater(std::string_view input, int64_t bytes_max)
      : StreamInflater(input, bytes_max), context_(TakeSpare<ZstdContext>()) {
    if (context_ == nullptr) context_.reset(ZSTD_createDCtx());
    if (context_ != nullptr) {
      ZSTD_DCtx_reset(context_.get(), ZSTD_reset_session_only);
    }
  }
  ~ZstdInflater() override {
    if (context_ != nullptr &&
        ZSTD_sizeof_DCtx(context_.get()) <= kSpareBytesMax) {
      Spare<ZstdContext>() = std::move(context_);
    }
  }

 private:
  std::string_view codec_name() const override { return "zstd"; }

  absl::StatusOr<size_t> Fill(char* to, size_t room) override {
    if (context_ == nullptr) return NoContext(codec_name());
    ZSTD_outBuffer output = {to, room, 0};
    while (output.pos < room && !ended_) {
      ZSTD_inBuffer input = {rest_.data(), rest_.size(), 0};
      const size_t hint =
          ZSTD_decompressStream(context_.get(), &output, &input);
      if (ZSTD_isError(hint)) {
        return NotOfCodecError(codec_name(), ZSTD_getErrorName(hint));
      }
      rest_.remove_prefix(input.pos);
      // 0 means that a frame ended; another one may follow.
      ended_ = rest_.empty() && hint == 0;
      if (hint == 0 && !ended_) {
        set_unportable(
            "it has several zstd frames, of which some clients read only the "
            "first");
      }
      if (rest_.empty() && !ended_ && output.pos < room) return CutOff();
    }
    return output.pos;
  }

  ZstdContext context_;
};

class SnappyInflater : public Inflater {
 public:
  SnappyInflater(std::string_view input, int64_t bytes_max)
      : Inflater(bytes_max), blocks_(input) {}

 private:
  std::string_view codec_name() const override { return "snappy"; }

  absl::Status Append(std::string* output) override {
    const size_t begin = output->size();
    while (!blocks_.AtEnd() && output->size() == begin) {
      RETURN_IF_ERROR(blocks_.AppendNext(
          static_cast<int64_t>(begin) + bytes_left(), output));
    }
    if (!blocks_.portable())
      set_unportable(
          "the header of its snappy stream is repeated or has an unknown "
          "version");
    return absl::OkStatus();
  }

  SnappyBlocks blocks_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<Inflater>> Inflater::Open(Codec codec,
                                                         std::string_view input,
                                                         int64_t bytes_max) {
  switch (codec) {
    case Codec::kNone:
      break;
    case Codec::kGzip:
      return std::make_unique<GzipInflater>(input, bytes_max);
    case Codec::kSnappy:
      return std::make_unique<SnappyInflater>(input, bytes_max);
    case Codec::kLz4:
      return std::make_unique<Lz4Inflater>(input, bytes_max);
    case Codec::kZstd:
      return std::make_unique<ZstdInflater>(input, bytes_max);
  }
  return MakeError(ErrorCode::kUnsupportedCompression,
                   absl::StrCat("codec ", static_cast<int>(codec),
                                " cannot be decompressed"),
                   "use gzip, snappy, lz4 or zstd");
}

absl::Status Inflater::Read(std::string* output) {
  const size_t begin = output->size();
  RETURN_IF_ERROR(Append(output));
  bytes_made_ += static_cast<int64_t>(output->size() - begin);
  if (bytes_made_ <= bytes_max_) return absl::OkStatus();
  return DecompressionLimitError(codec_name(), bytes_max_);
}

}  // namespace barnabas::record
