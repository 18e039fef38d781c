// Builds the copy of a dead record for the dead-letter topic.
//
// The copy has no time, so that its retention begins when it is stored. Its
// headers follow those of the record, and their values are text:
//
//   __dlq.errors.topic, .partition, .offset   the record (KIP-1191)
//   __dlq.errors.group, .delivery.count       the queue, and its deliveries
//   __dlq.errors.message                      the worker's reason, or the cause
//   barnabas.dlq.cause       rejected, released, expired, corrupt or removed
//   barnabas.dlq.topic.id    the id of the record's topic
//   barnabas.dlq.timestamp   the time of the record, if it could be read
//   barnabas.dlq.omitted     only without the record's content: why
#ifndef BARNABAS_BROKER_QUEUE_DEAD_LETTER_H_
#define BARNABAS_BROKER_QUEUE_DEAD_LETTER_H_

#include <string>

#include "barnabas/v1/record.pb.h"
#include "broker/queue/unfinished_set.h"
#include "proto/types/offsets.h"
#include "proto/types/topic_partition.h"

namespace barnabas::queue {

// Where a dead record is from.
struct LetterSource {
  std::string queue;
  std::string topic;
  TopicPartition partition;
};

// `original` is empty if the record could not be read. If `omitted` is not
// empty, only its time is used.
v1::Record MakeDeadLetter(const LetterSource& source, Offset offset,
                          const Unfinished& dead, v1::Record original,
                          const std::string& omitted);

}  // namespace barnabas::queue

#endif  // BARNABAS_BROKER_QUEUE_DEAD_LETTER_H_
