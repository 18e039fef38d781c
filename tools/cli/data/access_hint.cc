#include "tools/cli/data/access_hint.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"

namespace barnabas::cli {
namespace {

// Returns " --FLAG NAME" for a shell, or nothing for an empty name.
std::string ResourceFlag(const char* flag, const std::string& name) {
  if (name.empty()) return "";
  const bool plain = std::all_of(name.begin(), name.end(), [](char letter) {
    return absl::ascii_isalnum(letter) || absl::StrContains("._-", letter);
  });
  return absl::StrCat(
      " --", flag, name.starts_with('-') ? "=" : " ",
      plain ? name : "'" + absl::StrReplaceAll(name, {{"'", "'\\''"}}) + "'",
      name.ends_with('*') ? " --literal" : "");
}

absl::Status WithRights(const absl::Status& status, const std::string& rights) {
  if (status.ok()) return status;
  const std::string hint = HintOf(status);
  const size_t end =
      hint.find(" --operation ", hint.find("security acl create --allow "));
  return end == std::string::npos || absl::StrContains(hint, " --subject")
             ? status
             : WithHint(status, hint.substr(0, end) + rights);
}

}  // namespace

absl::Status WithProducerHint(const absl::Status& status,
                              const std::string& topic,
                              const std::string& transactional_id) {
  return WithRights(status,
                    " --producer" + ResourceFlag("topic", topic) +
                        ResourceFlag("transactional-id", transactional_id));
}

absl::Status WithConsumerHint(const absl::Status& status,
                              const std::vector<std::string>& topics,
                              const std::string& group) {
  std::string rights = group.empty() ? " --operation read" : " --consumer";
  for (const std::string& topic : topics)
    rights += ResourceFlag("topic", topic);
  return WithRights(status, rights + ResourceFlag("group", group));
}

}  // namespace barnabas::cli
