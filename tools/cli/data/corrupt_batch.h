// Decides whether `consume` continues after a batch that it cannot read.
//
// A batch that its producer encoded wrongly is the same on all replicas, and is
// skipped. A batch that was damaged later may still be restored, so it is
// skipped only with --skip-damaged.
#ifndef BARNABAS_TOOLS_CLI_DATA_CORRUPT_BATCH_H_
#define BARNABAS_TOOLS_CLI_DATA_CORRUPT_BATCH_H_

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "client/consumer/consumer.h"
#include "proto/types/error.h"
#include "tools/cli/frame/error_text.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// `shown` is the error of `trouble` as the user sees it. Prints it and returns
// OK if the caller should skip the batch. Otherwise returns the error that ends
// the command.
inline absl::Status AnnounceSkip(Session& session,
                                 const client::PartitionTrouble& trouble,
                                 const absl::Status& shown, bool skip_damaged) {
  if (client::IsDamagedBatch(trouble.status) && !skip_damaged) {
    return WithHint(
        shown,
        absl::StrCat("barnabas partition verify ", trouble.partition.topic, ":",
                     trouble.partition.partition,
                     "; --skip-damaged continues without these records"));
  }
  session.PrintLine(absl::StrCat(ErrorText(shown, "", false),
                                 "skipped: reading continues after it"));
  return absl::OkStatus();
}

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_CORRUPT_BATCH_H_
