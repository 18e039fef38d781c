// PartitionSettings: the effective settings of a partition, from topic and
// broker.
//
// The defaults are those of config.proto. Limits were checked when the settings
// were changed.
#ifndef BARNABAS_BROKER_PARTITION_PARTITION_SETTINGS_H_
#define BARNABAS_BROKER_PARTITION_PARTITION_SETTINGS_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "barnabas/v1/mirrors.pb.h"
#include "proto/types/units.h"
#include "storage/log/log_config.h"

namespace barnabas::broker {

// The subjects whose schemas the records of a topic may have. An empty list
// means that this part of a record is not validated.
struct SchemaSubjects {
  std::vector<std::string> of_key;
  std::vector<std::string> of_value;
};

struct PartitionSettings {
  log::LogConfig log;
  int32_t min_insync_replicas = 1;
  // -1 for unlimited.
  int64_t retention_ms = 7 * kDayMs;
  // -1 for unlimited.
  int64_t retention_bytes = -1;
  // Interval of background syncs with flush=os.
  int64_t flush_interval_ms = kSecondMs;
  int64_t flush_interval_bytes = 64 * kMiB;
  // How long a follower may be behind, and be disconnected, before it leaves
  // the in-sync replicas.
  int64_t replica_lag_ms_max = 10 * kSecondMs;
  int64_t broker_session_timeout_ms = 3 * kSecondMs;
  // For replicas that are not in sync; -1 for unlimited. A limit of the broker.
  int64_t catch_up_bytes_per_second = 100 * kMiB;
  // Null without schema.validation.
  std::shared_ptr<const SchemaSubjects> schemas = nullptr;
  // That of image::TopicState.
  std::shared_ptr<const v1::MirrorTopic> mirror = nullptr;

  // Its leaders upload chunks.
  bool uploads = false;

  bool operator==(const PartitionSettings&) const = default;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PARTITION_SETTINGS_H_
