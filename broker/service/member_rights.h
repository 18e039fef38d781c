// MemberRights: checks the frames of one JoinSession stream.
//
// An offset of a forbidden topic is refused alone, because a member with a
// pattern still commits while it gives the topic up. It runs on the loop of the
// coordinator.
#ifndef BARNABAS_BROKER_SERVICE_MEMBER_RIGHTS_H_
#define BARNABAS_BROKER_SERVICE_MEMBER_RIGHTS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/groups.pb.h"
#include "broker/group/group_core.h"
#include "metadata/access/caller.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::broker {

class MemberRights {
 public:
  explicit MemberRights(const access::Caller* caller) : caller_(*caller) {}

  // Returns the frame for the coordinator, or the refusal that ends the stream.
  absl::StatusOr<group::Frame> Admit(const image::ClusterImage& image,
                                     group::Frame frame);
  // READ on the group and on the topics that the subscription names.
  absl::Status CheckMembership(const image::ClusterImage& image) const;
  // Adds the refused offsets to a commit's answer, and hides topics in a
  // reason.
  v1::JoinSessionResponse Complete(const image::ClusterImage& image,
                                   v1::JoinSessionResponse reply);

 private:
  const access::Caller& caller_;

  std::optional<std::string> group_;
  v1::Subscription subscription_;
  // For each unanswered commit number, the offsets that were left out.
  std::map<uint64_t, v1::MemberCommitted> refused_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_MEMBER_RIGHTS_H_
