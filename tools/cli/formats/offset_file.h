// Reads and writes files with the offsets of a consumer group.
//
// The formats are the JSON of `group offsets export -o json`, and the CSV of
// Kafka's tools: "topic,partition,offset" or "group,topic,partition,offset".
//
// CSV may come from a spreadsheet: with any line ends, quotes, empty rows, "#"
// comments, and commas, semicolons, tabs or bars between cells. A header may
// name the columns in any order; other columns and titles above it are ignored.
// Anything that could be read in two ways is a usage error that names the line.
#ifndef BARNABAS_TOOLS_CLI_FORMATS_OFFSET_FILE_H_
#define BARNABAS_TOOLS_CLI_FORMATS_OFFSET_FILE_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace barnabas::cli {

struct FileOffset {
  std::string topic = {};
  int32_t partition = 0;
  int64_t offset = 0;
  // Only JSON has it.
  std::string metadata = {};

  bool operator==(const FileOffset&) const = default;
};

// Returns at least one offset, ordered by topic and partition. If the file has
// a column of groups, only the rows of `group` count.
absl::StatusOr<std::vector<FileOffset>> ParseOffsetFile(
    std::string_view text, const std::string& group);

// Returns a line of CSV. A topic that a spreadsheet would evaluate as a formula
// gets a leading apostrophe, which ParseOffsetFile removes.
std::string CsvLineOf(const FileOffset& offset);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FORMATS_OFFSET_FILE_H_
