// ViewSender: sends the records that a view has queued in its file, exactly
// once.
//
// The first rows of a queue go out with Transactions.Write and a stored
// sequence. They leave the queue together with the increase of that sequence.
// After a crash the same rows thus have the same sequence, and the broker
// recognises the repetition. This requires that the queue is drained before it
// gets further rows.
#ifndef BARNABAS_TOOLS_CLI_VIEW_VIEW_SENDER_H_
#define BARNABAS_TOOLS_CLI_VIEW_VIEW_SENDER_H_

#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/admin/node_caller.h"
#include "tools/cli/view/view_file.h"

namespace barnabas::cli {

// Whether a sender has failed because a broker does not know its topic yet.
bool WaitsForNewTopic(const absl::Status& status);

class ViewSender {
 public:
  struct Queue {
    // The flag that errors name.
    std::string flag;
    // The prefix of the queue's entries in the table _view.
    std::string prefix;
    // Selects rowid, topic, key, value, and a serialized v1::Record with the
    // other parts of the record, in the order of the rowid.
    std::string select;
    // Removes the rows up to the rowid in its parameter.
    std::string remove;
    // The setting with which a missing topic is created.
    std::pair<std::string, std::string> setting;
  };

  // `file` must outlive the sender. `name` is that of the view.
  ViewSender(ViewFile* file, std::string name, Queue queue);

  // Creates the topic if it is missing, and returns its id.
  absl::StatusOr<std::string> OpenTopic(const std::string& topic);
  // Calls `visit` with all records of an opened topic.
  absl::Status ReadTopic(
      const std::string& topic,
      absl::FunctionRef<absl::Status(const ReadChunk&)> visit);
  // Whether a view of this name has sent the record.
  bool IsOwn(const record::RecordView& record) const;

  // Whether the sequence was begun for this `destination`, and is still valid.
  // Otherwise compare the queue with the topics, and call BeginSequence.
  absl::StatusOr<bool> Continues(const std::string& destination);
  absl::Status BeginSequence(const std::string& destination);
  // Sends the whole queue. Call it outside a transaction.
  absl::Status Drain();

 private:
  // Returns whether the queue had rows.
  absl::StatusOr<bool> SendSome();

  ViewFile& file_;
  const SqlAccess& access_;
  const std::string name_;
  const Queue queue_;

  client::NodeCaller caller_;
  std::map<std::string, std::string> topic_ids_;
  bool may_repeat_ = true;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_VIEW_SENDER_H_
