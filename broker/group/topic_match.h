// TopicMatch: the topics of one subscription.
//
// It compiles the pattern once, and matches it once with each topic.
#ifndef BARNABAS_BROKER_GROUP_TOPIC_MATCH_H_
#define BARNABAS_BROKER_GROUP_TOPIC_MATCH_H_

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "metadata/image/cluster_image.h"

namespace re2 {
class RE2;
}  // namespace re2

namespace barnabas::group {

class TopicMatch {
 public:
  // `internal` says whether the pattern may match internal topics.
  TopicMatch(std::vector<std::string> names, const std::string& pattern,
             bool internal, const image::ClusterImage& image);

  // INVALID_PATTERN, if the pattern is refused. It then matches nothing.
  const absl::Status& status() const { return status_; }
  const std::set<TopicId>& topics() const { return topics_; }

  void OnTopicsChanged(const image::ClusterImage& image);

 private:
  const std::vector<std::string> names_;
  const bool internal_;
  absl::Status status_;
  std::shared_ptr<const re2::RE2> pattern_;

  std::set<TopicId> topics_;
  // The image of `topics_`, if there is a pattern.
  image::ClusterImage matched_;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_TOPIC_MATCH_H_
