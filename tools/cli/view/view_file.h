// ViewFile: the database of a view, with its statements.
//
// Results and offsets change in one transaction, so each record counts once.
// Besides the tables of the definition, a file of format 2 has these:
//
//   _view(name, value)                      format, definition, publishing,
//                                           the time of the last progress,
//                                           and topics with moved offsets
//   _view_objects(type, name)               what the definition has created
//   _view_topics(topic, id, fields)         see view_inputs.h
//   _view_offsets(kind, topic, part, next)  kind is 'new' or 'latest'
//   _view_marks(topic, part, last, hash)    see RecordMark
//   _view_outbox(topic, key, value, fresh)  unpublished changes; `fresh` if
//                                           the topic lacks the key
//   _view_counts(topic, part, records)      how many records `new` has had
//   _view_failed(topic, part, pos, hash)    the sources of dead letters
//   _view_letters(the same, record)         unsent ones, as v1::Record
//   _latest_TOPIC                           see sql/row_store.h
//
// A file of format 1 gets format 2 when its statements change. Until a rebuild,
// it keeps the types of its fields and the form of its published rows, and its
// counts are incomplete.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_FILE_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_FILE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/sql/batch_feed.h"
#include "tools/cli/view/view_definition.h"

namespace barnabas::cli {

class ViewFile {
 public:
  // By topic; see ResumeAt in view_history.h.
  using ResumeTimes = std::map<std::string, int64_t>;

  // Creates the tables or adapts them to the definition, and checks that the
  // file belongs to the present topics. `rebuild` first drops what an earlier
  // view created. A transaction stays open until Commit, so a failure changes
  // nothing.
  static absl::StatusOr<std::unique_ptr<ViewFile>> Open(
      const std::string& path, const ViewDefinition& definition,
      const SqlAccess& access, bool rebuild, const ResumeTimes& resume_at = {});

  // Runs the statements on these records.
  absl::Status Apply(const std::vector<ReadChunk>& batch);
  // Commits the open transaction with the positions after `batch`.
  absl::Status Commit(const BatchFeed::Positions& positions,
                      const std::vector<ReadChunk>& batch);

  // The entries of the table _view; a missing one is empty.
  absl::StatusOr<std::string> Get(const std::string& name);
  absl::Status Set(const std::string& name, const std::string& value);
  // The tables of the definition.
  absl::StatusOr<std::vector<std::string>> Tables();

  // Adds a warning that applies once the first transaction is committed.
  void AddWarning(const std::string& warning) { warnings_.insert(warning); }

  Database& database() { return *database_; }
  TopicCatalog& catalog() { return *catalog_; }
  // As committed.
  const BatchFeed::Positions& positions() const { return positions_; }
  const std::set<std::string>& warnings() const { return warnings_; }
  // What the dropped tables had, and the rebuild cannot compute again.
  const std::vector<std::string>& lost_history() const { return lost_history_; }
  bool began_in_format_1() const { return began_in_format_1_; }
  // Whether Open has created or changed a table.
  bool tables_differ() const { return tables_differ_; }
  // Whether Open has moved offsets because of `resume_at`.
  bool offsets_moved() const { return offsets_moved_; }
  // Whether the file is new, rebuilt or known to be an older copy, and has not
  // reached the end of its topics since then.
  bool catching_up() const { return catching_up_; }

 private:
  ViewFile() = default;

  // Returns whether the file has a view.
  absl::StatusOr<bool> CheckFormat(const std::string& path);
  absl::Status DropAll();
  absl::Status Create();
  absl::Status Define(const ViewDefinition& definition);
  absl::Status PrepareChanges(const ViewDefinition& definition);
  absl::Status MoveOffsets(const ResumeTimes& resume_at);
  absl::Status Resume();
  absl::Status CheckTombstones();
  bool IsAtEnd(const BatchFeed::Offsets& offsets) const;

  std::unique_ptr<Database> database_;
  std::unique_ptr<TopicCatalog> catalog_;
  std::vector<Statement> changes_;
  BatchFeed::Positions positions_;
  bool catching_up_ = false;

  // What Open has found.
  std::set<std::string> warnings_;
  std::vector<std::string> lost_history_;
  bool began_in_format_1_ = false;
  bool tables_differ_ = false;
  bool offsets_moved_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_FILE_H_
