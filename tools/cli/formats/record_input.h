// RecordInput: splits the bytes of a file or of standard input into records.
//
// Without a delimiter, records are lines of text. Text may have any usual form:
// a byte-order mark is removed, UTF-16 is decoded, and lines end with a line
// feed or with carriage return and line feed. With a delimiter, all bytes are
// kept, unless the shape names an encoding.
//
// The last delimiter may be missing. Blank lines are skipped if they cannot be
// a record, which is the case with a key delimiter, JSON, or a format with
// several fields. Otherwise an empty line is an empty record.
//
// Errors: Next reports a record that cannot be read (INVALID_RECORD, or
// BATCH_TOO_LARGE if it has no end within kBatchBytesMax bytes), and continues
// after it with the next call. If the start of the next record cannot be found,
// the message says that the rest is not read, and Next returns nothing more.
// Use it on one thread at a time.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_RECORD_INPUT_H_
#define BARNABAS_TOOLS_CLI_FORMATS_RECORD_INPUT_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/cli/formats/csv_records.h"
#include "tools/cli/formats/json_documents.h"
#include "tools/cli/formats/record_format.h"
#include "tools/cli/frame/text_decoder.h"

namespace barnabas::cli {

struct InputShape {
  // Ends each record. If it is absent, records are lines of text.
  std::optional<std::string> delimiter = {};
  // Between key and value. Empty if the input has no keys.
  std::string key_delimiter = {};
  // Used instead of the key delimiter. It must be prepared for parsing, with
  // text lines unless there is a delimiter.
  std::optional<RecordFormat> format = {};
  // Each record is a JSON object (record_json.h).
  bool json = false;
  // Each record is a row of CSV. It excludes a delimiter.
  std::optional<CsvOptions> csv = {};
  // Whether empty keys and values count as absent.
  bool null_empty = false;
  // Each record is a document (json_documents.h). It excludes a delimiter.
  bool documents = false;
  // The field of a document that is its key, or empty.
  std::string key_field = {};
  std::optional<TextEncoding> encoding = {};

  // Whether nothing but lines of text was asked for.
  bool IsPlain() const {
    return !delimiter.has_value() && key_delimiter.empty() &&
           !format.has_value() && !json && !csv.has_value() && !documents;
  }
};

class RecordInput {
 public:
  explicit RecordInput(InputShape shape);

  // Adds input.
  void Add(std::string_view bytes);
  // There is no more input.
  void End();

  // Returns whether the input so far is enough to begin, or the error that
  // prevents all records. Next calls it too for CSV.
  absl::StatusOr<bool> Prepare();

  // Returns the next record, or nullopt if more input is needed or at the end.
  absl::StatusOr<std::optional<FormatRecord>> Next();

  // Number, from 1, of the record that Next returned or refused last. If
  // in_lines(), it is the number of the line, including blank ones.
  int64_t place() const { return place_; }
  bool in_lines() const { return in_lines_; }

  // Absent for other formats, and before the header is known.
  const std::optional<CsvRecords>& csv() const { return csv_; }

  // Returns the next warning about input that may have been misread, or "".
  std::string TakeNotice();

 private:
  using Result = absl::StatusOr<std::optional<FormatRecord>>;
  // What Next does with the following bytes.
  enum class State { kReading, kSkippingRecord, kLost };

  // Returns the bytes up to the end of the next record.
  std::optional<std::string_view> Cut();
  Result ReadPiece();
  Result ReadStream();
  Result ReadCsv();
  Result ReadDocument();
  // Warns about a piece that is probably not meant as a record. Returns an
  // error if it contradicts the declared encoding.
  absl::Status Examine(std::string_view piece);
  Result Wait();
  Result Parse(std::string_view piece);
  Result ParseLine(std::string_view piece);
  Result Split(std::string_view piece, size_t key_size);
  absl::Status TooLarge();
  absl::Status GiveUp(const absl::Status& status);
  void Adjust(FormatRecord* record);
  void ConvertSeconds(const char* field, FormatRecord* record);

  const InputShape shape_;
  // The format determines the end of each record.
  const bool streams_;
  const bool in_lines_;
  // The text that ends a record. Empty if only the format can find the end.
  const std::string record_end_;
  // Whether a number in the format's time field may be in seconds.
  const bool plain_time_;
  const bool decodes_;

  std::optional<CsvRecords> csv_;
  JsonDocuments documents_;
  TextDecoder decoder_;
  absl::Status undecodable_;
  std::string buffer_;
  // Start of the next record in buffer_.
  size_t begin_ = 0;
  // There is no delimiter before this position.
  size_t searched_ = 0;
  bool at_end_ = false;
  // The last line had no line feed.
  bool line_feed_added_ = false;
  bool seconds_noticed_ = false;
  bool encoding_noticed_ = false;
  // Whether all lines so far were blank.
  bool blank_ = true;
  // The only line so far is a JSON list of objects.
  bool single_list_ = false;
  State state_ = State::kReading;
  int64_t place_ = 0;
  std::deque<std::string> notices_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_RECORD_INPUT_H_
