#include "tools/cli/frame/text_decoder.h"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

constexpr std::string_view kUtf8Mark = "\xef\xbb\xbf";
constexpr std::string_view kLittleMark = "\xff\xfe";
constexpr std::string_view kBigMark = "\xfe\xff";
constexpr std::string_view kWideLittleMark("\xff\xfe\0\0", 4);
constexpr std::string_view kWideBigMark("\0\0\xfe\xff", 4);
// Without a byte-order mark, this number of bytes determines whether the text
// is UTF-16. A shorter file needs at least two characters.
constexpr size_t kGuessBytes = 8;
constexpr size_t kGuessBytesMin = 4;

// A file format that is not text, by its first bytes.
struct PackedFormat {
  std::string_view magic;
  const char* name;
  const char* hint;
};

constexpr char kSaveAsCsv[] = "unpack it, or save the sheet as CSV in UTF-8";
constexpr PackedFormat kPackedFormats[] = {
    {"\x1f\x8b\x08", "compressed with gzip", "pipe it through zcat"},
    {"\x28\xb5\x2f\xfd", "compressed with zstd", "pipe it through zstdcat"},
    {"\xfd\x37zXZ", "compressed with xz", "pipe it through xzcat"},
    {"\x04\x22\x4d\x18", "compressed with lz4", "pipe it through lz4cat"},
    // '?' is the digit of the block size.
    {"BZh?1AY&SY", "compressed with bzip2", "pipe it through bzcat"},
    {"7z\xbc\xaf\x27\x1c", "a 7z archive", "unpack it"},
    {"PK\x03\x04", "a zip archive or a workbook (xlsx, ods)", kSaveAsCsv},
    {"\xd0\xcf\x11\xe0", "an Office document (xls)", kSaveAsCsv},
};

// Whether `bytes` and `magic` are equal as far as both go.
bool AgreesWith(std::string_view bytes, std::string_view magic) {
  for (size_t i = 0; i < std::min(bytes.size(), magic.size()); ++i) {
    const bool digit = bytes[i] >= '1' && bytes[i] <= '9';
    if (magic[i] == '?' ? !digit : magic[i] != bytes[i]) return false;
  }
  return true;
}

absl::Status NotReadable(std::string_view encoding, std::string_view name) {
  return MakeError(ErrorCode::kInvalidRecord,
                   absl::StrCat("the text is in ", AsAbsl(encoding)),
                   absl::StrCat("iconv -f ", AsAbsl(name), " -t UTF-8 FILE"));
}

bool IsAsciiText(char c) {
  return (c >= 0x20 && c < 0x7f) || c == '\t' || c == '\r' || c == '\n';
}

// Whether `bytes` may be the start of ASCII text in UTF-16, with zeros as every
// second byte from `first_zero` on.
bool MayBeUtf16(std::string_view bytes, size_t first_zero) {
  for (size_t i = 0; i < bytes.size(); ++i) {
    if (i % 2 == first_zero ? bytes[i] != '\0' : !IsAsciiText(bytes[i])) {
      return false;
    }
  }
  return true;
}

uint32_t UnitAt(std::string_view bytes, size_t at, bool little) {
  const auto first = static_cast<unsigned char>(bytes[at]);
  const auto second = static_cast<unsigned char>(bytes[at + 1]);
  return little ? second << 8 | first : first << 8 | second;
}

}  // namespace

void AppendUtf8(uint32_t code, std::string* out) {
  const auto put = [out](uint32_t byte) {
    out->push_back(static_cast<char>(byte));
  };
  if (code < 0x80) {
    put(code);
    return;
  }
  if (code < 0x800) {
    put(0xc0 | code >> 6);
  } else {
    if (code < 0x10000) {
      put(0xe0 | code >> 12);
    } else {
      put(0xf0 | code >> 18);
      put(0x80 | (code >> 12 & 0x3f));
    }
    put(0x80 | (code >> 6 & 0x3f));
  }
  put(0x80 | (code & 0x3f));
}

