// DescribeLogDirs: returns the disk use of this broker's partitions.
//
// The response contains the disk space as last measured, and every partition
// with a replica on this broker, whether it leads the partition or not. The
// call does not access the disk. Errors of a partition are in its entry.
#ifndef BARNABAS_BROKER_REQUESTS_LOG_DIRS_H_
#define BARNABAS_BROKER_REQUESTS_LOG_DIRS_H_

#include "barnabas/v1/node_admin.pb.h"
#include "broker/requests/broker_context.h"

namespace barnabas::broker {

v1::DescribeLogDirsResponse DescribeLogDirs(
    const BrokerContext& context, const v1::DescribeLogDirsRequest& request);

// Leaves out what the caller may not describe.
absl::StatusOr<v1::DescribeLogDirsResponse> DescribeLogDirs(
    const BrokerContext& context, const access::Caller& caller,
    const v1::DescribeLogDirsRequest& request);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_LOG_DIRS_H_
