// `consume -g`: prints records as a member of a consumer group.
//
// A record is committed after its last byte was written. If the output is a
// pipe, the member also waits until the reader has taken the record; when it
// gives up a partition, it waits at most for a second. Records that remain in
// a closed pipe are not committed.
#ifndef BARNABAS_TOOLS_CLI_DATA_GROUP_MEMBER_H_
#define BARNABAS_TOOLS_CLI_DATA_GROUP_MEMBER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "tools/cli/data/consume_plan.h"
#include "tools/cli/data/record_printer.h"
#include "tools/cli/data/record_schemas.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

struct MemberFlags {
  std::string group;
  std::string instance_id;
  std::string assignor;
  std::optional<absl::Duration> session_timeout;
  // "", "nearest" or "fail".
  std::string out_of_range;

  bool operator==(const MemberFlags&) const = default;
};

void AddMemberFlags(MemberFlags* flags, std::vector<Flag>* table);

// Stops after `count` records, unless it is 0, and leaves the group.
absl::Status ConsumeAsMember(Session& session, const MemberFlags& flags,
                             const ConsumeSelection& wish,
                             const client::ConsumerOptions& consumer,
                             const RecordPrinter& printer,
                             ConsumeDecoder* decoder, int64_t count);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_GROUP_MEMBER_H_
