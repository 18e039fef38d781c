// SettingScope: the object that a ConfigScope message names.
//
// Errors: UNKNOWN_TOPIC; BROKER_NOT_REGISTERED; INVALID_REQUEST if the scope
// has no kind, the broker id is not a number, or no group can have the name.
#ifndef BARNABAS_METADATA_VIEW_SETTING_SCOPE_H_
#define BARNABAS_METADATA_VIEW_SETTING_SCOPE_H_

#include <string>

#include "absl/status/statusor.h"
#include "barnabas/v1/config_admin.pb.h"
#include "metadata/config/validate.h"
#include "metadata/image/cluster_image.h"
#include "metadata/image/topic_state.h"
#include "proto/types/offsets.h"

namespace barnabas::view {

struct SettingScope {
  // The name for messages.
  config::SettingTarget target;
  // The key in the image: the text of a topic id or broker id, the name of a
  // group, or empty for the cluster.
  std::string key;
  LogIndex version{-1};
  // Set only for a topic.
  const image::TopicState* topic = nullptr;
};

// The result points into the image.
absl::StatusOr<SettingScope> ResolveScope(const image::ClusterImage& image,
                                          const v1::ConfigScope& scope);

}  // namespace barnabas::view

#endif  // BARNABAS_METADATA_VIEW_SETTING_SCOPE_H_
