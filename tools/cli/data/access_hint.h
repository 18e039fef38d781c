// Completes the hint of a refused `produce` or `consume`.
//
// A server names only the first right that is missing. These functions replace
// it with all rights that the command needs. Other errors stay as they are,
// also the refusal by a deny.
#ifndef BARNABAS_TOOLS_CLI_DATA_ACCESS_HINT_H_
#define BARNABAS_TOOLS_CLI_DATA_ACCESS_HINT_H_

#include <string>
#include <vector>

#include "absl/status/status.h"

namespace barnabas::cli {

// `transactional_id` may be empty.
absl::Status WithProducerHint(const absl::Status& status,
                              const std::string& topic,
                              const std::string& transactional_id);

// `group` may be empty.
absl::Status WithConsumerHint(const absl::Status& status,
                              const std::vector<std::string>& topics,
                              const std::string& group);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_ACCESS_HINT_H_
