#include "tools/cli/formats/record_input.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "re2/re2.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/formats/record_json.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

// Numbers in this range are times in seconds, from 2001 to 2286. In
// milliseconds they would be in early 1970, and retention would delete the
// records immediately.
constexpr int64_t kSecondsMin = 1'000'000'000;
constexpr int64_t kSecondsEnd = 10'000'000'000;

bool HasPlainTime(const std::optional<RecordFormat>& format) {
  if (!format.has_value()) return false;
  return std::any_of(format->elements().begin(), format->elements().end(),
                     [](const RecordFormat::Element& element) {
                       return element.field == RecordFormat::Field::kTime &&
                              element.modifier == RecordFormat::Modifier::kNone;
                     });
}

std::string RecordEndOf(const InputShape& shape, bool streams) {
  if (streams) return std::string(shape.format->RecordEnd());
  return shape.delimiter.value_or("\n");
}

bool IsBlank(std::string_view text) {
  return text.find_first_not_of(" \t\r\n") == std::string_view::npos;
}

}  // namespace

RecordInput::RecordInput(InputShape shape)
    : shape_(std::move(shape)),
      streams_(shape_.format.has_value() && !shape_.format->ReadsLines()),
      in_lines_(!shape_.delimiter.has_value() && !streams_),
      record_end_(RecordEndOf(shape_, streams_)),
      plain_time_(HasPlainTime(shape_.format)),
      decodes_(!shape_.delimiter.has_value() || shape_.encoding.has_value()),
      documents_(shape_.key_field),
      decoder_(shape_.encoding) {}

void RecordInput::Add(std::string_view bytes) {
  if (!undecodable_.ok() || state_ == State::kLost) return;
  buffer_.erase(0, begin_);
  searched_ -= std::min(searched_, begin_);
  begin_ = 0;
  if (!decodes_) {
    buffer_.append(bytes);
  } else {
    undecodable_ = decoder_.Decode(bytes, &buffer_);
  }
}

void RecordInput::End() {
  if (!undecodable_.ok()) return;
  if (decodes_) undecodable_ = decoder_.End(&buffer_);
  if (!undecodable_.ok()) return;
  at_end_ = true;
  if (in_lines_ && !shape_.csv.has_value() && begin_ < buffer_.size() &&
      !buffer_.ends_with('\n')) {
    buffer_.push_back('\n');
    line_feed_added_ = true;
  }
}

std::optional<std::string_view> RecordInput::Cut() {
  const std::string_view rest = std::string_view(buffer_).substr(begin_);
  const size_t from = searched_ > begin_ ? searched_ - begin_ : 0;
  const size_t end = rest.find(record_end_, from);
  if (end == std::string_view::npos && !(at_end_ && !rest.empty())) {
    const size_t safe =
        rest.size() - std::min(rest.size(), record_end_.size() - 1);
    searched_ = begin_ + safe;
    return std::nullopt;
  }
  begin_ +=
      end == std::string_view::npos ? rest.size() : end + record_end_.size();
  searched_ = begin_;
  return rest.substr(0, end);
}

absl::Status RecordInput::TooLarge() {
  ++place_;
  state_ = record_end_.empty() ? State::kLost : State::kSkippingRecord;
  return MakeError(
      ErrorCode::kBatchTooLarge,
      absl::StrCat("the record has no end within ", kBatchBytesMax, " bytes"),
      "check the delimiter (-D) or the format (-f)");
}

absl::Status RecordInput::GiveUp(const absl::Status& status) {
  state_ = State::kLost;
  return MakeError(
      CodeOf(status),
      absl::StrCat(status.message(), "; the rest of it is not read"),
      HintOf(status));
}

RecordInput::Result RecordInput::Split(std::string_view piece,
                                       size_t key_size) {
  // Constructed in place, because this runs for each line of a file.
  Result result(absl::in_place, std::in_place);
  FormatRecord& record = **result;
  if (!shape_.key_delimiter.empty()) {
    record.key = std::string(piece.substr(0, key_size));
    piece.remove_prefix(key_size + shape_.key_delimiter.size());
  }
  record.value = std::string(piece);
  Adjust(&record);
  return result;
}

