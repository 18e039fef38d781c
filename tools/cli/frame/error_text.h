// Formats errors for people and programs.
//
// People get at most four lines (error, reason, try, request id), and -o json
// prints google.rpc.Status.
#ifndef BARNABAS_TOOLS_CLI_FRAME_ERROR_TEXT_H_
#define BARNABAS_TOOLS_CLI_FRAME_ERROR_TEXT_H_

#include <string>

#include "absl/status/status.h"

namespace barnabas::cli {

// Returns the same status, marked so that ErrorText keeps the line breaks of
// its message. It is for messages that quote a log.
absl::Status WithLineBreaks(absl::Status status);

// Each line ends with a newline. There is no request id line if `request_id` is
// empty.
std::string ErrorText(const absl::Status& status, const std::string& request_id,
                      bool colour);

// Returns one line of JSON with a newline.
std::string ErrorJson(const absl::Status& status,
                      const std::string& request_id);

// Returns for example "INVALID_SETTING", or the name of the gRPC code.
std::string ReasonOf(const absl::Status& status);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_ERROR_TEXT_H_
