#include "tools/cli/mirror/back_claim.h"

#include <set>
#include <string>
#include <utility>

#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/mirror/back_position.h"
#include "tools/cli/mirror/connection.h"

namespace barnabas::cli {

BackClaim::BackClaim(const mirror::Link& link, mirror::CopiedTopics topics)
    : link_(link),
      topics_(std::move(topics)),
      cause_("mirror back has not finished (process " + NewProcessId() + ")") {}

absl::Status BackClaim::Check() const {
  ASSIGN_OR_RETURN(const v1::DescribedMirror now, link_.target->Describe());
  std::set<std::string> held;
  for (const mirror::CopiedTopic& topic : now.topics())
    if (topic.copy().cause() == cause_) held.insert(topic.id());
  for (const mirror::CopiedTopic& topic : topics_) {
    if (!held.contains(topic.id()))
      return MakeError(
          ErrorCode::kWrongMirrorState,
          "another command has taken over or deleted topic " + topic.name(),
          "barnabas mirror describe " + now.mirror().name());
  }
  return absl::OkStatus();
}

absl::Status BackClaim::Store(const std::string& cause) const {
  auto changes = mirror::ChangesOf(topics_, v1::MIRROR_ACTION_RETURN);
  for (v1::MirrorTopicChange& change : changes) change.set_cause(cause);
  return RepeatBackStep(*link_.host, "changing the mirror", [&] {
    return mirror::ChangeAll(link_.target, changes);
  });
}

}  // namespace barnabas::cli
