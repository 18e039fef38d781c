#include "tools/mirror/topic_settings.h"

#include <algorithm>
#include <string>
#include <string_view>

#include "absl/strings/match.h"
#include "metadata/config/kafka_values.h"
#include "metadata/config/validate.h"
#include "proto/types/text.h"

namespace barnabas::mirror {
namespace {

constexpr char kTimeDifferenceKey[] = "message.timestamp.difference.max.ms";

bool BelongsToCluster(const std::string& key) {
  return key == "min.insync.replicas" ||
         key == "unclean.leader.election.enable" || key == "preallocate" ||
         key == "file.delete.delay.ms" || key.starts_with("flush") ||
         key.starts_with("local.") || key.starts_with("remote.") ||
         key.ends_with(".throttled.replicas");
}

}  // namespace

CopiedSettings CopiedSettingsOf(const Settings& source) {
  Settings given = source;
  // Kafka 3.6 has replaced it with two settings, whose default refers to it
  // (KIP-937).
  if (const auto old = given.extract(kTimeDifferenceKey)) {
    for (const char* key : {"message.timestamp.before.max.ms",
                            "message.timestamp.after.max.ms"}) {
      if (given[key].empty() || given[key] == std::to_string(INT64_MAX))
        given[key] = old.mapped();
    }
  }
  CopiedSettings copied;
  for (const auto& [key, text] : given) {
    if (BelongsToCluster(key) || config::IsObsoleteKey(key)) continue;
    const config::Setting* const setting =
        config::FindSetting(image::ConfigScope::kTopic, key);
    if (setting == nullptr) {
      copied.refused[ToUtf8(key)] = "Barnabas has no such setting";
      continue;
    }
    config::SettingList asked;
    asked.Add()->set_key(key);
    asked[0].set_value(config::PlainValueOf(*setting, text));
    const auto valid = config::ValidateChanges({image::ConfigScope::kTopic, ""},
                                               {}, asked, /*as_kafka=*/true);
    if (valid.ok()) {
      copied.values[key] = *valid->front().second;
    } else {
      copied.refused[key] = std::string(valid.status().message());
    }
  }
  return copied;
}

}  // namespace barnabas::mirror
