// SchemaColumns: fits the rows of CSV to the fields of a schema, for `produce
// --schema`.
//
// It finds the field of each column, and gives each cell the type of its field.
// A name may differ from its field in letter case, spaces, hyphens and
// underscores, if no other field fits it equally well. A cell that does not fit
// its type stays a string, which the codec refuses.
//
// A field of proto3 without presence cannot be null, and is read as zero if it
// has no value. This class warns once for each field to which that happens. Use
// an object on one thread.
#ifndef BARNABAS_TOOLS_CLI_DATA_SCHEMA_COLUMNS_H_
#define BARNABAS_TOOLS_CLI_DATA_SCHEMA_COLUMNS_H_

#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "metadata/schema/parsed_schema.h"

namespace barnabas::cli {

class SchemaColumns {
 public:
  SchemaColumns(const schema::ValueCodec& codec,
                std::function<void(const std::string&)> warn);

  // Takes a row as CsvRecords writes it, and returns the JSON for the codec.
  absl::StatusOr<std::string> ConvertRow(std::string_view row);
  // Warns if a null at the top level of a JSON document is stored as zero.
  absl::Status CheckDocument(std::string_view json);

 private:
  struct Field {
    schema::Column column;
    // As JSON. It is empty unless a missing value is read as a number, as false
    // or as a symbol.
    std::string zero = {};
    bool keeps_spaces = false;
    bool warned = false;
  };

  // Returns null if no field fits.
  absl::StatusOr<Field*> FindField(const std::string& name);
  void WarnOfZero(Field& field, const char* cause);

  const std::function<void(const std::string&)> warn_;

  // By name.
  std::map<std::string, Field> fields_;
  // The names of the fields, by their JSON names in Protobuf.
  std::map<std::string, std::string> json_names_;
  // The names of the fields, by their letters and digits in lower case.
  std::map<std::string, std::set<std::string>> similar_names_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_SCHEMA_COLUMNS_H_
