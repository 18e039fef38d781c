#include "metadata/config/validate.h"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "metadata/config/quantity.h"
#include "metadata/config/start_rule.h"
#include "metadata/image/features.h"
#include "metadata/image/scope_name.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::config {
namespace {

using image::ConfigScope;

absl::Status Fault(const std::string& message, const SettingDetail& detail) {
  return WithSetting(MakeError(ErrorCode::kInvalidSetting, message), detail);
}

std::optional<int64_t> ParseNumber(const Setting& setting,
                                   std::string_view text) {
  if (setting.unit == v1::UNIT_MILLISECONDS) return ParseMilliseconds(text);
  if (setting.unit == v1::UNIT_BYTES) return ParseBytes(text);
  return ParseInteger(text);
}

// For example " milliseconds"; empty without a unit.
std::string UnitText(const Setting& setting) {
  const std::string_view unit = UnitName(setting.unit);
  return unit.empty() ? "" : absl::StrCat(" ", AsAbsl(unit));
}

const char* UnitExample(const Setting& setting) {
  if (setting.unit == v1::UNIT_BYTES) return " or a size such as 1.5GiB";
  if (setting.unit == v1::UNIT_MILLISECONDS)
    return " or a duration such as 1.5h";
  return "";
}

absl::StatusOr<std::string> CanonicalNumber(const Setting& setting,
                                            std::string_view text) {
  const SettingDetail detail{setting.key, std::string(text), ""};
  const std::optional<int64_t> number = ParseNumber(setting, text);
  if (!number.has_value()) {
    return Fault(absl::StrCat("setting \"", setting.key, "\": \"", AsAbsl(text),
                              "\" is not a whole number",
                              setting.unit == v1::UNIT_COUNT ? "" : " of",
                              UnitText(setting), UnitExample(setting)),
                 detail);
  }
  if (*number < setting.minimum) {
    return Fault(
        absl::StrCat("setting \"", setting.key, "\": ", *number, " < minimum ",
                     setting.minimum, UnitText(setting)),
        detail);
  }
  if (*number > setting.maximum) {
    return Fault(
        absl::StrCat("setting \"", setting.key, "\": ", *number, " > maximum ",
                     setting.maximum, UnitText(setting)),
        detail);
  }
  return absl::StrCat(*number);
}

absl::StatusOr<std::string> CanonicalRatio(const Setting& setting,
                                           std::string_view text) {
  const std::optional<double> ratio = ParseRatio(text);
  if (ratio.has_value() && *ratio >= static_cast<double>(setting.minimum) &&
      *ratio <= static_cast<double>(setting.maximum)) {
    // Without an exponent, which earlier versions cannot read.
    char digits[400];
    return std::string(digits, std::to_chars(digits, std::end(digits), *ratio,
                                             std::chars_format::fixed)
                                   .ptr);
  }
  return Fault(absl::StrCat("setting \"", setting.key, "\": \"", AsAbsl(text),
                            "\" is not a number from ", setting.minimum, " to ",
                            setting.maximum),
               SettingDetail{setting.key, std::string(text), ""});
}

// Whether `text` is empty, "*", or a list like "0:101,1:102".
bool IsReplicaList(std::string_view text) {
  if (text == "*") return true;
  for (const absl::string_view replica :
       absl::StrSplit(AsAbsl(text), ',', absl::SkipEmpty())) {
    const size_t colon = replica.find(':');
    if (colon == replica.npos ||
        ParseInteger(AsStd(replica.substr(0, colon))).value_or(-1) < 0 ||
        ParseInteger(AsStd(replica.substr(colon + 1))).value_or(-1) < 0) {
      return false;
    }
  }
  return true;
}

bool MayNameTopic(std::string_view text) {
  return text.size() <= kTopicNameLengthMax &&
         std::all_of(text.begin(), text.end(), [](char each) {
           return absl::ascii_isalnum(each) || each == '.' || each == '_' ||
                  each == '-';
         });
}

absl::Status CheckSubjects(const Setting& setting, std::string_view text) {
  for (const absl::string_view each :
       absl::StrSplit(AsAbsl(text), ',', absl::SkipWhitespace())) {
    const absl::Status status =
        schema::CheckSubject(std::string(absl::StripAsciiWhitespace(each)));
    if (!status.ok()) {
      return Fault(
          absl::StrCat("setting \"", setting.key, "\": ", status.message()),
          SettingDetail{setting.key, std::string(text), ""});
    }
  }
  return absl::OkStatus();
}

// The level from which on brokers can read the canonical `value`.
int32_t LevelOfValue(const Setting& setting, const std::string& value) {
  constexpr int64_t kFormerMaximum = 9'200'000'000'000'000'000;
  const std::string& key = setting.key;
  if (key == "retention.ms" || key == "retention.bytes" ||
      key == "segment.ms" || key == "segment.jitter.ms") {
    if (ParseInteger(value) > kFormerMaximum) return image::kKafkaLevel;
  }
  if (key == "compression.type" && value != "producer") {
    return image::kKafkaLevel;
  }
  if (key == "remote.storage.enable" && value == "true")
    return image::kRemoteLevel;
  return setting.level;
}

absl::Status UnknownKey(const SettingTarget& target, const std::string& key) {
  if (target.scope == ConfigScope::kGroup &&
      key == "share.assignment.interval.ms") {
    return Fault(absl::StrCat("setting \"", key,
                              "\" is not supported, because each member gets "
                              "all partitions at once; remove it"),
                 SettingDetail{key, "", ""});
  }
  std::string nearest = NearestKey(target.scope, key);
  // The setting of a group and its default in the cluster have different keys.
  for (const Setting* setting : SettingsOf(ConfigScope::kGroup)) {
    if (target.scope == ConfigScope::kCluster && key == setting->key)
      nearest = setting->cluster_key;
    if (target.scope == ConfigScope::kGroup &&
        (key == setting->cluster_key || "consumer." + key == setting->key))
      nearest = setting->key;
  }
  std::string message =
      absl::StrCat("unknown ", AsAbsl(image::NameOf(target.scope)),
                   " setting \"", key, "\"");
  if (!nearest.empty()) {
    absl::StrAppend(&message, "; did you mean \"", nearest, "\"?");
  } else if (target.scope != ConfigScope::kTopic &&
             FindSetting(ConfigScope::kTopic, key) != nullptr) {
    absl::StrAppend(&message, "; it belongs to a topic or to the cluster");
  }
  return Fault(message, SettingDetail{key, "", nearest});
}

absl::StatusOr<SettingChange> ValidateOne(const SettingTarget& target,
                                          const v1::SettingValue& asked,
                                          bool as_kafka) {
  const Setting* setting = FindSetting(target.scope, asked.key());
  if (setting == nullptr) return UnknownKey(target, asked.key());
  if (setting->change != v1::CHANGE_LIVE) {
    return Fault(absl::StrCat("setting \"", setting->key,
                              "\" cannot be changed in a running cluster"),
                 SettingDetail{setting->key, asked.value(), ""});
  }
  if (!asked.has_value()) return SettingChange{setting->key, std::nullopt};
  if (!as_kafka && setting->key == "cleanup.policy" && asked.value().empty()) {
    return Fault(
        "setting \"cleanup.policy\" is empty; retention.ms=-1 keeps all "
        "records",
        SettingDetail{setting->key, "", ""});
  }
  absl::StatusOr<std::string> value = CanonicalValue(*setting, asked.value());
  if (!value.ok()) return value.status();
  return SettingChange{setting->key, *std::move(value)};
}

std::optional<int64_t> NumberIn(const image::SettingMap& values,
                                const std::string& key) {
  const auto found = values.find(key);
  if (found != values.end()) return ParseInteger(found->second);
  const Setting* setting = FindSetting(ConfigScope::kTopic, key);
  if (setting == nullptr) return std::nullopt;
  return ParseInteger(setting->default_value);
}

// Checks rules between settings, with the values after the change.
void CheckTogether(const image::SettingMap& after, bool checks_jitter,
                   std::vector<absl::Status>& faults) {
  const int64_t least = NumberIn(after, "min.compaction.lag.ms").value_or(0);
  const int64_t most = NumberIn(after, "max.compaction.lag.ms").value_or(0);
  if (least > most) {
    faults.push_back(
        Fault(absl::StrCat("setting \"min.compaction.lag.ms\": ", least,
                           " > max.compaction.lag.ms ", most),
              SettingDetail{"min.compaction.lag.ms", absl::StrCat(least), ""}));
  }
  if (!checks_jitter || after.count("segment.jitter.ms") == 0) return;
  const int64_t jitter = NumberIn(after, "segment.jitter.ms").value_or(0);
  const int64_t age = NumberIn(after, "segment.ms").value_or(0);
  if (jitter > age) {
    faults.push_back(
        Fault(absl::StrCat("setting \"segment.jitter.ms\": ", jitter,
                           " > segment.ms ", age),
              SettingDetail{"segment.jitter.ms", absl::StrCat(jitter), ""}));
  }
}

// If both times are set, the first must be below the second, or equal to it if
// `may_equal`.
void CheckOrder(const image::SettingMap& after, const std::string& key,
                const std::string& upper_key, bool may_equal,
                std::vector<absl::Status>& faults) {
  const std::optional<int64_t> time = NumberIn(after, key);
  const std::optional<int64_t> upper = NumberIn(after, upper_key);
  if (!time.has_value() || !upper.has_value() || *time < *upper ||
      (may_equal && *time == *upper))
    return;
  faults.push_back(
      Fault(absl::StrCat("setting \"", key, "\": ", *time,
                         may_equal ? " exceeds " : " is not below ", upper_key,
                         " ", *upper),
            SettingDetail{key, absl::StrCat(*time), ""}));
}

// Combines several errors in one status, with the detail of the first.
absl::Status Join(const SettingTarget& target,
                  const std::vector<absl::Status>& faults) {
  v1::Error error = ToProto(faults[0]);
  if (faults.size() > 1) {
    error.set_message(absl::StrCat(
        faults.size(), " faults: ",
        absl::StrJoin(faults, "; ",
                      [](std::string* out, const absl::Status& fault) {
                        absl::StrAppend(out, fault.message());
                      })));
  }
  error.set_hint(absl::StrCat("barnabas config describe ", target.ToString()));
  return FromProto(error);
}

}  // namespace

