// RecordFormat: prints and parses records with a pattern.
//
// `consume -f` prints with it, and `produce -f` parses.
//
//   %t topic  %p partition  %o offset  %k key  %v %s value  %h headers
//   %d %T time in ms  %K %V %S lengths of key and value  %e leader epoch
//   %x producer id  %% a percent sign
//
// After key and value: {hex} {base64} {json}; after headers: {json}; after a
// time: {strftime[%F %T]} (UTC). Escapes: \n \t \r \0 \\ \xNN. Headers are
// printed as name=value,name=value with '%', ',', '=' and control bytes as %NN;
// a header without value is only a name. An absent key or value is empty, or
// null in json.
//
// Print(Parse(text)) == text for every text printed with a pattern that can be
// parsed (PrepareForParsing), unless a field contains the text that ends it.
// With lengths (%K %V), fields may contain any bytes. Errors: usage errors
// (exit 2) for an invalid pattern; INVALID_RECORD for input that does not
// match.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_RECORD_FORMAT_H_
#define BARNABAS_TOOLS_CLI_FORMATS_RECORD_FORMAT_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::cli {

struct FormatRecord {
  std::string topic = {};
  std::optional<int32_t> partition;
  std::optional<int64_t> offset;
  std::optional<int64_t> timestamp_ms;
  std::optional<int32_t> leader_epoch;
  std::optional<int64_t> producer_id;
  std::optional<std::string> key;
  std::optional<std::string> value;
  std::vector<std::pair<std::string, std::optional<std::string>>> headers = {};

  bool operator==(const FormatRecord&) const = default;
};

class RecordFormat {
 public:
  enum class Field {
    kLiteral,
    kTopic,
    kPartition,
    kOffset,
    kKey,
    kValue,
    kHeaders,
    kTime,
    kKeyLength,
    kValueLength,
    kLeaderEpoch,
    kProducerId,
  };
  enum class Modifier { kNone, kHex, kBase64, kJson, kTimePattern };

  struct Element {
    Field field = Field::kLiteral;
    Modifier modifier = Modifier::kNone;
    // The text of a literal, or the pattern for strftime.
    std::string text = {};
  };

  static absl::StatusOr<RecordFormat> Compile(std::string_view pattern);

  // Appends the record to `out`. For a `terminal` it escapes the fields, but
  // not the text of the pattern.
  void Print(const FormatRecord& record, std::string* out,
             bool terminal = false) const;

  // Checks that fields can be separated when parsing; necessary before `Parse`.
  // Adds `delimiter` to a pattern that does not end with text. With
  // `text_lines`, a carriage return before a line feed belongs to the end of
  // the line, as in Windows. Otherwise all bytes are kept.
  absl::Status PrepareForParsing(std::string_view delimiter,
                                 bool text_lines = false);

  // Whether each record is one line. Requires a pattern prepared with
  // `text_lines`.
  bool ReadsLines() const;
  // Returns the text that ends every record and occurs nowhere else in the
  // pattern. It serves to find the next record after one that cannot be read.
  // Empty if there is none.
  std::string_view RecordEnd() const;

  // Removes one record from the front of `input`. Returns nullopt if more input
  // is needed. At the end of all input, the delimiter may be missing.
  absl::StatusOr<std::optional<FormatRecord>> Parse(std::string_view* input,
                                                    bool at_end) const;

  const std::vector<Element>& elements() const { return elements_; }

 private:
  std::vector<Element> elements_ = {};
  bool text_lines_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_RECORD_FORMAT_H_
