// TextDecoder: decodes text files in the encodings that editors, shells and
// spreadsheets use.
//
// Removes a UTF-8 byte-order mark and turns UTF-16 with a byte-order mark into
// UTF-8. Text without such a mark is decoded from the encoding that the caller
// names, or else passes unchanged. The decoder does not use iconv, whose
// modules the image and the tarball lack. Commands use it only for text files,
// never for binary data.
//
// Errors (INVALID_RECORD): compressed files, archives and workbooks, UTF-32,
// undeclared UTF-16 without a byte-order mark, and malformed UTF-16 or
// Windows-1252. The message names the format, the hint how to convert.
// A decoder belongs to one file and one thread.
#ifndef BARNABAS_TOOLS_CLI_FRAME_TEXT_DECODER_H_
#define BARNABAS_TOOLS_CLI_FRAME_TEXT_DECODER_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::cli {

enum class TextEncoding {
  kUtf8,
  // The first bytes tell the byte order.
  kUtf16,
  kUtf16Little,
  kUtf16Big,
  kWindows1252,
  kLatin1,
};

// Accepts the usual spellings, such as "cp1252" and "ISO-8859-1".
absl::StatusOr<TextEncoding> ParseTextEncoding(const std::string& name);

class TextDecoder {
 public:
  explicit TextDecoder(std::optional<TextEncoding> declared = std::nullopt)
      : declared_(declared) {}

  // Appends the text of the file's next bytes to `out`. Up to ten bytes are
  // buffered until the encoding is known.
  absl::Status Decode(std::string_view bytes, std::string* out);
  // Call it at the end of the file. Appends the text of the buffered bytes.
  absl::Status End(std::string* out);

  // Why the declared encoding is probably wrong. It is usually empty.
  std::string_view doubt() const { return doubt_; }

 private:
  absl::Status Detect(bool at_end);
  absl::Status DecodePending(bool at_end, std::string* out);
  absl::Status DecodeUtf16(bool at_end, std::string* out);
  absl::Status DecodeSingleBytes(std::string* out);

  const std::optional<TextEncoding> declared_;

  // Absent until the first bytes have been examined.
  std::optional<TextEncoding> encoding_;
  // What the decoded text contains, as evidence for doubt_.
  bool has_ascii_ = false;
  bool only_ascii_ = true;
  std::string_view doubt_;
  // Bytes that are not decoded yet.
  std::string pending_;
  // How many bytes of the file were decoded.
  int64_t decoded_ = 0;
};

// Decodes the contents of a whole file.
absl::StatusOr<std::string> DecodeText(std::string_view bytes);

// Reads and decodes a file of at most kMessageBytesMax bytes, or standard input
// for "-". All errors are usage errors that name the file.
absl::StatusOr<std::string> ReadTextFile(const std::string& path);
absl::StatusOr<std::string> ReadTextFile(const std::string& path,
                                         int64_t bytes_max);
// The name of that file in messages.
std::string InputName(const std::string& path);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_TEXT_DECODER_H_
