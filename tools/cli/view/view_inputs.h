// Keeps the columns of a view's topics in its file.
//
// A column keeps its name and type for the life of the view, whichever records
// the topic has later. `fields` in _view_topics is the result of
// TopicColumns::Serialize.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_INPUTS_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_INPUTS_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/view/view_definition.h"

namespace barnabas::cli {

// By topic.
using ViewInputs = std::map<std::string, TopicColumns>;

absl::StatusOr<ViewInputs> LoadInputs(Database& database);

// Returns `options.columns` with the further fields that the statements name,
// from a new sample and from --field.
absl::StatusOr<ViewInputs> WithNewFields(TopicCatalog::Options options,
                                         const ViewDefinition& definition);

// Returns the columns of the topics in `options.earlier_columns` from a new
// sample. A column of numbers stays one if it now also has text. Otherwise a
// single "NA" would change the results of all earlier records.
absl::StatusOr<ViewInputs> InputsForRebuild(
    const TopicCatalog::Options& options);

// Stores the columns of a topic, and adds new ones to the rows of `latest`.
absl::Status StoreInput(Database& database, const TopicTables& input);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_INPUTS_H_
