#include "broker/partition/settings_source.h"

#include <algorithm>
#include <memory>

#include "absl/strings/ascii.h"
#include "absl/strings/str_split.h"
#include "barnabas/v1/config.pb.h"
#include "metadata/config/effective.h"
#include "metadata/config/tiering.h"
#include "metadata/image/features.h"
#include "storage/env/memory.h"
#include "storage/record/compression.h"

namespace barnabas::broker {
namespace {

record::TimestampType TypeOf(config::TimestampMode mode) {
  switch (mode) {
    case config::TimestampMode::kCreateTime:
      return record::TimestampType::kCreateTime;
    case config::TimestampMode::kLogAppendTime:
      return record::TimestampType::kLogAppendTime;
  }
  return record::TimestampType::kCreateTime;
}

log::CompressionConfig CompressionFor(const config::EffectiveCompression& set) {
  if (set.type == "uncompressed" && !set.earlier)
    return {.codec = record::Codec::kNone};
  const std::optional<record::Codec> codec = record::CodecOf(set.type);
  if (!codec.has_value()) return {};
  int level = set.level;
  // In Kafka, only the default of 9 selects the fast mode of lz4. In the
  // library, the levels below 3 do.
  if (codec == record::Codec::kLz4) level = level == 9 ? 0 : std::max(level, 3);
  return {.codec = codec, .level = level, .may_grow = !set.earlier};
}

std::shared_ptr<const SchemaSubjects> SchemaSubjectsOf(
    const std::string& topic, const config::EffectiveTopicConfig& config) {
  if (config.schema_validation == "none") return nullptr;
  const auto of_part = [&](const std::string& part) {
    std::vector<std::string> subjects;
    if (config.schema_validation != part && config.schema_validation != "both")
      return subjects;
    subjects.push_back(topic + "-" + part);
    for (const auto each :
         absl::StrSplit(config.schema_subjects, ',', absl::SkipWhitespace()))
      subjects.emplace_back(absl::StripAsciiWhitespace(each));
    return subjects;
  };
  return std::make_shared<SchemaSubjects>(
      SchemaSubjects{of_part("key"), of_part("value")});
}

}  // namespace

PartitionSettings SettingsOf(const image::ClusterImage& image,
                             const image::TopicState& topic, BrokerId broker) {
  const config::EffectiveTopicConfig of_topic =
      config::EffectiveTopicConfigOf(image, topic.id);
  const v1::BrokerDynamicConfig of_broker =
      config::BrokerConfigOf(image, broker);
  PartitionSettings settings;
  settings.log.segment_bytes = of_topic.segment_bytes;
  settings.log.segment_ms = of_topic.segment_ms;
  settings.log.segment_jitter_ms =
      std::min(of_topic.segment_jitter_ms, of_topic.segment_ms);
  settings.log.segment_index_bytes = of_topic.segment_index_bytes;
  settings.log.index_interval_bytes = of_topic.index_interval_bytes;
  settings.log.message_bytes_max = of_topic.message_bytes_max;
  settings.log.timestamp_type = TypeOf(of_topic.timestamp);
  settings.log.timestamp_before_max_ms = of_topic.timestamp_before_max_ms;
  settings.log.timestamp_after_max_ms = of_topic.timestamp_after_max_ms;
  settings.log.file_delete_delay_ms = of_topic.cleanup.file_delete_delay_ms;
  if (of_topic.cleanup.compacts) {
    log::CompactionConfig& compaction = settings.log.compaction;
    compaction.enabled = true;
    compaction.dirty_ratio_min = of_topic.cleanup.dirty_ratio_min;
    compaction.lag_min_ms = of_topic.cleanup.lag_min_ms;
    compaction.lag_max_ms = of_topic.cleanup.lag_max_ms;
    compaction.delete_retention_ms = of_topic.cleanup.delete_retention_ms;
    // The active segment is not compacted, so it must be closed in time.
    settings.log.segment_ms =
        std::min(settings.log.segment_ms, compaction.lag_max_ms);
  }
  settings.log.flush = of_topic.flush;
  if (!topic.IsInternal())
    settings.schemas = SchemaSubjectsOf(topic.name, of_topic);
  settings.log.validates = of_topic.validates || settings.schemas != nullptr;
  settings.log.compression = CompressionFor(of_topic.compression);
  settings.log.producer_expiration_ms = of_broker.producer_id_expiration_ms();
  settings.log.producer_retry_ms = of_broker.producer_retry_window_ms();
  static const int64_t kMemoryBytes = env::MemoryLimitBytes();
  settings.log.producer_bytes_max = of_broker.producer_state_max_bytes() < 0
                                        ? kMemoryBytes / 16
                                        : of_broker.producer_state_max_bytes();
  settings.min_insync_replicas = of_topic.min_insync_replicas;
  settings.mirror = topic.mirror;
  // The log start of a copy follows its source. A read-only cluster exists to
  // serve the records of an old restore point.
  if (of_topic.cleanup.deletes && !topic.IsReadOnly() &&
      !image.remote_store().read_only()) {
    settings.retention_ms = of_topic.retention_ms;
    settings.retention_bytes = of_topic.retention_bytes;
    if (of_topic.retention_ms >= 0) {
      settings.log.segment_open_ms_max = of_topic.retention_ms;
    }
  } else {
    settings.retention_ms = settings.retention_bytes = -1;
  }
  const config::Tiering tiering = config::IsTiered(image, topic)
                                      ? config::TieringOf(image, topic)
                                      : config::Tiering();
  settings.uploads = tiering.Uploads();
  if (tiering.HasLocalRetention()) {
    // Evicted files must not fill the disk. With 0, the loop would remove them.
    settings.log.file_delete_delay_ms = 1;
    // Only whole segments are evicted, and a full disk must have some.
    settings.log.segment_bytes = std::min<int64_t>(
        settings.log.segment_bytes,
        tiering.local_bytes < 0
            ? 64 * kMiB
            : std::clamp<int64_t>(tiering.local_bytes / 2, kMiB, 64 * kMiB));
    if (tiering.local_ms >= 0)
      settings.log.segment_open_ms_max =
          std::min(settings.log.segment_open_ms_max, tiering.local_ms);
  }
  settings.flush_interval_ms = of_broker.log_flush_interval_ms();
  settings.flush_interval_bytes = of_broker.log_flush_interval_bytes();
  const v1::ClusterConfig of_cluster = config::ClusterConfigOf(image);
  settings.replica_lag_ms_max = of_cluster.replica_lag_time_max_ms();
  settings.broker_session_timeout_ms = of_cluster.broker_session_timeout_ms();
  settings.catch_up_bytes_per_second =
      of_broker.replica_catchup_max_bytes_per_second();
  // Leaders of compacted partitions have gaps between offsets.
  settings.log.offset_gaps = image::Replicates(image);
  return settings;
}

CompactorSettings CompactorSettingsOf(const image::ClusterImage& image,
                                      BrokerId broker) {
  const v1::BrokerDynamicConfig config = config::BrokerConfigOf(image, broker);
  return CompactorSettings{
      .backoff_ms = config.log_cleaner_backoff_ms(),
      .memory_bytes_max = config.log_cleaner_dedupe_buffer_size(),
      .bytes_per_second = config.log_cleaner_io_max_bytes_per_second(),
  };
}

}  // namespace barnabas::broker
