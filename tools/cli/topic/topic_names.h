// Names, settings and results shared by the commands of "topic".
//
// With --regex, a pattern without a match gives no names. Errors: those of
// ListTopics; usage errors for a malformed setting.
#ifndef BARNABAS_TOOLS_CLI_TOPIC_TOPIC_NAMES_H_
#define BARNABAS_TOOLS_CLI_TOPIC_TOPIC_NAMES_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/admin/admin.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Returns all topics that match `pattern` ("" for all), reading all pages.
absl::StatusOr<v1::ListTopicsResponse> ListAllTopics(client::Admin& admin,
                                                     const std::string& pattern,
                                                     bool internal);

// Returns the given names, or with --regex the matching ones.
absl::StatusOr<std::vector<std::string>> ExpandNames(
    const Session& session, client::Admin& admin,
    const std::vector<std::string>& given);

// Like ExpandNames, but patterns without a match are an error unless
// --if-exists is given.
absl::StatusOr<std::vector<std::string>> NamesToChange(
    const Session& session, client::Admin& admin,
    const std::vector<std::string>& given);

// Parses "key=value" texts.
absl::StatusOr<std::vector<v1::SettingValue>> ParseSettings(
    const std::vector<std::string>& texts);

// Returns the result of one item, with `message` if it succeeded.
Outcome OutcomeOf(const v1::TopicResult& result, const std::string& message);

// For example "6 partitions on brokers 100,101".
std::string PlacementText(const v1::TopicResult& result);

// For commands where -o is an offset: accepts "-o json" as well, sets the
// format and empties `at`.
void TakeForm(Session& session, std::string* at);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TOPIC_TOPIC_NAMES_H_
