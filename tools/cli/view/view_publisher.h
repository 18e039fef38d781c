// ViewPublisher: sends the changed rows of a view to compacted topics, once.
//
// Triggers fill an outbox in the transaction of each batch. The first rows of
// the outbox go out with Transactions.Write and a stored sequence. They are
// removed together with the increase of that sequence. After a crash the same
// rows thus have the same sequence, and the broker recognises the repetition.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_PUBLISHER_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_PUBLISHER_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/node_caller.h"
#include "tools/cli/view/view_file.h"

namespace barnabas::cli {

class ViewPublisher {
 public:
  // Tables and their topics.
  using Targets = std::vector<std::pair<std::string, std::string>>;

  // `file` must outlive the publisher. `name` is that of the view.
  ViewPublisher(ViewFile* file, std::string name);

  // Creates missing topics and the triggers. If the targets have changed, it
  // queues all rows, and a tombstone for each key that only the topic has. Call
  // it within a transaction, also without targets.
  absl::Status Prepare(Targets targets);
  // Sends the whole outbox. Call it outside a transaction, before each batch.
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
  absl::StatusOr<v1::TopicInfo> OpenTopic(const std::string& topic);
  absl::Status QueueAll(const std::string& table, const std::string& topic);
  // Returns whether the outbox had rows.
  absl::StatusOr<bool> SendSome();

  ViewFile& file_;
  const SqlAccess& access_;
  const std::string name_;

  client::NodeCaller caller_;
  std::map<std::string, std::string> topic_ids_;
  bool may_repeat_ = true;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_PUBLISHER_H_
