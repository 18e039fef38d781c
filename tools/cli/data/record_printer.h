// RecordPrinter: formats records for `consume -f` and `produce
// --output-format`.
//
// The format is a RecordFormat, json (one object per line) or raw (only
// values). An absent value is empty, or null in json. Make returns usage
// errors.
#ifndef BARNABAS_TOOLS_CLI_DATA_RECORD_PRINTER_H_
#define BARNABAS_TOOLS_CLI_DATA_RECORD_PRINTER_H_

#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "client/consumer/consumer.h"
#include "storage/record/record.h"
#include "tools/cli/formats/record_format.h"

namespace barnabas::cli {

class RecordPrinter {
 public:
  // `format` is "json", "raw" or a record format. `meta_only` omits keys,
  // values and headers. For a `terminal`, all formats but raw escape control
  // characters, so write the result with TextSink::WriteVerbatim.
  static absl::StatusOr<RecordPrinter> Make(const std::string& format,
                                            bool meta_only, bool terminal);

  void Print(const client::ConsumedRecords& batch,
             const record::RecordView& record, std::string* out) const;
  void Print(const FormatRecord& record, std::string* out) const;

 private:
  enum class Kind { kFormat, kJson, kRaw };

  Kind kind_ = Kind::kFormat;
  bool meta_only_ = false;
  bool terminal_ = false;
  std::optional<RecordFormat> format_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_RECORD_PRINTER_H_
