// Document: the result of a command, for all formats of -o.
//
// It contains the response as a tree (json, yaml, jsonl, template) and as
// tables (table, wide, name). JSON contains the complete response; --filter and
// --sort-by also apply to its list if the rows correspond to it. Errors: usage
// errors (exit 2) for unknown columns, filters and placeholders.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_DOCUMENT_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_DOCUMENT_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/output/table.h"
#include "tools/cli/output/tree.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace barnabas::cli {

struct Section {
  // Printed above the table if there are several sections.
  std::string title = {};
  Table table = {};
};

struct Document {
  Tree tree = {};
  // The field of `tree` with the list for jsonl, template and the rows of the
  // first section. If empty, the tree is the only item.
  std::string list = {};
  std::vector<Section> sections = {};
};

enum class Form { kTable, kWide, kJson, kJsonl, kYaml, kName, kTemplate };

struct FormOptions {
  Form form = Form::kTable;
  // For kTemplate: text with placeholders like {field.inner}.
  std::string pattern = {};
  ShapeOptions shape = {};
  bool colour = false;
  // Whether to escape all values for a terminal. Tables always do.
  bool terminal = false;
};

absl::StatusOr<std::string> Format(const Document& document,
                                   const FormOptions& options);

// Returns the errors of Format that are known before there is a result with
// these `columns`: unknown columns, and a malformed template. Without
// `columns`, any name is accepted.
absl::Status CheckForm(const FormOptions& options,
                       const std::vector<std::string>& columns);

// Converts a message as ProtoJSON does, with lowerCamelCase names and default
// values.
Tree TreeOf(const google::protobuf::Message& message);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_DOCUMENT_H_
