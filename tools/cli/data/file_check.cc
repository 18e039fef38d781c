#include "tools/cli/data/file_check.h"

#include <cstdint>
#include <optional>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {

absl::StatusOr<std::set<std::string>> FindTextColumns(
    std::deque<InputSource>* sources) {
  std::set<std::string> names;
  for (InputSource& source : *sources) {
    if (!source.is_file()) continue;
    // The next pass over the file reports invalid rows.
    RETURN_IF_ERROR(source.Scan([](const absl::StatusOr<FormatRecord>&) {}));
    const std::optional<CsvRecords>& csv = source.input().csv();
    if (csv.has_value()) names.merge(csv->TextColumns());
    RETURN_IF_ERROR(source.Rewind());
  }
  return names;
}

absl::Status CheckInputFiles(
    Session& session, std::deque<InputSource>* sources,
    absl::FunctionRef<absl::Status(FormatRecord*)> check) {
  constexpr int64_t kPrintedMax = 10;
  int64_t records = 0;
  int64_t invalid = 0;
  absl::Status first;
  for (InputSource& source : *sources) {
    if (!source.is_file()) continue;
    RETURN_IF_ERROR(source.Scan([&](absl::StatusOr<FormatRecord> record) {
      ++records;
      absl::Status status = record.ok() ? check(&*record) : record.status();
      if (status.ok() || ++invalid > kPrintedMax) return;
      const RecordInput& input = source.input();
      status = WithPrefix(status,
                          absl::StrCat(input.in_lines() ? "line " : "record ",
                                       input.place(), " of ", source.name()));
      session.PrintLine(absl::StrCat("invalid: ", status.message()));
      first.Update(status);
    }));
    source.PrintNotices();
    RETURN_IF_ERROR(source.Rewind());
  }
  return WithPrefix(
      first,
      absl::StrCat("nothing was sent, because ", CountText(invalid), " of ",
                   CountText(records), records == 1 ? " record" : " records",
                   invalid == 1 ? " is invalid" : " are invalid, the first"));
}

}  // namespace barnabas::cli
