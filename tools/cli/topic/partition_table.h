// The table of `topic describe -p`.
//
// Columns: PARTITION LEADER EPOCH REPLICAS ISR LOG-START HIGH-WATERMARK SIZE;
// with wide also LSO OFFLINE DIR. Values that the leader did not return are
// "-". If positions of followers are known, the last column is FOLLOWERS: the
// log end of each follower, as in "101:950,102:700(disconnected)".
#ifndef BARNABAS_TOOLS_CLI_TOPIC_PARTITION_TABLE_H_
#define BARNABAS_TOOLS_CLI_TOPIC_PARTITION_TABLE_H_

#include <cstdint>
#include <map>
#include <vector>

#include "barnabas/v1/consumer.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "tools/cli/output/table.h"

namespace barnabas::cli {

using FollowersByPartition =
    std::map<int32_t, std::vector<v1::FollowerOffsets>>;

Table PartitionTable(const v1::DescribeTopicResponse& topic,
                     const FollowersByPartition& followers = {});

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TOPIC_PARTITION_TABLE_H_
