#include "broker/remote/cut_collector.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>

#include "proto/types/internal_topics.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {

using internal::v1::CutCall;

void CutCollector::Collect(uint64_t attempt, const image::ClusterImage& image,
                           std::vector<BrokerId> brokers,
                           archive::Result<Collected> done) {
  CHECK(!run_.has_value()) << "one cut is collected at a time";
  run_ =
      Run{attempt, image, std::move(brokers), std::move(done), context_->Now()};
  Ask(CutCall::STEP_PAUSE);
}

void CutCollector::Ask(Step step) {
  RemoteCall call;
  call.mutable_cut()->set_step(step);
  call.mutable_cut()->set_attempt(run_->attempt);
  call.mutable_cut()->set_pause_ms(absl::ToInt64Milliseconds(pause_));
  const auto ask = [=, this](size_t i, const archive::Done& done) {
    context_->CallWithin(run_->brokers[i], call,
                         RemoteContext::kCallTimeout + pause_ / 2,
                         [=, this](const absl::StatusOr<RemoteAnswer>& answer) {
                           if (answer.ok()) OnAnswer(step, *answer);
                           done(absl::OkStatus());
                         });
  };
  env::RunSteps(
      run_->brokers.size(), run_->brokers.size(), ask,
      [=, this](const absl::Status&) {
        step == CutCall::STEP_RESUME ? End() : Ask(static_cast<Step>(step + 1));
      });
}

void CutCollector::OnAnswer(Step step, const RemoteAnswer& answer) {
  Cuts& found = step == CutCall::STEP_RESUME ? run_->resumed : run_->cuts;
  for (const archive::Cut& cut : answer.partitions()) {
    const auto* const state = run_->image.FindPartition(archive::KeyOf(cut));
    if (state != nullptr && state->leader_epoch.value() == cut.leader_epoch())
      found[archive::KeyOf(cut)] = cut;
  }
}

void CutCollector::End() {
  Run run = *std::exchange(run_, std::nullopt);
  const image::TopicState* const topic =
      run.image.FindTopic(kTransactionsTopic);
  bool expired = false;
  std::erase_if(run.cuts, [&](const auto& each) {
    if (topic == nullptr || each.first.topic != topic->id) return false;
    const auto again = run.resumed.find(each.first);
    if (again == run.resumed.end()) return true;
    const bool changed = again->second.end() != each.second.end();
    expired |= changed;
    return changed;
  });
  const absl::Duration took = context_->Now() - run.began;
  if (topic != nullptr)
    ready_at_ = context_->Now() + 4 * std::min(took, pause_);
  if (!expired) {
    if (took < pause_ / 4) pause_ = std::max(pause_ / 2, CutServer::kPauseMin);
    return run.done(Collected{std::move(run.cuts), absl::OkStatus()});
  }
  const absl::Status slow =
      NotYet("the brokers did not answer while the transactions paused for " +
             absl::FormatDuration(pause_));
  if (pause_ == CutServer::kPauseMax)
    return run.done(Collected{std::move(run.cuts), slow});
  pause_ = std::min(2 * pause_, CutServer::kPauseMax);
  run.done(slow);
}

}  // namespace barnabas::broker
