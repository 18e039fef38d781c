#include "tools/cli/topic/restore_mirror.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/view/mirror_board.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "storage/record/crc32c.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kRestoreHeartbeat = absl::Seconds(2);

// The name of a mirror has at most 64 characters.
std::string RestoreMirrorName(const std::string& topic) {
  constexpr size_t kKeptBytes = 45;
  std::string name = view::kRestoreMirrorPrefix + topic.substr(0, kKeptBytes);
  if (topic.size() > kKeptBytes)
    absl::StrAppend(&name, ".", absl::Hex(record::Crc32c(topic)));
  return name;
}

}  // namespace

RestoreMirror::RestoreMirror(const Session* session,
                             const client::ClientOptions& options,
                             std::string topic)
    : session_(*session),
      topic_(std::move(topic)),
      name_(RestoreMirrorName(topic_)),
      admin_(options) {}

absl::Status RestoreMirror::Refresh() {
  v1::DescribeMirrorsRequest request;
  request.set_name(name_);
  const auto described = admin_.DescribeMirrors(request);
  copy_.reset();
  exists_ = described.ok();
  has_runner_ = false;
  if (CodeOf(described.status()) == ErrorCode::kUnknownMirror)
    return absl::OkStatus();
  RETURN_IF_ERROR(described.status());
  for (const v1::DescribedMirror& each : described->mirrors()) {
    const std::optional<int64_t> point = view::RestoredPointOf(each.mirror());
    if (!point.has_value() || each.topics_size() > 1 ||
        (!each.topics().empty() && each.topics(0).name() != topic_))
      return MakeError(ErrorCode::kMirrorAlreadyExists,
                       "the restore needs the name of mirror " + name_,
                       "restore the topic under another name with --as");
    point_ = *point;
    has_runner_ = !each.runners().empty();
    if (!each.topics().empty()) copy_ = each.topics(0);
  }
  return absl::OkStatus();
}

absl::Status RestoreMirror::AwaitOtherCommand() {
  // A command that was killed counts as running for a while.
  const absl::Duration until =
      session_.clock().Monotonic() + kRestoreHeartbeat +
      absl::Milliseconds(view::MirrorBoard::kSilenceMaxMs);
  while (true) {
    RETURN_IF_ERROR(Refresh());
    if (!has_runner_) return absl::OkStatus();
    if (session_.clock().Monotonic() > until)
      return MakeError(ErrorCode::kMirrorAlreadyExists,
                       "another command is restoring topic " + topic_,
                       "wait until it has ended");
    session_.WarnOnce("waiting for an earlier restore of this topic to end");
    client::NodeCaller::Pause(absl::Milliseconds(200));
  }
}

absl::Status RestoreMirror::Begin(int64_t point) {
  v1::AlterMirrorRequest request;
  request.set_name(name_);
  v1::Mirror& mirror =
      *(exists_ ? request.mutable_update() : request.mutable_create());
  mirror.set_source(absl::StrCat(view::kRestoreSourcePrefix, point));
  mirror.set_source_cluster_id(view::kRestoreSourcePrefix);
  if (!copy_.has_value()) RETURN_IF_ERROR(admin_.AlterMirror(request).status());
  heartbeats_ =
      std::async(std::launch::async, &RestoreMirror::SendHeartbeats, this);
  return absl::OkStatus();
}

absl::Status RestoreMirror::SendHeartbeats() {
  v1::MirrorHeartbeatRequest request;
  request.set_name(name_);
  request.mutable_runner()->set_id(absl::StrCat("restore-", env::RandomSeed()));
  for (absl::Status status;;) {
    status.Update(admin_.MirrorHeartbeat(request).status());
    if (request.leaving()) return status;
    request.set_leaving(
        ended_.WaitForNotificationWithTimeout(kRestoreHeartbeat));
  }
}

void RestoreMirror::EndHeartbeats() {
  if (!heartbeats_.valid()) return;
  ended_.Notify();
  if (const absl::Status sent = heartbeats_.get(); !sent.ok())
    session_.WarnOnce(absl::StrCat(
        "cluster health may have reported this restore as unfinished: ",
        sent.message()));
}

absl::Status RestoreMirror::Change(v1::MirrorAction action,
                                   v1::MirrorTopicChange change,
                                   bool validate_only) {
  change.set_action(action);
  if (change.topic().empty()) change.set_topic(topic_);
  if (copy_.has_value()) change.set_topic_id(copy_->id());
  v1::AlterMirrorRequest request;
  request.set_name(name_);
  request.set_validate_only(validate_only);
  *request.add_topics() = std::move(change);
  ASSIGN_OR_RETURN(const v1::AlterMirrorResponse response,
                   admin_.AlterMirror(request));
  for (const v1::MirrorTopicResult& each : response.results())
    RETURN_IF_ERROR(FromProto(each.error()));
  return absl::OkStatus();
}

absl::Status RestoreMirror::Remove() {
  EndHeartbeats();
  v1::AlterMirrorRequest request;
  request.set_name(name_);
  request.set_remove(true);
  RETURN_IF_ERROR(admin_.AlterMirror(request).status());
  exists_ = false;
  copy_.reset();
  return absl::OkStatus();
}

}  // namespace barnabas::cli
