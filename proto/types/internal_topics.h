// The topics in which coordinators store their state.
//
// The controller creates each on first use. Every replica applies its
// partitions to tables in RocksDB.
#ifndef BARNABAS_PROTO_TYPES_INTERNAL_TOPICS_H_
#define BARNABAS_PROTO_TYPES_INTERNAL_TOPICS_H_

#include <cstdint>
#include <string_view>

#include "proto/types/offsets_topic.h"
#include "proto/types/transactions.h"

namespace barnabas {

struct InternalTopic {
  const char* name;
  int32_t partitions;
  // The level of the feature "metadata" that it requires.
  int32_t level;
  // The number of the table of partition 0.
  int32_t first_table;
  // What it stores, for messages.
  const char* content;
};

inline constexpr InternalTopic kGroupState = {kOffsetsTopic, kOffsetsPartitions,
                                              5, 0, "consumer groups"};
inline constexpr InternalTopic kTransactionState = {
    kTransactionsTopic, kTransactionPartitions, 9, 1024, "transactions"};
inline constexpr InternalTopic kInternalTopics[] = {kGroupState,
                                                    kTransactionState};

// Returns null for all other topics.
constexpr const InternalTopic* FindInternalTopic(std::string_view name) {
  for (const InternalTopic& topic : kInternalTopics) {
    if (name == topic.name) return &topic;
  }
  return nullptr;
}

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_INTERNAL_TOPICS_H_