// The format needs the line feed, which follows each line.
RecordInput::Result RecordInput::ParseLine(std::string_view piece) {
  std::string_view line(piece.data(), piece.size() + 1);
  Result record = shape_.format->Parse(&line, /*at_end=*/false);
  if (record.ok() && record->has_value()) {
    Adjust(&**record);
  } else if (record.ok()) {
    record = MakeError(ErrorCode::kInvalidRecord,
                       absl::StrCat(JsonQuoted(piece.substr(0, 40)),
                                    " ends before the end of the format"),
                       "make the input follow the format, or change -f");
  }
  return record;
}

RecordInput::Result RecordInput::Parse(std::string_view piece) {
  if (shape_.format.has_value()) return ParseLine(piece);
  if (in_lines_ && piece.ends_with('\r')) piece.remove_suffix(1);
  if (shape_.json) {
    bool consumed = false;
    absl::StatusOr<FormatRecord> record = ParseRecordJson(piece, &consumed);
    if (!record.ok()) return record.status();
    // A record that is copied from a topic keeps its time.
    if (!consumed) ConvertSeconds("timestampMs", &*record);
    Adjust(&*record);
    return *std::move(record);
  }
  const size_t key_size = piece.find(shape_.key_delimiter);
  if (key_size != std::string_view::npos) return Split(piece, key_size);
  return MakeError(ErrorCode::kInvalidRecord,
                   absl::StrCat("no ", JsonQuoted(shape_.key_delimiter),
                                " between key and value"),
                   "make every record KEY DELIM VALUE, or omit -K");
}

absl::Status RecordInput::Examine(std::string_view piece) {
  if (!encoding_noticed_ && !IsUtf8(piece)) {
    if (shape_.encoding.has_value()) {
      return MakeError(ErrorCode::kInvalidRecord, "the text is not UTF-8",
                       kEncodingHint);
    }
    encoding_noticed_ = true;
    notices_.push_back(absl::StrCat(
        "line ", place_, " is not UTF-8, and its bytes are not converted; ",
        kEncodingHint, ", or pass -D '\\n' for binary data"));
  }
  if (!(blank_ || single_list_) || IsBlank(piece)) return absl::OkStatus();
  single_list_ = false;
  if (!std::exchange(blank_, false) || !shape_.IsPlain())
    return absl::OkStatus();
  static const RE2 kJsonStart(R"(^\s*([\[{]\s*)+("|$|[-\d.,\s\]]+,\s*$))");
  static const RE2 kListOfObjects(R"(^\s*\[\s*\{)");
  if (!RE2::PartialMatch(piece, kJsonStart)) return absl::OkStatus();
  if (CheckJson(piece).ok()) {
    single_list_ = RE2::PartialMatch(piece, kListOfObjects);
  } else {
    notices_.push_back(
        absl::StrCat("line ", place_,
                     " is not complete JSON, but each line is one record; -f "
                     "documents reads lists and indented JSON"));
  }
  return absl::OkStatus();
}

RecordInput::Result RecordInput::ReadPiece() {
  for (;;) {
    const std::optional<std::string_view> piece = Cut();
    if (!piece.has_value()) {
      if (buffer_.size() - begin_ > static_cast<size_t>(kBatchBytesMax)) {
        return TooLarge();
      }
      if (at_end_ && std::exchange(single_list_, false)) {
        notices_.emplace_back(
            "the JSON list is one record; -f documents sends one record for "
            "each of its items");
      }
      return Wait();
    }
    ++place_;
    if (line_feed_added_ && place_ == 1 &&
        piece->find('\r') < piece->size() - 1) {
      notices_.emplace_back(
          "the input has carriage returns and no line feed, so it is one "
          "record; use -D '\\r' for one record per line");
    }
    if (IsBlank(*piece) && !Parse(*piece).ok()) continue;
    if (decodes_) RETURN_IF_ERROR(Examine(*piece));
    return Parse(*piece);
  }
}

