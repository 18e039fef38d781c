// TopicSync: gives the target the topics, partitions and settings of the
// source.
//
// It also stops the topics that the source has deleted. Use it on one thread.
#ifndef BARNABAS_TOOLS_MIRROR_TOPIC_SYNC_H_
#define BARNABAS_TOOLS_MIRROR_TOPIC_SYNC_H_

#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tools/mirror/link.h"

namespace barnabas::mirror {

// The topics of `found` that the mirror selects, and does not have yet.
absl::StatusOr<std::vector<std::string>> MissingTopics(
    const v1::DescribedMirror& mirror, const SourceTopics& found);

// Returns the change that gives each topic the partitions and settings of its
// original. It is COPY for a topic without an id. The error is INVALID_SETTING
// if the topic would delete records that its original keeps.
std::vector<absl::StatusOr<v1::MirrorTopicChange>> ConfigurationsOf(
    Source* source, const CopiedTopics& topics);

class TopicSync {
 public:
  static constexpr absl::Duration kSettingsInterval = absl::Seconds(30);
  // A broker that has just started may not know a topic yet.
  static constexpr absl::Duration kAbsenceMax = absl::Seconds(10);

  explicit TopicSync(const Link& link) : link_(link) {}

  // `found` has all topics of the source. Reports failures to the host. Returns
  // whether `mirror` already had all topics and partitions.
  bool Step(const v1::DescribedMirror& mirror, const SourceTopics& found);

 private:
  void Configure(const CopiedTopics& topics);
  void StopAbsent(const CopiedTopics& topics);

  const Link link_;

  absl::Duration settings_at_ = -absl::InfiniteDuration();
  // By topic id.
  std::map<std::string, absl::Duration> absent_since_;
};

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_TOPIC_SYNC_H_
