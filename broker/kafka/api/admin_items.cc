#include "broker/kafka/api/admin_items.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/common.pb.h"
#include "broker/access/topic_lookup.h"
#include "metadata/view/topic_ref.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

absl::Duration AdminTimeoutOf(int32_t timeout_ms) {
  if (timeout_ms <= 0) return absl::Seconds(25);
  // The broker continues to work for a client that has disconnected.
  return std::min(absl::Milliseconds(timeout_ms), absl::Minutes(2));
}

absl::Status CheckTopicMayExist(const std::string& name) {
  const absl::Status syntax = view::CheckTopicSyntax(name);
  if (syntax.ok()) return syntax;
  return MakeError(ErrorCode::kUnknownTopic,
                   absl::StrCat("no such topic exists: ", syntax.message()),
                   "barnabas topic list");
}

absl::StatusOr<const image::TopicState*> FindAdminTopic(
    const KafkaCall& call, const image::ClusterImage& image,
    const std::string& name) {
  RETURN_IF_ERROR(CheckTopicMayExist(name));
  v1::TopicRef reference;
  reference.set_name(name);
  return FindTopic(call.caller(), image, reference);
}

absl::Status RepeatedItemError() {
  return MakeError(ErrorCode::kInvalidRequest,
                   "the request names it more than once", "name it once");
}

}  // namespace barnabas::broker
