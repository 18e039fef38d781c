#include "tools/cli/data/record_printer.h"

#include <utility>

#include "proto/types/status_macros.h"
#include "tools/cli/formats/record_json.h"
#include "tools/cli/output/terminal.h"
#include "tools/cli/records/record_decoder.h"

namespace barnabas::cli {
namespace {

FormatRecord Copy(const client::ConsumedRecords& batch,
                  const record::RecordView& record, bool meta_only) {
  FormatRecord copy = CopyRecord(record, meta_only);
  copy.topic = batch.topic();
  copy.partition = batch.partition();
  copy.leader_epoch = batch.leader_epoch();
  return copy;
}

}  // namespace

absl::StatusOr<RecordPrinter> RecordPrinter::Make(const std::string& format,
                                                  bool meta_only,
                                                  bool terminal) {
  RecordPrinter printer;
  printer.terminal_ = terminal;
  printer.meta_only_ = meta_only;
  if (format == "json" || (format.empty() && meta_only)) {
    printer.kind_ = Kind::kJson;
  } else if (format == "raw") {
    printer.kind_ = Kind::kRaw;
  } else {
    ASSIGN_OR_RETURN(printer.format_,
                     RecordFormat::Compile(format.empty() ? "%v\\n" : format));
  }
  return printer;
}

void RecordPrinter::Print(const client::ConsumedRecords& batch,
                          const record::RecordView& record,
                          std::string* out) const {
  if (kind_ == Kind::kRaw) {
    // Print the value directly, without copying the record.
    if (record.value.has_value()) out->append(*record.value);
    return;
  }
  Print(Copy(batch, record, meta_only_), out);
}

void RecordPrinter::Print(const FormatRecord& record, std::string* out) const {
  switch (kind_) {
    case Kind::kRaw:
      out->append(record.value.value_or(""));
      return;
    case Kind::kJson: {
      const size_t begin = out->size();
      AppendRecordJson(record, meta_only_, out);
      if (terminal_)
        out->replace(begin, out->size(), TerminalSafe(out->substr(begin)));
      return;
    }
    case Kind::kFormat:
      format_->Print(record, out, terminal_);
      return;
  }
}

}  // namespace barnabas::cli
