// DeletedTopics: the highest leader epoch of each topic that was deleted.
//
// A topic that is created again begins above that epoch. Kafka's clients know
// topics by name, and librdkafka ignores leaders with a lower epoch than it has
// seen. The list is not persistent: a controller knows the deletions that it
// has replayed from the log. The oldest names are forgotten first.
#ifndef BARNABAS_CONTROLLER_ACTIVE_DELETED_TOPICS_H_
#define BARNABAS_CONTROLLER_ACTIVE_DELETED_TOPICS_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <string_view>

#include "barnabas/internal/v1/cluster_record.pb.h"
#include "metadata/image/cluster_image.h"
#include "proto/types/offsets.h"

namespace barnabas::active {

class DeletedTopics {
 public:
  static constexpr size_t kNamesMax = 100 * 1000;

  // Call it for each committed entry, with the image before that entry.
  void Note(const image::ClusterImage& before,
            const internal::v1::MetadataEntry& entry);
  // Returns the leader epoch of new partitions of this topic.
  LeaderEpoch FirstEpochOf(std::string_view name) const;

 private:
  std::map<std::string, LeaderEpoch, std::less<>> first_epochs_;
  std::deque<std::string> oldest_first_;
};

}  // namespace barnabas::active

#endif  // BARNABAS_CONTROLLER_ACTIVE_DELETED_TOPICS_H_
