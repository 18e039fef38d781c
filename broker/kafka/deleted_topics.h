// DeletedTopics: the names of the topics that were deleted while the broker
// ran.
//
// A producer keeps its sequence numbers when its topic is deleted and created
// again, so such a topic must accept any first sequence. The oldest names are
// forgotten first. Thread-safe.
#ifndef BARNABAS_BROKER_KAFKA_DELETED_TOPICS_H_
#define BARNABAS_BROKER_KAFKA_DELETED_TOPICS_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "broker/access/metadata_notifier.h"

namespace barnabas::broker {

class DeletedTopics final : public MetadataWatcher {
 public:
  static constexpr size_t kNamesMax = 100 * 1000;

  void OnChange(const image::ClusterImage& image,
                const image::ImageChanges& changes) override;
  bool Contains(std::string_view name) const;

 private:
  using Names = std::set<std::string, std::less<>>;

  mutable absl::Mutex mutex_;
  Names names_ ABSL_GUARDED_BY(mutex_);
  std::deque<Names::iterator> oldest_first_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_DELETED_TOPICS_H_
