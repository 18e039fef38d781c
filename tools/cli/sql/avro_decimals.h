// AvroDecimals: makes numbers of the decimals in a decoded value of Avro.
//
// The codec writes a decimal as a string, which SQL would compare as text. A
// decimal stays a string if its union has another branch with the same JSON.
#ifndef BARNABAS_TOOLS_CLI_SQL_AVRO_DECIMALS_H_
#define BARNABAS_TOOLS_CLI_SQL_AVRO_DECIMALS_H_

#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "tools/cli/sql/value_watch.h"

namespace barnabas::schema {
struct AvroType;
}  // namespace barnabas::schema

namespace barnabas::cli {

// Returns the only branch of a union that can give this string, list or object,
// or null. Returns each other type unchanged.
const schema::AvroType* AvroBranchOf(const schema::AvroType& type,
                                     std::string_view json);
// Returns the type of an item of a record, an array or a map, or null.
const schema::AvroType* AvroItemOf(const schema::AvroType& type,
                                   const std::string& name);

class AvroDecimals {
 public:
  // Whether a value of this type can have a decimal at any level. The type must
  // outlive this object.
  bool OccurIn(const schema::AvroType& type);
  // Appends `json`, a value of `type`, without the quotes of its decimals. It
  // reports those decimals to `watch` that floating point cannot hold.
  void AppendUnquoted(const schema::AvroType& type, std::string_view json,
                      ValueWatch& watch, std::string* out);

 private:
  absl::flat_hash_map<const schema::AvroType*, bool> occur_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_SQL_AVRO_DECIMALS_H_
