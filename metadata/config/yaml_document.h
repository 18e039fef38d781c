// Loads the one YAML document of a file that a person has typed.
//
// The node files of servers and the contexts of the command line use it. Errors
// (INVALID_NODE_FILE) have the form "LINE: what", with lines from 1. They name
// tabs in the indentation and a second document, which the library would drop.
// The text may have at most 1 MiB and 20,000 lines and items, because the
// library needs about 500 bytes for each.
#ifndef BARNABAS_METADATA_CONFIG_YAML_DOCUMENT_H_
#define BARNABAS_METADATA_CONFIG_YAML_DOCUMENT_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "yaml-cpp/yaml.h"

namespace barnabas::config {

// Returns a null node for an empty text.
absl::StatusOr<YAML::Node> LoadYamlDocument(std::string_view text);

// Returns "LINE: what" for the first line that is indented with a tab, or "".
// The library accepts some of them, but reads another structure than it seems.
std::string TabFault(std::string_view text);

// Accepts true, false, yes, no, on and off, in any case.
std::optional<bool> ParseYamlBool(std::string_view text);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_YAML_DOCUMENT_H_