absl::Status TextDecoder::Detect(bool at_end) {
  const std::string_view start = pending_;
  const auto may_become = [&](std::string_view mark) {
    return !at_end && start.size() < mark.size() && mark.starts_with(start);
  };
  for (const PackedFormat& format : kPackedFormats) {
    if (!AgreesWith(start, format.magic)) continue;
    if (start.size() >= format.magic.size()) {
      return MakeError(ErrorCode::kInvalidRecord,
                       absl::StrCat("this is not text, it is ", format.name),
                       format.hint);
    }
    if (!at_end) return absl::OkStatus();
  }
  if (start.starts_with(kWideLittleMark) || start.starts_with(kWideBigMark)) {
    return NotReadable("UTF-32", "UTF-32");
  }
  if (may_become(kUtf8Mark) || may_become(kBigMark) ||
      may_become(kWideLittleMark) || may_become(kWideBigMark)) {
    return absl::OkStatus();
  }
  if (start.starts_with(kUtf8Mark)) {
    encoding_ = Encoding::kBytes;
    pending_.erase(0, kUtf8Mark.size());
  } else if (start.starts_with(kLittleMark) || start.starts_with(kBigMark)) {
    encoding_ = start.starts_with(kLittleMark) ? Encoding::kUtf16Little
                                               : Encoding::kUtf16Big;
    decoded_ = static_cast<int64_t>(kLittleMark.size());
    pending_.erase(0, kLittleMark.size());
  } else {
    const std::string_view guessed = start.substr(0, kGuessBytes);
    // Do not wait for more input if the first line is empty.
    const bool little = !guessed.starts_with('\n') && MayBeUtf16(guessed, 1);
    if (!little && !MayBeUtf16(guessed, 0)) {
      encoding_ = Encoding::kBytes;
    } else if (guessed.size() == kGuessBytes ||
               (at_end && guessed.size() >= kGuessBytesMin)) {
      return NotReadable("UTF-16 without a byte-order mark",
                         little ? "UTF-16LE" : "UTF-16BE");
    } else if (at_end) {
      encoding_ = Encoding::kBytes;
    }
  }
  return absl::OkStatus();
}

absl::Status TextDecoder::DecodePending(bool at_end, std::string* out) {
  const bool little = encoding_ == Encoding::kUtf16Little;
  size_t at = 0;
  const auto malformed = [&](const char* what) {
    return MakeError(ErrorCode::kInvalidRecord,
                     absl::StrCat("the text is UTF-16 that ", what, " at byte ",
                                  decoded_ + static_cast<int64_t>(at)),
                     "save the file again as UTF-8");
  };
  while (at + 2 <= pending_.size()) {
    uint32_t code = UnitAt(pending_, at, little);
    size_t size = 2;
    if (code >= 0xd800 && code < 0xdc00) {
      if (at + 4 > pending_.size()) break;
      const uint32_t low = UnitAt(pending_, at + 2, little);
      if (low < 0xdc00 || low > 0xdfff)
        return malformed("has half a surrogate pair");
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
      size = 4;
    } else if (code >= 0xdc00 && code <= 0xdfff) {
      return malformed("has half a surrogate pair");
    }
    AppendUtf8(code, out);
    at += size;
  }
  if (at_end && at < pending_.size())
    return malformed("ends inside a character");
  decoded_ += static_cast<int64_t>(at);
  pending_.erase(0, at);
  return absl::OkStatus();
}

absl::Status TextDecoder::Decode(std::string_view bytes, std::string* out) {
  if (encoding_ == Encoding::kBytes) {
    out->append(bytes);
    return absl::OkStatus();
  }
  pending_.append(bytes);
  if (encoding_ == Encoding::kUnknown) {
    RETURN_IF_ERROR(Detect(/*at_end=*/false));
    if (encoding_ == Encoding::kUnknown) return absl::OkStatus();
  }
  if (encoding_ != Encoding::kBytes) return DecodePending(false, out);
  out->append(pending_);
  pending_.clear();
  return absl::OkStatus();
}

absl::Status TextDecoder::End(std::string* out) {
  if (encoding_ == Encoding::kUnknown) {
    RETURN_IF_ERROR(Detect(/*at_end=*/true));
  }
  if (encoding_ != Encoding::kBytes) return DecodePending(true, out);
  out->append(pending_);
  pending_.clear();
  return absl::OkStatus();
}

absl::StatusOr<std::string> DecodeText(std::string_view bytes) {
  TextDecoder decoder;
  std::string text;
  RETURN_IF_ERROR(decoder.Decode(bytes, &text));
  RETURN_IF_ERROR(decoder.End(&text));
  return text;
}

std::string InputName(const std::string& path) {
  return path == "-" ? "standard input" : path;
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path) {
  const std::string name = InputName(path);
  std::ifstream file;
  if (path != "-") file.open(path, std::ios::binary);
  std::istream& input = path == "-" ? std::cin : file;
  TextDecoder decoder;
  std::string text;
  absl::Status decoded;
  std::array<char, 4096> buffer{};
  while (decoded.ok() &&
         input.read(buffer.data(), buffer.size()).gcount() > 0) {
    decoded =
        decoder.Decode(std::string_view(buffer.data(), input.gcount()), &text);
    if (static_cast<int64_t>(text.size()) > kMessageBytesMax) {
      return UsageError(absl::StrCat(name, " is larger than ",
                                     kMessageBytesMax / kMiB, "MiB"),
                        "split the file");
    }
  }
  if (decoded.ok() && !input.eof()) {
    return UsageError(
        absl::StrCat("cannot read ", name, ": ", std::strerror(errno)),
        "name a file, or - for standard input");
  }
  if (decoded.ok()) decoded = decoder.End(&text);
  if (decoded.ok()) return text;
  return WithExitCode(WithPrefix(decoded, name),
                      static_cast<int>(ExitCode::kUsage));
}

}  // namespace barnabas::cli
