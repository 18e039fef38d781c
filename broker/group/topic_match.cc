#include "broker/group/topic_match.h"

#include <utility>

#include "proto/types/name_regex.h"

namespace barnabas::group {

TopicMatch::TopicMatch(std::vector<std::string> names,
                       const std::string& pattern, bool internal,
                       const image::ClusterImage& image)
    : names_(std::move(names)), internal_(internal) {
  if (!pattern.empty()) {
    const auto compiled = CompileNameRegex(pattern, ErrorCode::kInvalidPattern);
    status_ = compiled.status();
    pattern_ = compiled.value_or(nullptr);
  }
  OnTopicsChanged(image);
}

void TopicMatch::OnTopicsChanged(const image::ClusterImage& image) {
  const std::set<TopicId> before = std::exchange(topics_, {});
  for (const std::string& name : names_) {
    if (const auto* topic = image.FindTopic(name)) topics_.insert(topic->id);
  }
  if (pattern_ == nullptr) return;
  image.ForEachTopic([&](const image::TopicState& topic) {
    // The name of a topic never changes.
    const bool matches = matched_.FindTopic(topic.id) != nullptr
                             ? before.contains(topic.id)
                             : (internal_ || !topic.IsInternal()) &&
                                   RE2::FullMatch(topic.name, *pattern_);
    if (matches) topics_.insert(topic.id);
  });
  matched_ = image;
}

}  // namespace barnabas::group
