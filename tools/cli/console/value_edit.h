// Applies an edit of the JSON of a key or value to its stored bytes.
//
// JSON does not show all that Avro and Protobuf store. It lacks the branch of a
// union, unknown fields and invalid UTF-8, so encoding it again could change
// what the user has not touched. An edit therefore encodes the JSON twice, as
// it was shown and as it was edited. Where the two results are equal, it keeps
// the stored bytes. The functions are pure.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_VALUE_EDIT_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_VALUE_EDIT_H_

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/protobuf_schema.h"
#include "tools/cli/records/schema_cache.h"

namespace barnabas::cli {

// Sentences about changes that the edited JSON does not show.
using EditWarnings = std::set<std::string>;

// Returns the new payload. `stored` has a schema, and is not decoded.
absl::StatusOr<std::string> ApplyEdit(const SchemaCache::Opened& stored,
                                      std::string_view json,
                                      EditWarnings* warnings);

// The rest is for the files of the two encodings.

// One value as it is stored, and as its JSON encodes before and after the edit.
template <typename Bytes>
struct EditForms {
  Bytes stored = {};
  Bytes before = {};
  Bytes after = {};
};
using ValueForms = EditForms<std::string_view>;
using ItemForms = EditForms<std::vector<std::string_view>>;

// All forms must have been decoded without an error.
std::string MergeAvroEdit(const schema::AvroType& root, const ValueForms& forms,
                          EditWarnings* warnings);
absl::StatusOr<std::string> MergeProtobufEdit(
    const schema::ProtobufSchema& file, const std::string& message,
    const ValueForms& forms, EditWarnings* warnings);

// Returns the joined items of the list `name`. An item keeps its stored bytes,
// also if it has moved. `merge` gets the items that were changed in place.
std::string MergeItems(const std::string& name, const ItemForms& items,
                       absl::FunctionRef<std::string(const ValueForms&)> merge,
                       EditWarnings* warnings);

// The warning for a part whose stored bytes could not be kept.
std::string ReencodingWarning(const std::string& name);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_VALUE_EDIT_H_
