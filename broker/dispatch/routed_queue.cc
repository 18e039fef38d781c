#include "broker/dispatch/routed_queue.h"

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// A value is fetched again after the first time, and unusable after the second.
constexpr absl::Duration kValueRefresh = absl::Seconds(1);
constexpr absl::Duration kValueAgeMax = absl::Seconds(2);
constexpr absl::Duration kRoutedQueueIdle = absl::Seconds(10);
// A leader answers after this time even without records.
constexpr absl::Duration kReportTime = absl::Seconds(2);
// The pause of a line while a leader is missing or fails.
constexpr absl::Duration kLinePause = absl::Milliseconds(50);

}  // namespace

PartitionsByLeader LeadersOf(const image::ClusterImage& image,
                             const std::vector<std::string>& topics) {
  PartitionsByLeader leaders;
  for (const std::string& name : topics) {
    const image::TopicState* const topic = image.FindTopic(name);
    if (topic == nullptr) continue;
    for (int32_t i = 0; i < std::ssize(topic->partitions); ++i) {
      leaders[topic->partitions[i].leader].push_back(
          {topic->id, PartitionIndex(i)});
    }
  }
  return leaders;
}

RoutedQueue::RoutedQueue(QueueDispatcher* dispatcher, std::string name)
    : dispatcher_(dispatcher),
      name_(std::move(name)),
      loop_(context().LoopOf(name_)),
      used_at_(context().Monotonic()) {}

bool RoutedQueue::IsIdle() const {
  return lines_.empty() && context().Monotonic() - used_at_ >= kRoutedQueueIdle;
}

void RoutedQueue::WithValue(absl::Duration deadline, ValueDone done) {
  const absl::Duration now = used_at_ = context().Monotonic();
  if (value_ == nullptr || now - value_at_ > kValueAgeMax)
    return FetchValue(deadline, std::move(done));
  if (now - value_at_ > kValueRefresh && !std::exchange(refreshing_, true)) {
    // After an error the value grows old, and the next caller gets that error.
    FetchValue(now + kValueAgeMax,
               [this](const absl::StatusOr<Value>&) { refreshing_ = false; });
  }
  done(Value(value_));
}

void RoutedQueue::ForgetValue() {
  value_ = nullptr;
  value_at_ = context().Monotonic();
}

void RoutedQueue::FetchValue(absl::Duration deadline, ValueDone done) {
  CoordinatorCall call;
  call.set_find(false);
  CallCoordinator(
      std::move(call), deadline, [done = std::move(done)](const auto& answer) {
        if (!answer.ok()) return done(answer.status());
        done(std::make_shared<const internal::v1::QueueValue>(answer->value()));
      });
}

void RoutedQueue::CallCoordinator(CoordinatorCall call, absl::Duration deadline,
                                  CoordinatorDone done) {
  const absl::Duration asked_at = context().Monotonic();
  call.set_queue(name_);
  context().CallCoordinator(
      call, deadline - asked_at,
      [this, self = shared_from_this(), asked_at,
       done = std::move(done)](absl::StatusOr<CoordinatorAnswer> answer) {
        if (CodeOf(answer.status()) == ErrorCode::kUnknownQueue) ForgetValue();
        if (answer.ok() && answer->has_value() && asked_at >= value_at_) {
          value_ =
              std::make_shared<const internal::v1::QueueValue>(answer->value());
          value_at_ = asked_at;
        }
        done(std::move(answer));
      });
}

void RoutedQueue::CallLeader(QueueLeaderCall call, absl::Duration deadline,
                             bool once, LeaderDone done) {
  call.set_queue(name_);
  const TopicPartition target = PartitionOf(call.places(0));
  const auto shared = std::make_shared<const QueueLeaderCall>(std::move(call));
  const auto send = [context = &context(), loop = loop_, shared, target,
                     deadline, once](LeaderDone answered) {
    SubjectCall envelope =
        CallTo(SubjectCall::SUBJECT_QUEUE_LEADER, target, *shared);
    envelope.set_once(once);
    context->Call(std::move(envelope), deadline - context->Monotonic(), loop,
                  std::move(answered));
  };
  const image::ClusterImage image = context().broker().table->image();
  const image::PartitionState* const state = image.FindPartition(target);
  if (state == nullptr || state->leader != context().broker().self)
    return send(std::move(done));
  // The first attempt on this broker needs neither encoding nor another loop.
  dispatcher_->Serve(
      *shared, [loop = loop_, send, once, deadline,
                done = std::move(done)](absl::StatusOr<LeaderAnswer> answer) {
        if (!once && absl::IsUnavailable(answer.status()) &&
            loop->clock().Monotonic() < deadline)
          return send(done);
        loop->PostAlways([done, answer = std::move(answer)]() mutable {
          done(std::move(answer));
        });
      });
}

void RoutedQueue::Wait(const Topics& topics, uint64_t ticket, WakeCall wake) {
  Line& line = lines_[topics];
  line.callers.emplace(ticket, std::move(wake));
  if (line.callers.size() == 1) Watch(topics);
}

void RoutedQueue::CancelWait(const Topics& topics, uint64_t ticket) {
  const auto line = lines_.find(topics);
  if (line != lines_.end()) line->second.callers.erase(ticket);
}

void RoutedQueue::Watch(const Topics& topics) {
  Line& line = lines_[topics];
  if (line.callers.empty()) {
    if (line.asked.empty()) lines_.erase(topics);
    return;
  }
  PartitionsByLeader leaders =
      LeadersOf(context().broker().table->image(), topics);
  // Without partitions, the callers look for new ones from time to time.
  if (leaders.empty()) leaders[kNoBroker] = {};
  for (const PartitionsByLeader::value_type& each : leaders) {
    if (!line.asked.insert(each).second) continue;
    const auto report = [self = shared_from_this(), topics, each](bool ready) {
      self->OnReport(topics, each, ready);
    };
    if (each.first == kNoBroker) {
      loop_->After(each.second.empty() ? kValueRefresh : kLinePause,
                   [report] { report(false); });
      continue;
    }
    QueueLeaderCall call;
    if (value_ != nullptr) call.set_queue_id(value_->id());
    for (const TopicPartition& partition : each.second)
      *call.add_places() = PlaceOf(partition);
    call.set_await_ms(
        static_cast<int32_t>(absl::ToInt64Milliseconds(kReportTime)));
    CallLeader(std::move(call), context().Monotonic() + 2 * kReportTime,
               /*once=*/true, [loop = loop_, report](const auto& answer) {
                 if (answer.ok()) return report(answer->ready());
                 loop->After(kLinePause, [report] { report(false); });
               });
  }
}

void RoutedQueue::OnReport(const Topics& topics,
                           const PartitionsByLeader::value_type& asked,
                           bool ready) {
  Line& line = lines_[topics];
  line.asked.erase(asked);
  // Also without records, so that the caller sees new topics and errors.
  if (!line.callers.empty()) {
    const auto first = line.callers.extract(line.callers.begin());
    first.mapped()(ready ? asked.first : kNoBroker);
  }
  Watch(topics);
}

}  // namespace barnabas::broker
