#include "metadata/view/topic_ref.h"

#include <algorithm>
#include <optional>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/uuid.h"

namespace barnabas::view {
namespace {

constexpr std::string_view kHint = "barnabas topic list";

absl::StatusOr<const image::TopicState*> ResolveId(
    const image::ClusterImage& image, const v1::TopicRef& reference) {
  const std::optional<TopicId> id = TopicId::Parse(reference.id());
  if (!id.has_value()) {
    return MakeError(ErrorCode::kInvalidRequest,
                     absl::StrCat("\"", reference.id(),
                                  "\" is not a topic id of 22 characters"),
                     kHint);
  }
  const image::TopicState* topic = image.FindTopic(*id);
  if (topic == nullptr) {
    return MakeError(ErrorCode::kUnknownTopic,
                     absl::StrCat("no topic has the id ", reference.id()),
                     kHint);
  }
  return topic;
}

constexpr std::string_view kNameHint =
    "1 to 249 of letters, digits, '.', '_', '-': barnabas topic create NAME";

absl::Status RefuseName(std::string_view what) {
  return MakeError(ErrorCode::kInvalidTopicName, what, kNameHint);
}

bool IsAllowed(unsigned char letter) {
  return absl::ascii_isalnum(letter) || letter == '.' || letter == '_' ||
         letter == '-';
}

}  // namespace

absl::StatusOr<const image::TopicState*> ResolveTopic(
    const image::ClusterImage& image, const v1::TopicRef& reference) {
  if (reference.name().empty()) {
    if (!reference.id().empty()) return ResolveId(image, reference);
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the request contains neither the name nor the id of the topic", kHint);
  }
  const image::TopicState* topic =
      image.FindTopic(std::string_view(reference.name()));
  if (topic == nullptr) {
    return MakeError(
        ErrorCode::kUnknownTopic,
        absl::StrCat("no topic has the name \"", reference.name(), "\""),
        kHint);
  }
  if (!reference.id().empty() && topic->id.ToString() != reference.id()) {
    return MakeError(
        ErrorCode::kInconsistentTopicId,
        absl::StrCat("topic \"", reference.name(), "\" has the id ",
                     topic->id.ToString(), ", not ", reference.id()),
        kHint);
  }
  return topic;
}

std::string TextOf(const v1::TopicRef& reference) {
  return reference.name().empty() ? reference.id() : reference.name();
}

absl::Status CheckTopicSyntax(std::string_view name) {
  if (name.empty()) return RefuseName("the name is empty");
  if (name.size() > static_cast<size_t>(kTopicNameLengthMax)) {
    return RefuseName(absl::StrCat("the name has ", name.size(),
                                   " characters, at most ",
                                   kTopicNameLengthMax));
  }
  if (name == "." || name == "..") {
    return RefuseName("the name is that of a folder");
  }
  const auto bad = std::find_if_not(name.begin(), name.end(), IsAllowed);
  if (bad != name.end()) {
    return RefuseName(absl::StrCat(
        "the name has '", absl::CHexEscape(absl::string_view(&*bad, 1)),
        "' at position ", bad - name.begin() + 1));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::view
