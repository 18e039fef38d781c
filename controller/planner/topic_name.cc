#include "controller/planner/topic_name.h"

#include <algorithm>

#include "metadata/image/topic_state.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"

namespace barnabas::planner {
namespace {

char Folded(char letter) { return letter == '.' ? '_' : letter; }

}  // namespace

absl::Status CheckTopicName(std::string_view name, bool kafka_rules) {
  RETURN_IF_ERROR(view::CheckTopicSyntax(name));
  if (kafka_rules ? !IsInternalTopic(name) : !name.starts_with("__")) {
    return absl::OkStatus();
  }
  return MakeError(ErrorCode::kInvalidTopicName,
                   kafka_rules
                       ? "the name is reserved for an internal topic"
                       : "names that begin with \"__\" belong to the system",
                   "choose another name: barnabas topic create NAME");
}

bool NamesCollide(std::string_view a, std::string_view b) {
  return a != b && std::equal(a.begin(), a.end(), b.begin(), b.end(),
                              [](char left, char right) {
                                return Folded(left) == Folded(right);
                              });
}

std::optional<std::string> FindCollision(const image::ClusterImage& image,
                                         std::string_view name) {
  // Names without these characters cannot collide.
  if (name.find_first_of("._") == std::string_view::npos) return std::nullopt;
  std::optional<std::string> found;
  image.ForEachTopic([&](const image::TopicState& topic) {
    if (!found.has_value() && NamesCollide(topic.name, name)) {
      found = topic.name;
    }
  });
  return found;
}

}  // namespace barnabas::planner
