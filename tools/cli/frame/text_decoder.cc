#include "tools/cli/frame/text_decoder.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <iostream>
#include <utility>

#include "absl/strings/ascii.h"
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

// The characters of the bytes 0x80 to 0x9f in Windows-1252, with '?' where it
// has none. All other bytes are the same as in Latin-1.
constexpr std::u16string_view kWindowsCharacters =
    u"€?‚ƒ„…†‡ˆ‰Š‹Œ?Ž??‘’“”•–—˜™š›œ?žŸ";
static_assert(kWindowsCharacters.size() == 32);

// In lower case and without punctuation.
constexpr std::pair<std::string_view, TextEncoding> kEncodingNames[] = {
    {"utf8", TextEncoding::kUtf8},
    {"utf16", TextEncoding::kUtf16},
    {"utf16le", TextEncoding::kUtf16Little},
    {"utf16be", TextEncoding::kUtf16Big},
    {"windows1252", TextEncoding::kWindows1252},
    {"cp1252", TextEncoding::kWindows1252},
    {"latin1", TextEncoding::kLatin1},
    {"iso88591", TextEncoding::kLatin1},
};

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

absl::StatusOr<TextEncoding> ParseTextEncoding(const std::string& name) {
  std::string plain = absl::AsciiStrToLower(name);
  std::erase_if(plain, [](char c) { return c == '-' || c == '_'; });
  for (const auto& [known, encoding] : kEncodingNames) {
    if (plain == known) return encoding;
  }
  return UsageError(absl::StrCat("\"", name,
                                 "\" is not one of utf-8, windows-1252, "
                                 "latin-1, utf-16, utf-16le, utf-16be"),
                    absl::StrCat("convert the file first: iconv -f ", name,
                                 " -t UTF-8 FILE > NEW"));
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
    encoding_ = TextEncoding::kUtf8;
    pending_.erase(0, kUtf8Mark.size());
  } else if (start.starts_with(kLittleMark) || start.starts_with(kBigMark)) {
    encoding_ = start.starts_with(kLittleMark) ? TextEncoding::kUtf16Little
                                               : TextEncoding::kUtf16Big;
    decoded_ = static_cast<int64_t>(kLittleMark.size());
    pending_.erase(0, kLittleMark.size());
  } else if (declared_ == TextEncoding::kUtf16Little ||
             declared_ == TextEncoding::kUtf16Big) {
    encoding_ = declared_;
  } else if (declared_ == TextEncoding::kUtf16) {
    encoding_ = start.starts_with('\0') ? TextEncoding::kUtf16Big
                                        : TextEncoding::kUtf16Little;
  } else {
    const std::string_view guessed = start.substr(0, kGuessBytes);
    // Do not wait for more input if the first line is empty.
    const bool little = !guessed.starts_with('\n') && MayBeUtf16(guessed, 1);
    if (!little && !MayBeUtf16(guessed, 0)) {
      encoding_ = declared_.value_or(TextEncoding::kUtf8);
    } else if (guessed.size() == kGuessBytes ||
               (at_end && guessed.size() >= kGuessBytesMin)) {
      return NotReadable("UTF-16 without a byte-order mark",
                         little ? "UTF-16LE" : "UTF-16BE");
    } else if (at_end) {
      encoding_ = declared_.value_or(TextEncoding::kUtf8);
    }
  }
  return absl::OkStatus();
}

absl::Status TextDecoder::DecodeUtf16(bool at_end, std::string* out) {
  const bool little = encoding_ == TextEncoding::kUtf16Little;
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
    has_ascii_ |= code < 0x80;
    at += size;
  }
  if (at_end && at < pending_.size())
    return malformed("ends inside a character");
  // Text in any script has line ends, digits or spaces.
  if (at_end && declared_.has_value() && decoded_ > 2 && !has_ascii_) {
    doubt_ = "as UTF-16 the text has no line end, digit or space";
  }
  decoded_ += static_cast<int64_t>(at);
  pending_.erase(0, at);
  return absl::OkStatus();
}

absl::Status TextDecoder::DecodeSingleBytes(std::string* out) {
  for (size_t at = 0; at < pending_.size(); ++at, ++decoded_) {
    const auto byte = static_cast<unsigned char>(pending_[at]);
    uint32_t code = byte;
    if (byte >= 0x80 && std::exchange(only_ascii_, false) &&
        IsUtf8(pending_.substr(at, std::countl_one(byte)))) {
      doubt_ = "the text looks like UTF-8";
    }
    if (byte >= 0x80 && byte < 0xa0) {
      if (encoding_ == TextEncoding::kWindows1252) {
        code = kWindowsCharacters[byte - 0x80];
      } else if (doubt_.empty()) {
        doubt_ = "the text looks like Windows-1252";
      }
      if (code == '?') {
        return MakeError(
            ErrorCode::kInvalidRecord,
            absl::StrCat("Windows-1252 has no character 0x", absl::Hex(byte),
                         ", which is at byte ", decoded_),
            "save the file again as UTF-8");
      }
    }
    AppendUtf8(code, out);
  }
  pending_.clear();
  return absl::OkStatus();
}

absl::Status TextDecoder::DecodePending(bool at_end, std::string* out) {
  if (!encoding_.has_value()) RETURN_IF_ERROR(Detect(at_end));
  if (!encoding_.has_value()) return absl::OkStatus();
  switch (*encoding_) {
    case TextEncoding::kUtf16:
    case TextEncoding::kUtf16Little:
    case TextEncoding::kUtf16Big:
      return DecodeUtf16(at_end, out);
    case TextEncoding::kWindows1252:
    case TextEncoding::kLatin1:
      return DecodeSingleBytes(out);
    case TextEncoding::kUtf8:
      break;
  }
  out->append(std::exchange(pending_, {}));
  return absl::OkStatus();
}

absl::Status TextDecoder::Decode(std::string_view bytes, std::string* out) {
  if (encoding_ == TextEncoding::kUtf8) {
    out->append(bytes);
    return absl::OkStatus();
  }
  pending_.append(bytes);
  return DecodePending(/*at_end=*/false, out);
}

absl::Status TextDecoder::End(std::string* out) {
  return DecodePending(/*at_end=*/true, out);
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
  return ReadTextFile(path, kMessageBytesMax);
}

absl::StatusOr<std::string> ReadTextFile(const std::string& path,
                                         int64_t bytes_max) {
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
    if (static_cast<int64_t>(text.size()) > bytes_max) {
      return UsageError(
          absl::StrCat(name, " is larger than ", bytes_max / kMiB, "MiB"),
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
