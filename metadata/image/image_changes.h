// ImageChanges: the objects that differ between two images.
//
// It contains only names; look the objects up in the old or new image. A topic
// that was created and deleted between the two images does not appear. A topic
// is in at most one of the three sets, and `partitions` refers to the new
// image. If everything is empty, only the version differs.
#ifndef BARNABAS_METADATA_IMAGE_IMAGE_CHANGES_H_
#define BARNABAS_METADATA_IMAGE_IMAGE_CHANGES_H_

#include <map>
#include <set>
#include <string>
#include <utility>

#include "metadata/image/cluster_image.h"
#include "proto/types/ids.h"
#include "proto/types/topic_partition.h"
#include "proto/types/uuid.h"

namespace barnabas::image {

struct ImageChanges {
  // Topic ids and names.
  std::map<TopicId, std::string> created_topics;
  std::map<TopicId, std::string> deleted_topics;
  // Topics in both images whose version, settings or partitions differ.
  std::set<TopicId> changed_topics;
  // New and changed partitions, including those of new topics.
  std::set<TopicPartition> partitions;
  // New or changed brokers, and removed ones.
  std::set<BrokerId> brokers;
  std::set<BrokerId> removed_brokers;
  // Scope and name of objects whose settings changed, except deleted topics.
  std::set<std::pair<ConfigScope, std::string>> settings;
  bool identity = false;
  bool controller = false;
  bool producer_ids = false;
  // Feature levels.
  bool features = false;
  // The access rules may have changed.
  bool rules = false;

  bool operator==(const ImageChanges&) const = default;
  // Whether only offset and time differ.
  bool Empty() const { return *this == ImageChanges(); }
};

}  // namespace barnabas::image

#endif  // BARNABAS_METADATA_IMAGE_IMAGE_CHANGES_H_
