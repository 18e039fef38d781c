// Validates changes of settings.
//
// The result contains the changes to record in the metadata. Values may have
// units ("7d", "64MiB"); the recorded value is the plain number, so all nodes
// read the same text. INVALID_SETTING lists the errors, at most kFaultsMax, and
// has the first one as typed detail.
#ifndef BARNABAS_METADATA_CONFIG_VALIDATE_H_
#define BARNABAS_METADATA_CONFIG_VALIDATE_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "google/protobuf/repeated_field.h"
#include "metadata/config/setting.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::config {

inline constexpr size_t kFaultsMax = 100;
// Size of a value. It is the longest string of Kafka's protocol.
inline constexpr size_t kValueBytesMax = 32767;

// A key and its canonical value; nullopt resets the setting.
using SettingChange = std::pair<std::string, std::optional<std::string>>;
using SettingList = google::protobuf::RepeatedPtrField<v1::SettingValue>;

// The object whose settings are changed.
struct SettingTarget {
  image::ConfigScope scope = image::ConfigScope::kCluster;
  // Topic name, group name or broker id, for messages.
  std::string name;

  // "topic/orders", "broker/100" or "cluster", as on the command line.
  std::string ToString() const;
};

// Whether Kafka 3 has this topic setting and Kafka 4 has removed it. It is not
// stored, so that MirrorMaker does not copy it to Kafka 4.
bool IsObsoleteKey(std::string_view key);

// Returns `text` in the form that is recorded.
absl::StatusOr<std::string> CanonicalValue(const Setting& setting,
                                           std::string_view text);

// Returns the changes that `asked` makes to the overrides `current`. Resetting
// a key that is not set is permitted. Also checks the rules between settings on
// the result. Obsolete keys give no change. `as_kafka` permits an empty
// cleanup.policy, and a segment.jitter.ms above segment.ms.
absl::StatusOr<std::vector<SettingChange>> ValidateChanges(
    const SettingTarget& target, const image::SettingMap& current,
    const SettingList& asked, bool as_kafka = false);

// Returns UNSUPPORTED_FEATURE if one of the validated `changes` needs a higher
// level of the feature "metadata" than the cluster has. A broker of an earlier
// version would ignore such a value, and for example delete records after the
// default time.
absl::Status CheckLevelOfChanges(const image::ClusterImage& image,
                                 image::ConfigScope scope,
                                 const std::vector<SettingChange>& changes);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_VALIDATE_H_