bool IsObsoleteKey(std::string_view key) {
  return key == "message.format.version" ||
         key == "message.downconversion.enable" ||
         key == "message.timestamp.difference.max.ms";
}

std::string SettingTarget::ToString() const {
  const std::string kind(image::NameOf(scope));
  if (scope == ConfigScope::kCluster || name.empty()) return kind;
  return absl::StrCat(kind, "/", name);
}

absl::StatusOr<std::string> CanonicalValue(const Setting& setting,
                                           std::string_view text) {
  if (text.size() > kValueBytesMax) {
    return Fault(
        absl::StrCat("setting \"", setting.key, "\": the value has more than ",
                     kValueBytesMax, " bytes"),
        SettingDetail{setting.key, "", ""});
  }
  if (setting.key == "schema.subjects")
    RETURN_IF_ERROR(CheckSubjects(setting, text));
  if (setting.key == "errors.deadletterqueue.topic.name" &&
      !MayNameTopic(text)) {
    return WithHint(
        Fault(absl::StrCat("the dead-letter topic \"", AsAbsl(text),
                           "\" has more than ", kTopicNameLengthMax,
                           " bytes, or others than letters, digits, '.', '_' "
                           "and '-'"),
              SettingDetail{setting.key, std::string(text), ""}),
        "name another one in " + setting.key);
  }
  if (setting.key == kStartRuleKey && !ParseStartRule(text).has_value()) {
    return Fault(absl::StrCat("setting \"", setting.key, "\": \"", AsAbsl(text),
                              "\" is not earliest, latest, or by_duration: "
                              "with a duration such as PT1H or P2DT30M"),
                 SettingDetail{setting.key, std::string(text), ""});
  }
  if (setting.key.ends_with(".throttled.replicas") && !IsReplicaList(text)) {
    return Fault(absl::StrCat("setting \"", setting.key, "\": \"", AsAbsl(text),
                              "\" is neither * nor a list of PARTITION:BROKER"),
                 SettingDetail{setting.key, std::string(text), ""});
  }
  if (setting.kind == ValueKind::kInteger) {
    return CanonicalNumber(setting, text);
  }
  if (setting.kind == ValueKind::kRatio) return CanonicalRatio(setting, text);
  const std::vector<std::string>& choices = setting.choices;
  if (choices.empty() || (text.empty() && setting.key == "cleanup.policy") ||
      std::find(choices.begin(), choices.end(), text) != choices.end()) {
    return std::string(text);
  }
  return Fault(absl::StrCat("setting \"", setting.key, "\": \"", AsAbsl(text),
                            "\" is not one of ", absl::StrJoin(choices, ", ")),
               SettingDetail{setting.key, std::string(text), ""});
}