RecordInput::Result RecordInput::ReadStream() {
  std::string_view rest = std::string_view(buffer_).substr(begin_);
  if (rest.empty()) return Wait();
  const size_t before = rest.size();
  Result record = shape_.format->Parse(&rest, at_end_);
  if (!record.ok()) {
    ++place_;
    if (record_end_.empty()) return GiveUp(record.status());
    state_ = State::kSkippingRecord;
    return record;
  }
  if (!record->has_value()) {
    if (before > static_cast<size_t>(kBatchBytesMax)) return TooLarge();
    return Wait();
  }
  ++place_;
  begin_ += before - rest.size();
  Adjust(&**record);
  return record;
}

void RecordInput::Adjust(FormatRecord* record) {
  if (shape_.null_empty) {
    if (record->key == "") record->key.reset();
    if (record->value == "") record->value.reset();
  }
  if (plain_time_) ConvertSeconds("%d", record);
}

void RecordInput::ConvertSeconds(const char* field, FormatRecord* record) {
  const int64_t time = record->timestamp_ms.value_or(0);
  if (time < kSecondsMin || time >= kSecondsEnd) return;
  if (!std::exchange(seconds_noticed_, true)) {
    notices_.push_back(absl::StrCat("times such as ", time,
                                    " are interpreted as seconds since 1970; ",
                                    field, " is in milliseconds"));
  }
  record->timestamp_ms = time * 1000;
}

absl::StatusOr<bool> RecordInput::Prepare() {
  if (csv_.has_value()) return true;
  // The rows before an undecodable byte are still read.
  if (buffer_.empty()) RETURN_IF_ERROR(undecodable_);
  if (!shape_.csv.has_value()) return true;
  ASSIGN_OR_RETURN(
      std::optional<CsvRecords> begun,
      CsvRecords::Begin(buffer_, at_end_ || !undecodable_.ok(), *shape_.csv));
  if (!begun.has_value()) return false;
  csv_.emplace(*std::move(begun));
  return true;
}

RecordInput::Result RecordInput::ReadCsv() {
  const absl::StatusOr<bool> prepared = Prepare();
  if (!prepared.ok()) {
    ++place_;
    return GiveUp(prepared.status());
  }
  if (!*prepared) return std::nullopt;
  std::string_view rest = std::string_view(buffer_).substr(begin_);
  Result record = csv_->Next(&rest, at_end_);
  begin_ = buffer_.size() - rest.size();
  place_ = csv_->line();
  if (!record.ok()) return record;
  if (!record->has_value()) return Wait();
  Adjust(&**record);
  return record;
}

RecordInput::Result RecordInput::ReadDocument() {
  std::string_view rest = std::string_view(buffer_).substr(begin_);
  Result record = documents_.Next(&rest, at_end_);
  begin_ = buffer_.size() - rest.size();
  place_ = documents_.line();
  if (documents_.lost()) return GiveUp(record.status());
  if (!record.ok()) return record;
  if (!record->has_value()) return Wait();
  Adjust(&**record);
  return record;
}

// Called without a complete record in the buffer.
RecordInput::Result RecordInput::Wait() {
  if (undecodable_.ok()) return std::nullopt;
  ++place_;
  if (shape_.csv.has_value() || shape_.documents ||
      shape_.encoding.has_value()) {
    return GiveUp(undecodable_);
  }
  return GiveUp(
      WithHint(undecodable_,
               absl::StrCat(HintOf(undecodable_),
                            ", or -D '\\n' to send the bytes as they are")));
}

RecordInput::Result RecordInput::Next() {
  if (state_ == State::kSkippingRecord) {
    if (!Cut().has_value()) {
      begin_ = searched_;
      return Wait();
    }
    state_ = State::kReading;
  }
  if (state_ == State::kLost) return std::nullopt;
  if (shape_.csv.has_value()) return ReadCsv();
  if (shape_.documents) return ReadDocument();
  return streams_ ? ReadStream() : ReadPiece();
}

std::string RecordInput::TakeNotice() {
  if (!decoder_.doubt().empty() && !std::exchange(encoding_noticed_, true)) {
    return absl::StrCat(AsAbsl(decoder_.doubt()),
                        ", so --encoding is probably wrong");
  }
  if (csv_.has_value()) {
    for (std::string& notice : csv_->TakeNotices())
      notices_.push_back(std::move(notice));
  }
  if (notices_.empty()) return "";
  std::string notice = std::move(notices_.front());
  notices_.pop_front();
  return notice;
}

}  // namespace barnabas::cli
