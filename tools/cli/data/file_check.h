// Reads the regular files of `produce` before the first record is sent.
//
// A file that is stored in part cannot be sent again without duplicates. The
// functions keep one record in memory, leave each file at its start, and skip
// pipes.
#ifndef BARNABAS_TOOLS_CLI_DATA_FILE_CHECK_H_
#define BARNABAS_TOOLS_CLI_DATA_FILE_CHECK_H_

#include <deque>
#include <set>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/data/input_source.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Returns the CsvOptions::text_columns that fit all files.
absl::StatusOr<std::set<std::string>> FindTextColumns(
    std::deque<InputSource>* sources);

// Prints the first records that cannot be read or that `check` refuses. Returns
// the error of the first one, with their number.
absl::Status CheckInputFiles(
    Session& session, std::deque<InputSource>* sources,
    absl::FunctionRef<absl::Status(FormatRecord*)> check);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_FILE_CHECK_H_
