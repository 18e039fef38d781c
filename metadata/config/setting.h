// Setting: the definition of one setting.
//
// The table of all settings comes from the annotations in config.proto, so each
// is defined in one place. A setting belongs to the cluster, to brokers, to
// topics or to groups. It can be set there and, as a default for all, for the
// cluster. Keys are unique, and every default is valid. Lookups return nullptr
// for unknown keys.
#ifndef BARNABAS_METADATA_CONFIG_SETTING_H_
#define BARNABAS_METADATA_CONFIG_SETTING_H_

#include <cstdint>
#include <limits>
#include <string>
#include <string_view>
#include <vector>

#include "barnabas/v1/setting.pb.h"
#include "google/protobuf/descriptor.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::config {

enum class ValueKind { kInteger, kRatio, kText };

struct Setting {
  std::string key;
  std::string default_value;
  std::string doc;
  image::ConfigScope home = image::ConfigScope::kCluster;
  ValueKind kind = ValueKind::kText;
  v1::Unit unit = v1::UNIT_UNSPECIFIED;
  v1::Change change = v1::CHANGE_UNSPECIFIED;
  // Limits of a number, inclusive. Those of ratios are whole numbers.
  int64_t minimum = std::numeric_limits<int64_t>::min();
  int64_t maximum = std::numeric_limits<int64_t>::max();
  std::vector<std::string> choices;
  // The key under which the cluster stores the default; the same key unless the
  // annotation names another one.
  std::string cluster_key;
  // The level of the feature "metadata" from which on it can be set.
  int32_t level = 1;
  // The field in config.proto.
  const google::protobuf::FieldDescriptor* field = nullptr;
};

// Settings that can be set in `scope`, first those that belong to it, in the
// order of config.proto.
const std::vector<const Setting*>& SettingsOf(image::ConfigScope scope);

// The setting with this key, if it can be set in `scope`.
const Setting* FindSetting(image::ConfigScope scope, std::string_view key);

// The key in `scope` most similar to a misspelled one, or an empty string.
std::string NearestKey(image::ConfigScope scope, std::string_view key);

// "milliseconds", "bytes" and so on; empty for texts.
std::string_view UnitName(v1::Unit unit);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_SETTING_H_
