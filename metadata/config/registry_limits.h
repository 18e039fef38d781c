// RegistryLimits: how much the schema registry may hold.
#ifndef BARNABAS_METADATA_CONFIG_REGISTRY_LIMITS_H_
#define BARNABAS_METADATA_CONFIG_REGISTRY_LIMITS_H_

#include <algorithm>
#include <cstdint>

#include "metadata/config/effective.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/units.h"

namespace barnabas::config {

struct RegistryLimits {
  static constexpr char kRemedy[] =
      "raise the limit with barnabas config set cluster "
      "schema.registry.bytes=SIZE, or remove versions that no record uses with "
      "barnabas schema delete SUBJECT --permanent";

  explicit RegistryLimits(const image::ClusterImage& image)
      : bytes(ClusterConfigOf(image).schema_registry_bytes()),
        versions(std::max<int64_t>(50'000, bytes / kKiB)) {}

  int64_t bytes;
  // The indexes need about 1 KiB of memory for each version, even a tiny one.
  int64_t versions;
};

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_REGISTRY_LIMITS_H_
