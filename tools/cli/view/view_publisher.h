// ViewPublisher: sends the changed rows of a view to compacted topics, once.
//
// Triggers fill an outbox in the transaction of each batch. If the file does
// not know what the topics contain, the publisher reads them and queues the
// differences. A new or rebuilt file first catches up with its sources, because
// its tables are older than the published rows until then.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_PUBLISHER_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_PUBLISHER_H_

#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/view/view_sender.h"

namespace barnabas::cli {

class ViewPublisher {
 public:
  // Tables and their topics.
  using Targets = std::vector<std::pair<std::string, std::string>>;

  // `file` must outlive the publisher. `name` is that of the view.
  ViewPublisher(ViewFile* file, std::string name, Targets targets);

  // Creates missing topics and the triggers. Call it within a transaction, also
  // without targets.
  absl::Status Prepare();
  // Sends the changes. Call it outside a transaction, before each batch.
  absl::Status Drain();

 private:
  // Expressions over the row with the name `row`.
  struct RecordSql {
    std::string key;
    std::string value;
    // Whether another row has the same `key`, as with 1 and '1'.
    std::string ambiguous = "0";
  };

  absl::StatusOr<RecordSql> RecordOf(const std::string& table,
                                     const std::string& row);
  absl::Status CreateTriggers(const std::string& table,
                              const std::string& topic);

  // The declared type of a column, or the type that its name implies.
  std::string PublishedType(const std::string& column,
                            const std::string& declared);
  // Puts the last record of each key into _view_sent, and returns whether there
  // is any.
  absl::StatusOr<bool> LoadSent();
  // Replaces the outbox with the differences between _view_sent and the tables.
  absl::Status QueueDifferences();

  ViewFile& file_;
  const std::string name_;
  Targets targets_;

  ViewSender sender_;
  // Identifies the targets in the file.
  std::string destination_;
  // Whether nothing is sent until the file has caught up.
  bool waiting_ = false;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_PUBLISHER_H_
