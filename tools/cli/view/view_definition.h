// ViewDefinition: the statements of a view, and how to compare statements.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_DEFINITION_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_DEFINITION_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/sql/topic_catalog.h"

namespace barnabas::cli {

struct ViewDefinition {
  static absl::StatusOr<ViewDefinition> Parse(const std::string& script);

  // The form in which the file of the view stores the definition.
  std::string Text() const;
  // Whether `text`, an earlier result of Text(), differs only in its layout.
  bool Matches(const std::string& text) const;

  // They run once.
  std::vector<std::string> creations;
  // They run for each batch.
  std::vector<std::string> changes;
  TableChoices choices;
};

// Returns SQL for comparisons, with a space on both sides of each token. It has
// no comments, semicolons, IF NOT EXISTS or quotes of names, and only literals
// keep their case.
std::string CanonicalSql(const std::string& sql);

// Puts the beginning of a statement before the message of an error.
absl::Status InStatement(const absl::Status& status, std::string_view sql);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_DEFINITION_H_
