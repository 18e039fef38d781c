#include "broker/service/member_rights.h"

#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/group_rights.h"
#include "metadata/view/topic_access.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {

absl::Status MemberRights::CheckMembership(
    const image::ClusterImage& image) const {
  if (!group_.has_value()) return absl::OkStatus();
  RETURN_IF_ERROR(
      Authorize(caller_, v1::OPERATION_READ, image, access::Group(*group_)));
  for (const std::string& topic : subscription_.topics())
    RETURN_IF_ERROR(
        Authorize(caller_, v1::OPERATION_READ, image, access::Topic(topic)));
  return absl::OkStatus();
}

absl::StatusOr<group::Frame> MemberRights::Admit(
    const image::ClusterImage& image, group::Frame frame) {
  const bool joins = frame->has_join() && !group_.has_value();
  if (joins) group_ = frame->join().group();
  if (joins || frame->has_subscribe()) {
    subscription_ = joins ? frame->join().subscription() : frame->subscribe();
    RETURN_IF_ERROR(CheckMembership(image));
  }
  std::set<std::string> forbidden;
  for (const v1::GroupOffset& offset : frame->commit().offsets()) {
    const absl::Status allowed = Authorize(caller_, v1::OPERATION_READ, image,
                                           access::Topic(offset.topic()));
    if (allowed.ok()) continue;
    v1::MemberCommitted& answer = refused_[frame->commit().number()];
    if (answer.refused_size() >= kPartitionsPerTopicMax) return allowed;
    v1::RefusedOffset* const refused = answer.add_refused();
    refused->set_topic(offset.topic());
    refused->set_partition(offset.partition());
    *refused->mutable_error() = ToProto(allowed);
    forbidden.insert(offset.topic());
  }
  if (forbidden.empty()) return frame;
  // The original stays, because the stream limits the frames that exist.
  const auto both =
      std::make_shared<std::pair<group::Frame, v1::JoinSessionRequest>>(frame,
                                                                        *frame);
  EraseEntries(
      both->second.mutable_commit()->mutable_offsets(),
      [&](const auto& offset) { return forbidden.contains(offset.topic()); });
  return group::Frame(both, &both->second);
}

v1::JoinSessionResponse MemberRights::Complete(const image::ClusterImage& image,
                                               v1::JoinSessionResponse reply) {
  if (reply.has_assignment()) {
    reply.mutable_assignment()->set_reason(
        view::WithoutHiddenTopics(image, caller_, reply.assignment().reason()));
  } else if (reply.has_committed()) {
    if (const auto own = refused_.extract(reply.committed().number()))
      reply.mutable_committed()->MergeFrom(own.mapped());
  }
  return reply;
}

}  // namespace barnabas::broker