absl::StatusOr<std::vector<SettingChange>> ValidateChanges(
    const SettingTarget& target, const image::SettingMap& current,
    const SettingList& asked, bool as_kafka) {
  std::vector<SettingChange> changes;
  std::vector<absl::Status> faults;
  std::set<std::string> seen;
  image::SettingMap after = current;
  for (const v1::SettingValue& one : asked) {
    if (faults.size() == kFaultsMax) return Join(target, faults);
    if (!seen.insert(one.key()).second) {
      faults.push_back(
          Fault(absl::StrCat("setting \"", one.key(), "\" is given twice"),
                SettingDetail{one.key(), one.value(), ""}));
      continue;
    }
    if (target.scope == ConfigScope::kTopic && IsObsoleteKey(one.key()))
      continue;
    absl::StatusOr<SettingChange> change = ValidateOne(target, one, as_kafka);
    if (!change.ok()) {
      faults.push_back(change.status());
      continue;
    }
    if (change->second.has_value()) {
      after[change->first] = *change->second;
    } else {
      after.erase(change->first);
    }
    changes.push_back(*std::move(change));
  }
  const bool checks_jitter = !as_kafka && (seen.contains("segment.ms") ||
                                           seen.contains("segment.jitter.ms"));
  if (target.scope == ConfigScope::kTopic)
    CheckTogether(after, checks_jitter, faults);
  const std::string prefix =
      target.scope == ConfigScope::kCluster ? "group." : "";
  CheckOrder(after, prefix + "consumer.heartbeat.interval.ms",
             prefix + "consumer.session.timeout.ms", /*may_equal=*/false,
             faults);
  CheckOrder(after, "queue.backoff.min.ms", "queue.backoff.max.ms",
             /*may_equal=*/true, faults);
  if (!faults.empty()) return Join(target, faults);
  return changes;
}

absl::Status CheckLevelOfChanges(const image::ClusterImage& image,
                                 ConfigScope scope,
                                 const std::vector<SettingChange>& changes) {
  for (const auto& [key, value] : changes) {
    if (!value.has_value()) continue;
    const Setting& setting = *FindSetting(scope, key);
    RETURN_IF_ERROR(
        image::RequireLevel(image, LevelOfValue(setting, *value),
                            absl::StrCat("setting ", key, "=", *value)));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::config
