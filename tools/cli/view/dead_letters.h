// DeadLetters: sends each record on which a view fails to a topic, once.
//
// A record is queued in the transaction of its batch. The file remembers the
// sent records for as long as their topic has them, also through a rebuild. A
// new or restored file learns them from the dead-letter topic.
#ifndef BARNABAS_TOOLS_CLI_VIEW_DEAD_LETTERS_H_
#define BARNABAS_TOOLS_CLI_VIEW_DEAD_LETTERS_H_

#include <string>

#include "absl/status/status.h"
#include "tools/cli/view/view_batch.h"
#include "tools/cli/view/view_sender.h"

namespace barnabas::cli {

class DeadLetters {
 public:
  // `file` must outlive this object. `topic` is empty without --dead-letter.
  DeadLetters(ViewFile* file, const std::string& name, std::string topic);

  // Call these two within a transaction.
  absl::Status Prepare();
  absl::Status Add(const FailedRecord& failed);
  // Call it outside a transaction, before each batch.
  absl::Status Drain() { return sender_.Drain(); }

 private:
  absl::Status LearnSent();
  absl::Status ForgetDeleted();

  ViewFile& file_;
  const std::string topic_;

  ViewSender sender_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_VIEW_DEAD_LETTERS_H_
