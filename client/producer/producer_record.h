// ProducerRecord: a record to send. Send copies the data.
#ifndef BARNABAS_CLIENT_PRODUCER_PRODUCER_RECORD_H_
#define BARNABAS_CLIENT_PRODUCER_PRODUCER_RECORD_H_

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "storage/record/record.h"

namespace barnabas::client {

struct ProducerRecord {
  std::string_view topic;
  std::optional<std::string_view> key;
  std::optional<std::string_view> value;
  // By default, the partition depends on the key (ProducerOptions::key_hash).
  // Records without a key fill one partition after the other.
  std::optional<int32_t> partition;
  // The present time if absent.
  std::optional<int64_t> timestamp_ms;
  std::vector<record::HeaderView> headers;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_PRODUCER_RECORD_H_
