#include "client/producer/key_hash.h"

#include <zlib.h>

#include "client/rpc/murmur2.h"

namespace barnabas::client {

std::optional<int32_t> PartitionByHash(
    KeyHash hash, const std::optional<std::string_view>& key,
    int32_t partitions) {
  if (!key.has_value()) return std::nullopt;
  if (hash == KeyHash::kMurmur2) return rpc::PartitionOfKey(*key, partitions);
  if (key->empty()) return std::nullopt;
  const uLong crc =
      crc32_z(0, reinterpret_cast<const Bytef*>(key->data()), key->size());
  return static_cast<int32_t>(crc % static_cast<uLong>(partitions));
}

}  // namespace barnabas::client
