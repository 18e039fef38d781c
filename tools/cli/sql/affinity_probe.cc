#include "tools/cli/sql/affinity_probe.h"

#include <memory>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "tools/cli/sql/virtual_table.h"

namespace barnabas::cli {
namespace {

class SpelledRow final : public TableSource, public RowCursor {
 public:
  std::string Declaration() const override {
    return absl::StrCat("_partition, _offset, _time, x NUMERIC COLLATE ",
                        kNumberCollation);
  }
  absl::StatusOr<Costs> OnPlanned(ColumnMask) override { return Costs{1, 1}; }
  absl::StatusOr<std::unique_ptr<RowCursor>> Scan(
      const ScanConditions&) override {
    return std::make_unique<SpelledRow>();
  }
  absl::StatusOr<bool> Next() override { return ++steps_ == 1; }
  SqlValue Get(int) override { return SqlValue::Text("1.50"); }

 private:
  int steps_ = 0;
};

}  // namespace

absl::StatusOr<TextConversions> ProbeTextConversions() {
  SpelledRow table;
  ASSIGN_OR_RETURN(const auto database, Database::Open(":memory:"));
  RETURN_IF_ERROR(CreateVirtualTable(*database, "main.t", &table));
  ASSIGN_OR_RETURN(
      const auto rows,
      database->Query("SELECT x IN (1.5, 2, 3) AND x IN (SELECT 1.5) AND 1.5 "
                      "IN (SELECT x FROM t) FROM t WHERE x = 1.5 AND x < 2"));
  return TextConversions{!rows.empty(), !rows.empty() && rows[0][0] == "1"};
}

}  // namespace barnabas::cli
