#include "controller/service/health_inputs.h"

#include "absl/time/time.h"
#include "controller/quorum/quorum_members.h"

namespace barnabas::controller {

view::HealthInputs HealthInputsOf(const active::ActiveController& core,
                                  quorum::MetadataQuorum* quorum) {
  view::HealthInputs inputs = core.DescribeHealth();
  const LogIndex end = quorum->facts().log_end;
  for (const quorum::MemberFacts& member : quorum->members()->Describe()) {
    if (!member.votes || member.leads) continue;
    view::VoterHealth& voter = inputs.voters.emplace_back();
    voter.id = member.replica.key.id;
    if (member.silent.has_value()) {
      voter.silent_ms = absl::ToInt64Milliseconds(*member.silent);
    }
    if (member.log_end.has_value()) {
      voter.lag = end.value() - member.log_end->value();
    }
  }
  return inputs;
}

}  // namespace barnabas::controller
