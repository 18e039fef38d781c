#include "tools/cli/topic/partition_table.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tools/cli/output/units.h"
#include "tools/cli/partition/partition_state.h"

namespace barnabas::cli {
namespace {

void AppendFollower(std::string* text, const v1::FollowerOffsets& follower) {
  absl::StrAppend(
      text, follower.broker_id(), ":",
      follower.has_log_end() ? absl::StrCat(follower.log_end()) : "-",
      follower.connected() ? "" : "(disconnected)");
}

}  // namespace

Table PartitionTable(const v1::DescribeTopicResponse& topic,
                     const FollowersByPartition& followers) {
  Table table{{{"PARTITION", true},
               {"LEADER", true},
               {"EPOCH", true},
               {"REPLICAS"},
               {"ISR"},
               {"LOG-START", true},
               {"HIGH-WATERMARK", true},
               {"SIZE", true},
               {"LSO", true, true},
               {"OFFLINE", false, true},
               {"DIR", false, true},
               {"OUT-OF-SYNC", false, true}},
              {}};
  const bool tiered =
      std::any_of(topic.partitions().begin(), topic.partitions().end(),
                  [](const auto& each) { return each.has_remote_end(); });
  if (tiered)
    table.columns.insert(
        table.columns.end(),
        {{"LOCAL-START", true}, {"REMOTE-END", true}, {"REMOTE-SIZE", true}});
  if (!followers.empty()) table.columns.push_back({"FOLLOWERS"});
  for (const v1::PartitionDetail& detail : topic.partitions()) {
    const v1::PartitionInfo& partition = detail.partition();
    const auto offset = [](bool known, int64_t value) {
      return known ? absl::StrCat(value) : std::string();
    };
    table.rows.push_back(
        {absl::StrCat(partition.partition()), LeaderText(partition),
         absl::StrCat(partition.leader_epoch()),
         absl::StrJoin(partition.replicas(), ","),
         absl::StrJoin(partition.isr(), ","),
         offset(detail.has_log_start(), detail.log_start()),
         offset(detail.has_high_watermark(), detail.high_watermark()),
         detail.has_size_bytes() ? ByteText(detail.size_bytes()) : "",
         // Brokers without transactions report no last stable offset.
         offset(detail.has_high_watermark(), detail.has_last_stable_offset()
                                                 ? detail.last_stable_offset()
                                                 : detail.high_watermark()),
         absl::StrJoin(partition.offline_replicas(), ","),
         absl::StrCat(topic.id(), "-", partition.partition()),
         absl::StrJoin(OutOfSync(partition), ",")});
    if (tiered) {
      const bool known = detail.has_remote_end();
      table.rows.back().insert(table.rows.back().end(),
                               {offset(known, detail.local_start()),
                                offset(known, detail.remote_end()),
                                known ? ByteText(detail.remote_bytes()) : ""});
    }
    if (followers.empty()) continue;
    const auto found = followers.find(partition.partition());
    table.rows.back().push_back(
        found == followers.end()
            ? ""
            : absl::StrJoin(found->second, ",", AppendFollower));
  }
  return table;
}

}  // namespace barnabas::cli
