// RecordFilter: the search of the console and of `consume --grep`.
//
// Text and patterns also find what JSON has as an escape such as \u00fc.
// Its time is linear in the size of a record. Use it on one thread.
#ifndef BARNABAS_TOOLS_CLI_RECORDS_RECORD_FILTER_H_
#define BARNABAS_TOOLS_CLI_RECORDS_RECORD_FILTER_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "re2/re2.h"
#include "storage/record/record.h"

namespace barnabas::cli {

class RecordFilter {
 public:
  enum class Kind {
    // Bytes in the key, the value, or a header written as NAME=VALUE.
    kText,
    // An RE2 expression, in the same places.
    kPattern,
    // The whole key.
    kKey,
  };

  // Matches all records.
  RecordFilter() = default;
  // An invalid pattern is a usage error.
  static absl::StatusOr<RecordFilter> Make(Kind kind, const std::string& text);

  bool Matches(const record::RecordView& record);

 private:
  bool IsInBytes(std::string_view bytes) const;
  bool IsIn(std::optional<std::string_view> bytes) const;

  Kind kind_ = Kind::kText;
  std::string text_;
  std::shared_ptr<const RE2> pattern_;
  // Reused for each header.
  std::string header_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_RECORDS_RECORD_FILTER_H_
