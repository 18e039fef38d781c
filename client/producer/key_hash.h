// KeyHash: the function with which a producer assigns keys to partitions.
//
// Kafka's clients use different functions. All producers of a topic must use
// the same one, or the records of one key are spread over several partitions.
#ifndef BARNABAS_CLIENT_PRODUCER_KEY_HASH_H_
#define BARNABAS_CLIENT_PRODUCER_KEY_HASH_H_

#include <cstdint>
#include <optional>
#include <string_view>

namespace barnabas::client {

enum class KeyHash {
  // The default of Kafka's Java client.
  kMurmur2,
  // The default of librdkafka, which calls it "consistent_random".
  kCrc32,
};

// Returns the partition of `key`, from 0 to `partitions` - 1. Returns nullopt
// if the record may go to any partition. This is so for a record without a key,
// and with kCrc32 also for an empty key.
std::optional<int32_t> PartitionByHash(
    KeyHash hash, const std::optional<std::string_view>& key,
    int32_t partitions);

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_KEY_HASH_H_
