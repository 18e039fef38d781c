// Tree: a response as ordered, named values, for JSON and YAML.
//
// `-o json`, `yaml`, `jsonl` and `template` print it. As in ProtoJSON, 64-bit
// numbers are strings. Fields keep the order in which they were added. The
// default is null. ParseJson returns INVALID_REQUEST for invalid JSON and for
// nesting beyond 100 levels.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_TREE_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_TREE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace barnabas::cli {

struct Tree {
  enum class Kind { kNull, kBool, kNumber, kText, kList, kObject };

  Kind kind = Kind::kNull;
  // The value of a bool ("true"), number or string.
  std::string text;
  // Elements of a list, or values of an object, whose names are in `keys`.
  std::vector<Tree> items;
  std::vector<std::string> keys;

  static Tree Text(std::string_view text);
  static Tree Number(int64_t number);
  static Tree Bool(bool value);
  static Tree List();
  static Tree Object();

  // Adds a field to an object and returns the object.
  Tree& Add(std::string_view key, Tree value);
  // Returns the field, or nullptr.
  const Tree* Find(std::string_view key) const;
  Tree* Find(std::string_view key);
  // Returns a scalar as text, and anything else as compact JSON.
  std::string Plain() const;

  bool operator==(const Tree&) const = default;
};

absl::StatusOr<Tree> ParseJson(std::string_view text);
// `pretty` indents by two spaces per level. There is no newline at the end.
std::string ToJson(const Tree& tree, bool pretty);
std::string ToYaml(const Tree& tree);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_TREE_H_
