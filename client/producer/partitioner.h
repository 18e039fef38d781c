// Partitioner: selects the partition of a record.
//
// If the record has a partition, it is used. Otherwise the hash of the key
// determines the partition, as in Kafka's clients. Records without a key go to
// one partition until it has received `sticky_bytes`, and then to another
// random one, so that batches become full (KIP-480, KIP-794). A given partition
// is not validated. The same seed and calls give the same results.
#ifndef BARNABAS_CLIENT_PRODUCER_PARTITIONER_H_
#define BARNABAS_CLIENT_PRODUCER_PARTITIONER_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/types/span.h"
#include "client/producer/key_hash.h"

namespace barnabas::client {

class Partitioner {
 public:
  Partitioner(uint64_t seed, int64_t sticky_bytes,
              KeyHash hash = KeyHash::kMurmur2)
      : state_(seed), sticky_bytes_(sticky_bytes), hash_(hash) {}

  // Returns the partition of a record with a given partition or key, otherwise
  // nullopt.
  static std::optional<int32_t> Fixed(
      const std::optional<int32_t>& given,
      const std::optional<std::string_view>& key, int32_t partitions,
      KeyHash hash = KeyHash::kMurmur2);

  // `available` contains the partitions with a leader, in any order, for
  // records without a key. All partitions if empty.
  int32_t Choose(const std::optional<int32_t>& given,
                 const std::optional<std::string_view>& key,
                 int64_t record_bytes, int32_t partitions,
                 absl::Span<const int32_t> available);

 private:
  int32_t ChooseSticky(int64_t record_bytes, int32_t partitions,
                       absl::Span<const int32_t> available);
  uint64_t NextRandom();

  uint64_t state_;
  const int64_t sticky_bytes_;
  const KeyHash hash_;
  // -1 before the first record without a key.
  int32_t current_ = -1;
  int64_t current_bytes_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_PARTITIONER_H_
