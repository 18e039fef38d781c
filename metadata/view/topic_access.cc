#include "metadata/view/topic_access.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "proto/types/text.h"

namespace barnabas::view {

absl::Status CheckTopic(const image::ClusterImage& image,
                        const access::Caller& caller, v1::Operation operation,
                        const v1::TopicRef& reference) {
  if (!reference.name().empty())
    return access::Check(image.rules(), caller, operation,
                         access::Topic(reference.name()));
  const image::TopicState* const topic =
      image.FindTopic(TopicId::Parse(reference.id()).value_or(TopicId()));
  if (topic == nullptr) return absl::OkStatus();
  return access::CheckUnnamed(image.rules(), caller, operation,
                              access::Topic(topic->name));
}

access::Resource ResourceOf(const v1::ConfigScope& scope) {
  if (scope.kind() == v1::SCOPE_KIND_GROUP) return access::Group(scope.name());
  return scope.kind() == v1::SCOPE_KIND_TOPIC ? access::Topic(scope.name())
                                              : access::Cluster();
}

std::string WithoutHiddenTopics(const image::ClusterImage& image,
                                const access::Identity& who,
                                std::string_view text) {
  if (access::MaySee(image.rules(), who, access::Cluster()))
    return std::string(text);
  std::vector<std::string> words =
      absl::StrSplit(AsAbsl(text.substr(0, text.find(": "))), ' ');
  for (size_t i = 1; i < words.size(); ++i) {
    if (words[i - 1] == "topic" &&
        !access::MaySee(image.rules(), who, access::Topic(words[i])))
      words[i] = "(hidden)";
  }
  return absl::StrJoin(words, " ");
}

}  // namespace barnabas::view
