// Chooses the settings that the copy of a topic gets from its source.
#ifndef BARNABAS_TOOLS_MIRROR_TOPIC_SETTINGS_H_
#define BARNABAS_TOOLS_MIRROR_TOPIC_SETTINGS_H_

#include <map>
#include <string>

#include "tools/mirror/source.h"

namespace barnabas::mirror {

struct CopiedSettings {
  // Keys and canonical values of Barnabas.
  Settings values;
  // The settings that Barnabas cannot take, each with the reason.
  std::map<std::string, std::string> refused;
};

// `source` has the effective settings. Those of replicas, elections, syncs and
// tiering belong to each cluster, and are in neither map.
CopiedSettings CopiedSettingsOf(const Settings& source);

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_TOPIC_SETTINGS_H_
