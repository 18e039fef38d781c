// ViewFile: the database of a view, with its statements.
//
// Results and offsets change in one transaction, so each record counts once.
// Besides the tables of the definition, a file of format 1 has these:
//
//   _view(name, value)                        format, definition, publishing
//   _view_objects(type, name)                 what the definition has created
//   _view_topics(topic, id, fields)           the inputs; fields as a JSON list
//   _view_offsets(kind, topic, part, next)    kind is 'new' or 'latest'
//   _view_marks(topic, part, last, hash)      see RecordMark
//   _view_outbox(topic, key, value, fresh)    unpublished changes; `fresh` if
//                                             the topic lacks the key
//   _latest_TOPIC                             see sql/row_store.h
//
// A changed definition is VERSION_MISMATCH, and a topic that was created again
// INCONSISTENT_TOPIC_ID.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_FILE_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_FILE_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_format.h"
#include "tools/cli/sql/batch_feed.h"

namespace barnabas::cli {

struct ViewDefinition {
  static absl::StatusOr<ViewDefinition> Parse(const std::string& script);

  // They run once.
  std::vector<std::string> creations;
  // They run for each batch.
  std::vector<std::string> changes;
  TableChoices choices;
};

class ViewFile {
 public:
  // Creates the tables, or checks that the file belongs to the definition and
  // to the present topics. `rebuild` first drops what an earlier view created.
  // A transaction stays open until Commit, so a failure changes nothing.
  static absl::StatusOr<std::unique_ptr<ViewFile>> Open(
      const std::string& path, const ViewDefinition& definition,
      const SqlAccess& access, bool rebuild);

  // Runs the statements on the batch that the catalog has.
  absl::Status Apply();
  // Commits the open transaction with these positions.
  absl::Status Commit(const BatchFeed::Positions& positions);

  // The entries of the table _view; a missing one is empty.
  absl::StatusOr<std::string> Get(const std::string& name);
  absl::Status Set(const std::string& name, const std::string& value);
  // The tables of the definition.
  absl::StatusOr<std::vector<std::string>> Tables();
  // The columns of a table's primary key, in order.
  absl::StatusOr<std::vector<std::string>> KeyOf(const std::string& table);

  Database& database() { return *database_; }
  TopicCatalog& catalog() { return *catalog_; }
  // As committed.
  const BatchFeed::Positions& positions() const { return positions_; }

 private:
  ViewFile() = default;

  // Returns whether the file has a view.
  absl::StatusOr<bool> CheckFormat(const std::string& path);
  absl::StatusOr<std::map<std::string, TopicColumns>> StoredColumns();
  absl::Status DropAll();
  absl::Status Create(const ViewDefinition& definition);
  absl::Status Resume();
  // LOG_TRUNCATED if records that the view has read were replaced.
  absl::Status CheckMarks();
  absl::Status PrepareChanges(const ViewDefinition& definition);
  absl::Status MakeNullKeysEqual(const std::string& table);

  std::unique_ptr<Database> database_;
  std::unique_ptr<TopicCatalog> catalog_;
  std::vector<Statement> changes_;
  BatchFeed::Positions positions_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_FILE_H_
