#include "tools/cli/config/deletion_forecast.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "metadata/config/quantity.h"
#include "metadata/config/validate.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"
#include "storage/log/segment.h"
#include "tools/cli/output/units.h"
#include "tools/cli/topic/topic_names.h"

namespace barnabas::cli {
namespace {

constexpr const char* kCleanupKeys[] = {"cleanup.policy", "retention.ms",
                                        "retention.bytes",
                                        "min.compaction.lag.ms"};

constexpr char kRemoteKey[] = "remote.storage.enable";

using CleanupValues = std::map<std::string, std::string>;

// The limits beyond which brokers delete records. An absent limit deletes none.
struct CleanupLimits {
  std::optional<int64_t> age_ms;
  std::optional<int64_t> bytes;
  std::optional<int64_t> compaction_lag_ms;
};

CleanupLimits LimitsOf(CleanupValues values) {
  const auto limit = [&](const char* policy, const char* key) {
    const std::optional<int64_t> number = config::ParseInteger(values[key]);
    return absl::StrContains(values["cleanup.policy"], policy) && number >= 0
               ? number
               : std::nullopt;
  };
  return {limit("delete", "retention.ms"), limit("delete", "retention.bytes"),
          limit("compact", "min.compaction.lag.ms")};
}

// Returns the limits of `after` that are new or lower.
CleanupLimits Tightened(const CleanupLimits& before, CleanupLimits after) {
  for (const auto limit : {&CleanupLimits::age_ms, &CleanupLimits::bytes,
                           &CleanupLimits::compaction_lag_ms}) {
    if ((before.*limit).has_value() && before.*limit <= after.*limit) {
      (after.*limit).reset();
    }
  }
  return after;
}

// Describes the defaults of the cluster if `topic` is empty.
absl::StatusOr<v1::DescribeConfigResponse> DescribeCleanup(
    client::Admin& admin, const v1::AlterConfig& change,
    const std::string& topic) {
  v1::DescribeConfigRequest request;
  request.mutable_scope()->set_kind(topic.empty() ? v1::SCOPE_KIND_CLUSTER
                                                  : v1::SCOPE_KIND_TOPIC);
  request.mutable_scope()->set_name(topic);
  for (const char* key : kCleanupKeys) request.add_keys(key);
  // Earlier brokers do not know this key.
  for (const v1::SettingValue& each : change.settings()) {
    if (each.key() == kRemoteKey) request.add_keys(kRemoteKey);
  }
  return admin.DescribeConfig(request);
}

// Returns the value that a topic has after `change`, instead of `current`.
absl::StatusOr<std::string> ValueAfter(client::Admin& admin,
                                       const v1::AlterConfig& change,
                                       const v1::DescribedSetting& current) {
  const bool of_cluster = change.scope().kind() == v1::SCOPE_KIND_CLUSTER;
  const bool own = current.origin() == v1::ORIGIN_TOPIC;
  const v1::SettingValue* asked = nullptr;
  for (const v1::SettingValue& setting : change.settings()) {
    if (setting.key() == current.key()) asked = &setting;
  }
  if (asked == nullptr || (of_cluster && own)) return current.value();
  if (asked->has_value()) {
    const config::Setting* setting =
        config::FindSetting(image::ConfigScope::kTopic, current.key());
    if (setting == nullptr) return current.value();
    // The server refuses an invalid value, and explains why.
    return config::CanonicalValue(*setting, asked->value())
        .value_or(current.value());
  }
  if (of_cluster) return current.default_value();
  if (!own) return current.value();
  ASSIGN_OR_RETURN(const auto defaults, DescribeCleanup(admin, change, ""));
  for (const v1::DescribedSetting& inherited : defaults.settings()) {
    if (inherited.key() == current.key()) return inherited.value();
  }
  return current.default_value();
}

using StoredPartitions = std::map<int32_t, v1::PartitionOffsets>;
using PartitionCounts = std::map<int32_t, int64_t>;

// Counts the offsets before the first record at or after `time_ms`. Retention
// by age stops at the segment of that record.
absl::StatusOr<PartitionCounts> CountBefore(client::Admin& admin,
                                            const std::string& topic,
                                            const StoredPartitions& partitions,
                                            int64_t time_ms) {
  v1::OffsetsForTimesRequest request;
  request.mutable_topic()->set_name(topic);
  request.set_timestamp_ms(time_ms);
  for (const auto& [index, offsets] : partitions) request.add_partitions(index);
  ASSIGN_OR_RETURN(const auto reply, admin.leaders().OffsetsForTimes(request));
  PartitionCounts counts;
  for (const v1::PartitionTimeOffset& first : reply.partitions()) {
    if (first.has_error()) return FromProto(first.error());
    const auto found = partitions.find(first.partition());
    if (found == partitions.end()) continue;
    const int64_t begin = found->second.log_start();
    const int64_t end = found->second.high_watermark();
    counts[first.partition()] =
        std::clamp(first.has_offset() ? first.offset() : end, begin, end) -
        begin;
  }
  return counts;
}

// What the new limits select in the available partitions of a topic.
struct CleanupTally {
  int64_t stored = 0;
  int64_t expired = 0;
  // The records that are expired or exceed the size.
  int64_t beyond_limits = 0;
  int64_t surplus_bytes = 0;
  // Whether a partition begins with records whose age only its broker knows.
  bool untimed = false;
  int64_t unavailable_partitions = 0;
  std::string unavailable_cause;
};

absl::StatusOr<CleanupTally> TallyRecords(client::Admin& admin,
                                          const std::string& topic,
                                          const CleanupLimits& limits,
                                          bool compacted, int64_t now_ms) {
  CleanupTally tally;
  if (!limits.age_ms && !limits.bytes && !limits.compaction_lag_ms)
    return tally;
  v1::ListOffsetsRequest request;
  request.mutable_topic()->set_name(topic);
  ASSIGN_OR_RETURN(const auto reply, admin.leaders().ListOffsets(request));
  StoredPartitions partitions;
  for (const v1::PartitionOffsets& offsets : reply.partitions()) {
    if (offsets.has_error()) {
      ++tally.unavailable_partitions;
      tally.unavailable_cause = offsets.error().message();
    } else if (offsets.high_watermark() > offsets.log_start()) {
      partitions[offsets.partition()] = offsets;
    }
  }
  if (partitions.empty()) return tally;
  PartitionCounts expired;
  PartitionCounts untimed;
  PartitionCounts gaps;
  const int64_t oldest_ms = now_ms - limits.age_ms.value_or(now_ms);
  if (oldest_ms > log::kWriteTimeMsMin) {
    ASSIGN_OR_RETURN(expired, CountBefore(admin, topic, partitions, oldest_ms));
    ASSIGN_OR_RETURN(
        untimed, CountBefore(admin, topic, partitions, log::kWriteTimeMsMin));
    if (compacted) {
      ASSIGN_OR_RETURN(gaps, CountBefore(admin, topic, partitions, 0));
    }
  }
  for (const auto& [index, offsets] : partitions) {
    int64_t stored = offsets.high_watermark() - offsets.log_start();
    // Compaction leaves the last record, so a gap up to the end consists of
    // records without a timestamp.
    const int64_t gap = gaps[index] < stored ? gaps[index] : 0;
    stored -= gap;
    const int64_t by_age = std::max<int64_t>(expired[index] - gap, 0);
    // The disk also has the chunks from the local start on.
    const int64_t uploaded = offsets.remote_end() - offsets.log_start();
    const double evicted = static_cast<double>(std::clamp<int64_t>(
                               offsets.local_start() - offsets.log_start(), 0,
                               std::max<int64_t>(uploaded, 0))) /
                           static_cast<double>(std::max<int64_t>(uploaded, 1));
    const int64_t size =
        offsets.size_bytes() +
        std::llround(evicted * static_cast<double>(offsets.remote_bytes()));
    const int64_t surplus = size - std::min(size, limits.bytes.value_or(size));
    const double share = static_cast<double>(surplus) /
                         static_cast<double>(std::max<int64_t>(size, 1));
    const auto by_size =
        static_cast<int64_t>(std::ceil(share * static_cast<double>(stored)));
    tally.stored += stored;
    tally.expired += by_age;
    tally.beyond_limits += std::max(by_age, by_size);
    tally.surplus_bytes += surplus;
    tally.untimed |= untimed[index] > gap;
  }
  return tally;
}

// Returns a sentence for each limit that selects records.
std::string DeletionReasons(const CleanupTally& tally,
                            const CleanupLimits& limits) {
  std::string text;
  const int64_t age_ms = limits.age_ms.value_or(0);
  if (tally.expired > 0) {
    absl::StrAppend(&text, " Records expire after ", RetentionText(age_ms),
                    " (retention.ms=", age_ms, ").");
  }
  if (tally.untimed) {
    text +=
        " Records with a timestamp before 2000 are counted, but their age "
        "begins when they were written.";
  }
  if (tally.surplus_bytes > 0) {
    absl::StrAppend(&text, " The partitions exceed retention.bytes=",
                    limits.bytes.value_or(0), " by ",
                    ByteText(tally.surplus_bytes), ".");
  }
  // Brokers close the newest segment when it has been open for retention.ms.
  const bool soon = tally.expired == tally.stored &&
                    absl::Milliseconds(age_ms) <= absl::Minutes(1);
  if (tally.beyond_limits > 0 && !soon) {
    text +=
        " Brokers delete only whole, closed segments, so records may stay "
        "longer.";
  }
  if (limits.compaction_lag_ms.has_value() && tally.stored > 0) {
    text +=
        " Compaction keeps only the last record of each key, and no record "
        "without a key.";
  }
  return text;
}

DeletionForecast ForecastOf(const std::string& topic, const CleanupTally& tally,
                            const CleanupLimits& limits) {
  const bool compacts = limits.compaction_lag_ms.has_value();
  DeletionForecast forecast{
      .topic = topic,
      .records = compacts ? tally.stored : tally.beyond_limits,
      .stored = tally.stored,
      .estimated =
          !compacts && tally.surplus_bytes > 0 && tally.expired < tally.stored,
      .complete = tally.unavailable_partitions == 0};
  std::string effect = "may delete records";
  if (tally.expired > 0 && tally.expired == tally.stored && !tally.untimed &&
      forecast.complete) {
    effect = "deletes all records (up to " + CountText(tally.stored) + ")";
  } else if (forecast.records > 0) {
    effect = absl::StrCat(
        tally.expired > 0 && !tally.untimed ? "deletes " : "may delete ",
        forecast.estimated ? "about " : "up to ", CountText(forecast.records),
        " of ", CountText(tally.stored), " records");
  }
  forecast.message = absl::StrCat("topic ", topic, ": this change ", effect,
                                  ".", DeletionReasons(tally, limits));
  if (!forecast.complete) {
    absl::StrAppend(&forecast.message, " The number is unknown for ",
                    tally.unavailable_partitions,
                    " of its partitions: ", tally.unavailable_cause);
  }
  return forecast;
}

bool MayEndTiering(const v1::SettingValue& setting) {
  return setting.key() == kRemoteKey &&
         !absl::EqualsIgnoreCase(setting.value(), "true");
}

// The end of tiering deletes the records that all replicas have evicted, so the
// leader's disk gives an upper limit.
absl::StatusOr<DeletionForecast> ForecastEvicted(client::Admin& admin,
                                                 const std::string& topic) {
  v1::ListOffsetsRequest request;
  request.mutable_topic()->set_name(topic);
  ASSIGN_OR_RETURN(const auto reply, admin.leaders().ListOffsets(request));
  DeletionForecast forecast{.topic = topic};
  for (const v1::PartitionOffsets& each : reply.partitions()) {
    if (each.has_error()) return FromProto(each.error());
    forecast.stored += each.high_watermark() - each.log_start();
    forecast.records +=
        std::max<int64_t>(0, each.local_start() - each.log_start());
  }
  forecast.estimated = true;
  forecast.message = absl::StrCat(
      "topic ", topic, ": this change deletes up to ",
      CountText(forecast.records), " of ", CountText(forecast.stored),
      " records: those that are only in the object store. Without a local "
      "retention, the brokers first copy them back, and wait for the store to "
      "do so.");
  return forecast;
}

absl::StatusOr<DeletionForecast> ForecastTopic(client::Admin& admin,
                                               const v1::AlterConfig& change,
                                               const std::string& topic,
                                               absl::Time now) {
  const auto described = DescribeCleanup(admin, change, topic);
  if (absl::IsNotFound(described.status())) return DeletionForecast();
  RETURN_IF_ERROR(described.status());
  CleanupValues before;
  CleanupValues after;
  for (const v1::DescribedSetting& setting : described->settings()) {
    before[setting.key()] = setting.value();
    ASSIGN_OR_RETURN(after[setting.key()], ValueAfter(admin, change, setting));
  }
  const CleanupLimits current = LimitsOf(before);
  const CleanupLimits limits = Tightened(current, LimitsOf(after));
  ASSIGN_OR_RETURN(
      const CleanupTally tally,
      TallyRecords(admin, topic, limits, current.compaction_lag_ms.has_value(),
                   absl::ToUnixMillis(now)));
  DeletionForecast forecast = ForecastOf(topic, tally, limits);
  if (before[kRemoteKey] == "true" && after[kRemoteKey] != "true") {
    ASSIGN_OR_RETURN(DeletionForecast evicted, ForecastEvicted(admin, topic));
    if (evicted.records > forecast.records) return evicted;
  }
  if (forecast.records == 0) return forecast;
  v1::DescribeTopicRequest request;
  request.mutable_topic()->set_name(topic);
  // Without this answer, the forecast is still an upper bound.
  if (const auto about = admin.DescribeTopic(request);
      about.ok() && !about->mirror().empty())
    absl::StrAppend(&forecast.message, " While mirror ", about->mirror(),
                    " copies the topic, retention is off, and runners restore "
                    "the settings of the source.");
  return forecast;
}

DeletionForecast UnknownDeletion(const std::string& topic,
                                 absl::string_view cause) {
  return {
      .topic = topic,
      .complete = false,
      .message = absl::StrCat(
          topic.empty() ? "" : "topic " + topic + ": ",
          "this change may delete records. Their number is unknown: ", cause)};
}

}  // namespace

bool MayDeleteRecords(const v1::AlterConfig& change) {
  // Topics inherit these settings from the cluster, but not from a broker.
  return change.scope().kind() != v1::SCOPE_KIND_BROKER &&
         change.scope().kind() != v1::SCOPE_KIND_GROUP &&
         std::any_of(change.settings().begin(), change.settings().end(),
                     [](const v1::SettingValue& setting) {
                       return std::count(std::begin(kCleanupKeys),
                                         std::end(kCleanupKeys),
                                         setting.key()) > 0 ||
                              MayEndTiering(setting);
                     });
}

std::vector<DeletionForecast> ForecastDeletions(client::Admin& admin,
                                                const v1::AlterConfig& change,
                                                absl::Time now,
                                                absl::Duration patience) {
  if (!MayDeleteRecords(change)) return {};
  const env::SystemClock clock;
  const absl::Duration deadline = clock.Monotonic() + patience;
  std::vector<std::string> topics;
  if (change.scope().kind() == v1::SCOPE_KIND_CLUSTER) {
    const auto listed = ListAllTopics(admin, "", /*internal=*/false);
    if (!listed.ok()) return {UnknownDeletion("", listed.status().message())};
    for (const auto& topic : listed->topics()) topics.push_back(topic.name());
  } else {
    topics.push_back(change.scope().name());
  }
  std::vector<DeletionForecast> forecasts;
  for (size_t i = 0; i < topics.size(); ++i) {
    if (clock.Monotonic() >= deadline) {
      const size_t left = topics.size() - i;
      forecasts.push_back(
          left == 1 ? UnknownDeletion(topics[i], "counting took too long")
                    : UnknownDeletion(
                          "", absl::StrCat("counting took too long, so ", left,
                                           " topics were left out")));
      break;
    }
    auto forecast = ForecastTopic(admin, change, topics[i], now);
    if (!forecast.ok()) {
      forecasts.push_back(
          UnknownDeletion(topics[i], forecast.status().message()));
    } else if (forecast->records > 0 || !forecast->complete) {
      forecasts.push_back(*std::move(forecast));
    }
  }
  return forecasts;
}

Tree DeletionsTree(const std::vector<DeletionForecast>& forecasts) {
  Tree list = Tree::List();
  for (const DeletionForecast& forecast : forecasts) {
    list.items.emplace_back(Tree::Object())
        .Add("topic", Tree::Text(forecast.topic))
        .Add("records", Tree::Text(absl::StrCat(forecast.records)))
        .Add("stored", Tree::Text(absl::StrCat(forecast.stored)))
        .Add("estimated", Tree::Bool(forecast.estimated))
        .Add("complete", Tree::Bool(forecast.complete))
        .Add("message", Tree::Text(forecast.message));
  }
  return list;
}

}  // namespace barnabas::cli
