// TrimPartition: deletes the oldest records of a partition that this broker
// leads.
//
// It determines the new log start and moves it on the partition's loop. The log
// start is durable before segments are deleted (S2). If the partition already
// begins there, nothing happens. Call it on a reading loop if the position is a
// time, because it then searches the log.
//
// Errors: OFFSET_OUT_OF_RANGE above the high watermark, INVALID_REQUEST for
// __consumer_offsets, NOT_LEADER, errors of the log.
#ifndef BARNABAS_BROKER_REQUESTS_PARTITION_TRIM_H_
#define BARNABAS_BROKER_REQUESTS_PARTITION_TRIM_H_

#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "broker/partition/partition.h"

namespace barnabas::broker {

// Ignores the topic and the partitions in `request`. `request` and `entry` must
// exist as long as `done`. `done` is called on any thread, or is destroyed
// without a call if the broker stops. Only a mirror may trim its copies.
void TrimPartition(const std::shared_ptr<Partition>& partition,
                   const v1::TrimTopicRequest& request,
                   v1::TrimmedPartition* entry,
                   std::function<void(const absl::Status&)> done,
                   bool of_mirror = false);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_PARTITION_TRIM_H_
