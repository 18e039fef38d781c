// Tiering: what the settings of a topic say about the object store.
#ifndef BARNABAS_METADATA_CONFIG_TIERING_H_
#define BARNABAS_METADATA_CONFIG_TIERING_H_

#include <cstdint>

#include "metadata/image/cluster_image.h"

namespace barnabas::config {

inline constexpr char kTieringKey[] = "remote.storage.enable";

struct Tiering {
  // Points contain the topic.
  bool IsBackedUp() const { return enabled && copies; }
  // Its leaders upload chunks.
  bool Uploads() const { return IsBackedUp() && !compacts; }
  bool HasLocalRetention() const {
    return enabled && !compacts && (local_ms >= 0 || local_bytes >= 0);
  }
  bool operator==(const Tiering&) const = default;

  // It is false for the internal topics, which are backed up if any other is.
  bool enabled = false;
  bool copies = true;
  bool compacts = false;
  bool deletes_on_disable = false;
  // They are negative if there is no limit.
  int64_t local_ms = -1;
  int64_t local_bytes = -1;
};

Tiering TieringOf(const image::ClusterImage& image,
                  const image::TopicState& topic);

// Whether the settings of the topic or the cluster enable tiering for it.
bool IsTiered(const image::ClusterImage& image, const image::TopicState& topic);

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_TIERING_H_
