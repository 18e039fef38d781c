// The internal topic that stores consumer groups and their committed offsets.
//
// The leader of a group's partition is the coordinator of the group. Name,
// number of partitions and hash are Kafka's, so Kafka's tools find a group in
// the same partition.
#ifndef BARNABAS_PROTO_TYPES_OFFSETS_TOPIC_H_
#define BARNABAS_PROTO_TYPES_OFFSETS_TOPIC_H_

#include <bit>
#include <cstdint>
#include <string_view>

#include "proto/types/ids.h"

namespace barnabas {

inline constexpr char kOffsetsTopic[] = "__consumer_offsets";
inline constexpr int32_t kOffsetsPartitions = 50;

// Whether only the system writes to the topic with this name. Other names that
// begin with "__" belong to Kafka programs, such as "__debezium-heartbeat".
constexpr bool IsInternalTopic(std::string_view name) {
  return name == kOffsetsTopic || name == "__transaction_state" ||
         name == "__share_group_state" || name.starts_with("__barnabas");
}

// Java's String.hashCode of a UTF-8 text. Java hashes UTF-16 code units.
constexpr uint32_t JavaStringHash(std::string_view text) {
  uint32_t hash = 0;
  for (size_t at = 0; at < text.size();) {
    const auto first = static_cast<uint8_t>(text[at++]);
    const int length = std::countl_one(first);
    uint32_t point = first & (0x7fU >> length);
    for (int i = 1; i < length && at < text.size(); ++i) {
      point = point << 6 | (static_cast<uint8_t>(text[at++]) & 0x3fU);
    }
    if (point > 0xffff) {
      hash = hash * 31 + 0xd800 + ((point - 0x10000) >> 10);
      point = 0xdc00 + (point & 0x3ff);
    }
    hash = hash * 31 + point;
  }
  return hash;
}

// `partitions` differs from the default only in simulations.
constexpr PartitionIndex OffsetsPartitionOf(
    std::string_view group, int32_t partitions = kOffsetsPartitions) {
  // Kafka takes the absolute value, and 0 for the lowest 32-bit integer.
  const uint32_t hash = JavaStringHash(group);
  const uint32_t absolute = (hash >> 31 != 0 ? -hash : hash) & 0x7fffffffU;
  return PartitionIndex(static_cast<int32_t>(absolute) % partitions);
}

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_OFFSETS_TOPIC_H_
