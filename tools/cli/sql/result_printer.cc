#include "tools/cli/sql/result_printer.h"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "tools/cli/output/terminal.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {

ResultPrinter::ResultPrinter(TextSink* out, std::string format, bool headers,
                             std::vector<std::string> columns)
    : out_(*out),
      format_(std::move(format)),
      columns_(std::move(columns)),
      widths_(columns_.size()),
      numeric_(columns_.size(), true) {
  std::set<std::string> taken;
  for (std::string& name : columns_) {
    if (format_ == "table") {
      name = Visible(name);
    } else if (format_ == "csv") {
      name = SqlValue::Text(name).Csv();
    } else {
      // A reader of JSON would keep only one of two equal names.
      const std::string stem = name;
      for (int n = 2; !taken.insert(name).second; ++n)
        name = absl::StrCat(stem, "_", n);
      name = JsonQuoted(name);
    }
  }
  if (headers && format_ == "table") pending_.push_back(columns_);
  if (headers && format_ == "csv") text_ = absl::StrJoin(columns_, ",") + "\n";
  if (format_ == "json") text_ = "[";
}

bool ResultPrinter::is_full() const {
  return text_.size() + pending_bytes_ >= 256 * kKiB;
}

absl::Status ResultPrinter::Add(const Statement& row) {
  if (is_full()) RETURN_IF_ERROR(Flush());
  const int count = static_cast<int>(columns_.size());
  if (format_ == "table") {
    std::vector<std::string>& cells = pending_.emplace_back(count);
    for (int i = 0; i < count; ++i) {
      const SqlValue value = row[i];
      if (!value.is_null() && !value.is_number()) numeric_[i] = false;
      cells[i] = value.is_null() ? "NULL" : Visible(value.Plain());
      pending_bytes_ += cells[i].size() + 1;
    }
  } else if (format_ == "csv") {
    for (int i = 0; i < count; ++i)
      absl::StrAppend(&text_, row[i].Csv(), i + 1 < count ? "," : "\n");
  } else {
    if (format_ == "json") text_ += rows_ == 0 ? "\n" : ",\n";
    for (int i = 0; i < count; ++i)
      absl::StrAppend(&text_, i == 0 ? "{" : ",", columns_[i], ":",
                      row[i].Json());
    text_ += format_ == "json" ? "}" : "}\n";
  }
  ++rows_;
  return absl::OkStatus();
}

void ResultPrinter::AlignPending() {
  // One long value must not widen all rows.
  constexpr int kWidthMax = 80;
  for (const auto& cells : pending_) {
    for (size_t i = 0; i < cells.size(); ++i)
      widths_[i] = std::clamp(DisplayWidth(cells[i]), widths_[i], kWidthMax);
  }
  for (const auto& cells : std::exchange(pending_, {})) {
    for (size_t i = 0; i < cells.size(); ++i) {
      const std::string gap(std::max(0, widths_[i] - DisplayWidth(cells[i])),
                            ' ');
      const bool last = i + 1 == cells.size();
      absl::StrAppend(&text_, numeric_[i] ? gap : "", cells[i],
                      numeric_[i] || last ? "" : gap, last ? "\n" : "  ");
    }
  }
  pending_bytes_ = 0;
}

absl::Status ResultPrinter::Flush() {
  AlignPending();
  out_.Write(std::exchange(text_, ""));
  return out_.Flush();
}

absl::Status ResultPrinter::Finish() {
  if (format_ == "json") text_ += "\n]\n";
  return Flush();
}

}  // namespace barnabas::cli
