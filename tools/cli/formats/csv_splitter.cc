#include "tools/cli/formats/csv_splitter.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"

namespace barnabas::cli {

std::optional<CsvRow> CsvSplitter::Next(std::string_view* text, bool at_end) {
  while (!text->empty()) {
    const char c = text->front();
    text->remove_prefix(1);
    const char before = std::exchange(last_, c);
    const bool second_half = before == '\r' && c == '\n';
    if (second_half && state_ != State::kQuoted) continue;
    if ((c == '\r' || c == '\n') && !second_half) ++line_;
    if (++row_bytes_ > kBatchBytesMax && row_.fault.ok()) {
      row_.fault = MakeError(
          ErrorCode::kBatchTooLarge,
          absl::StrCat("the row has no end within ", kBatchBytesMax, " bytes"),
          "look for a quote that is not closed");
    }
    if (state_ == State::kCellStart && before == separator_ &&
        c != separator_ && c != '\r' && c != '\n')
      (c == ' ' ? has_spaced_cell_ : has_unspaced_cell_) = true;
    if (Take(c)) return EndRow(before);
  }
  if (!at_end || row_bytes_ == 0) return std::nullopt;
  if (state_ == State::kQuoted) {
    row_.fault = OpenQuote(line_ - (last_ == '\n' || last_ == '\r' ? 1 : 0));
  }
  row_.has_line_end = false;
  return EndRow(last_);
}

absl::Status CsvSplitter::OpenQuote(int64_t last_line) const {
  return MakeError(
      ErrorCode::kInvalidRecord,
      absl::StrCat("a quote is not closed",
                   last_line > row_.line
                       ? absl::StrCat(", so lines ", row_.line, " to ",
                                      last_line, " are not read")
                       : ""),
      "close it; within quotes, write a quote as \"\"");
}

bool CsvSplitter::Take(char c) {
  if (state_ == State::kQuoted) {
    if (c == '"') {
      state_ = State::kAfterQuote;
      quoted_bytes_ = cell_.size();
      return false;
    }
  } else if (c == '\r' || c == '\n') {
    return true;
  } else if (state_ == State::kComment ||
             (comments_ && c == '#' && row_bytes_ == 1)) {
    state_ = State::kComment;
    return false;
  } else if (c == separator_) {
    EndCell();
    return false;
  } else if (c == '"' && state_ == State::kCellStart) {
    cell_.clear();
    state_ = State::kQuoted;
    return false;
  } else if (c == '"' && state_ == State::kAfterQuote) {
    state_ = State::kQuoted;
  } else if (c != ' ' || state_ != State::kCellStart) {
    // The quote before this text opens a cell of a later row.
    if (state_ == State::kAfterQuote && c != ' ' && row_.fault.ok() &&
        cell_.find_first_of("\r\n") != std::string::npos) {
      row_.fault = OpenQuote(line_);
    }
    state_ = State::kPlain;
  } else if (trims_) {
    return false;
  }
  if (row_.fault.ok()) cell_.push_back(c);
  return false;
}

void CsvSplitter::EndCell() {
  state_ = State::kCellStart;
  if (++row_.width > kCsvColumnsMax && row_.fault.ok()) {
    row_.fault = MakeError(
        ErrorCode::kInvalidRecord,
        absl::StrCat("the row has more than ", kCsvColumnsMax, " cells"),
        "check that this is CSV with one row in each line");
  }
  while (trims_ && cell_.size() > quoted_bytes_ && cell_.back() == ' ')
    cell_.pop_back();
  quoted_bytes_ = 0;
  if (!cell_.empty() && row_.fault.ok()) {
    row_.cells.resize(row_.width);
    row_.cells.back().swap(cell_);
  }
  cell_.clear();
}

CsvRow CsvSplitter::EndRow(char last) {
  EndCell();
  row_.padded = last == ' ' || (has_spaced_cell_ && !has_unspaced_cell_);
  has_spaced_cell_ = has_unspaced_cell_ = false;
  if (!row_.fault.ok()) row_.cells.clear();
  row_bytes_ = 0;
  return std::exchange(row_, CsvRow{.line = line_});
}

std::vector<CsvRow> LeadingCsvRows(std::string_view text, bool at_end,
                                   CsvSplitter splitter, size_t rows_max) {
  std::vector<CsvRow> rows;
  while (rows.size() < rows_max) {
    std::optional<CsvRow> row = splitter.Next(&text, at_end);
    if (!row.has_value()) break;
    rows.push_back(*std::move(row));
  }
  return rows;
}

}  // namespace barnabas::cli
