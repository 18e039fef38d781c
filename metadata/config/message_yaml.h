// Reads YAML text into a protobuf message and reports all errors.
//
// Keys are field names, maps are messages, and lists are repeated fields.
// Numbers whose names end in _ms or _bytes may have units ("30s", "64MiB"). An
// unknown key is an error.
//
// Errors have the form "file:line: what" or "--set …: what", with lines from 1.
// After an error the message must not be used. yaml_document.h has the limits
// of the text; an empty one changes nothing.
#ifndef BARNABAS_METADATA_CONFIG_MESSAGE_YAML_H_
#define BARNABAS_METADATA_CONFIG_MESSAGE_YAML_H_

#include <string>
#include <string_view>
#include <vector>

#include "google/protobuf/message.h"

namespace barnabas::config {

// Merges `text` into `message`. `file` is the name for error messages. Returns
// false if the text is not YAML; the caller then need not report missing
// fields.
bool MergeYaml(std::string_view file, std::string_view text,
               google::protobuf::Message& message,
               std::vector<std::string>& faults);

// Sets one field, for example "listeners.client.bind=0.0.0.0:9292". For a list,
// the value contains all items, separated by commas. A list of maps is
// written in YAML: "[{a: 1}, {a: 2}]".
void MergeOverride(std::string_view assignment,
                   google::protobuf::Message& message,
                   std::vector<std::string>& faults);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_MESSAGE_YAML_H_
