#include "broker/replication/isr_reporter.h"

#include <glog/logging.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/partition/leader_role.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {

IsrReporter::IsrReporter(Options options, Deps deps)
    : options_(std::move(options)), deps_(std::move(deps)) {}

void IsrReporter::Propose(internal::v1::PartitionProposal proposal, Done done) {
  deps_.loop->PostAlways([self = lifetime_.Watch(), this,
                          proposal = std::move(proposal),
                          done = std::move(done),
                          now = deps_.loop->clock().Monotonic()]() mutable {
    if (!self.alive()) return;
    waiting_.push_back({std::move(proposal), std::move(done), now});
    if (sent_.empty()) SendNext();
  });
}

void IsrReporter::DropLateSuccessors() {
  const absl::Duration oldest =
      deps_.loop->clock().Monotonic() - LeaderRole::kYieldDecisionMax;
  for (Item& item : std::exchange(waiting_, {})) {
    if (!item.proposal.has_successor() || item.proposed_at > oldest) {
      waiting_.push_back(std::move(item));
      continue;
    }
    item.done(MakeError(ErrorCode::kRequestTimedOut,
                        "no controller has decided on the successor in time",
                        "barnabas cluster health"),
              item.in_doubt);
  }
}

void IsrReporter::SendNext() {
  DropLateSuccessors();
  const size_t count = std::min(waiting_.size(), kProposalsPerCall);
  if (count == 0) return;
  internal::v1::AlterPartitionsRequest request;
  for (size_t i = 0; i < count; ++i) {
    sent_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
    *request.add_proposals() = sent_.back().proposal;
  }
  request.set_broker_id(options_.broker.value());
  const std::optional<BrokerEpoch> epoch = options_.epoch();
  const std::string endpoint = deps_.controllers->Current();
  Answer answer = [self = lifetime_.Watch(), this, loop = deps_.loop,
                   endpoint](absl::StatusOr<Response> result) {
    loop->PostAlways([self, this, endpoint, result = std::move(result)] {
      if (self.alive()) OnAnswer(endpoint, result);
    });
  };
  if (!epoch.has_value()) {
    return answer(MakeError(ErrorCode::kBrokerNotRegistered,
                            "this broker is not registered yet"));
  }
  request.set_broker_epoch(epoch->value());
  deps_.call(endpoint, request, std::move(answer));
}

void IsrReporter::OnAnswer(const std::string& endpoint,
                           absl::StatusOr<Response> answer) {
  std::vector<Item> items = std::exchange(sent_, {});
  if (answer.ok() && answer->results_size() != static_cast<int>(items.size())) {
    answer = MakeError(ErrorCode::kInternal,
                       "the controller did not answer every proposal");
  }
  if (answer.ok()) {
    attempt_ = 0;
    for (size_t i = 0; i < items.size(); ++i) {
      const auto& result = answer->results(static_cast<int>(i));
      items[i].done(
          result.has_error() ? FromProto(result.error()) : absl::OkStatus(),
          items[i].in_doubt);
    }
    return SendNext();
  }
  const ErrorCode code = CodeOf(answer.status());
  VLOG(1) << "Proposals for " << items.size() << " partitions failed at "
          << endpoint << ": " << answer.status().message();
  // These controllers have certainly not accepted anything.
  const bool refused = code == ErrorCode::kNotController ||
                       code == ErrorCode::kBrokerNotRegistered ||
                       code == ErrorCode::kStaleBrokerEpoch;
  for (Item& item : items) item.in_doubt |= !refused;
  if (code != ErrorCode::kBrokerNotRegistered &&
      code != ErrorCode::kStaleBrokerEpoch) {
    deps_.controllers->Failed(endpoint, answer.status());
  }
  waiting_.insert(waiting_.begin(), std::make_move_iterator(items.begin()),
                  std::make_move_iterator(items.end()));
  const absl::Duration delay =
      BackoffDelay(BackoffRange(), attempt_++, options_.seed);
  deps_.loop->After(delay, [self = lifetime_.Watch(), this] {
    if (self.alive() && sent_.empty()) SendNext();
  });
}

}  // namespace barnabas::broker
