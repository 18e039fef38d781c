#include "client/group/group_consumer.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/groups.grpc.pb.h"
#include "client/channels.h"
#include "client/first_contact_waiter.h"
#include "client/group/group_reader.h"
#include "client/rpc/unary_call.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::client {
namespace {

// How long the destructor waits for the coordinator.
constexpr absl::Duration kLeavePatience = absl::Seconds(2);
// After this time, Committed asks another broker.
constexpr absl::Duration kGroupAttemptTimeout = absl::Seconds(5);
constexpr char kClosedReason[] = "the consumer was closed";

absl::Status GroupConsumerClosed() {
  return MakeError(ErrorCode::kInvalidRequest, "the consumer is closed",
                   "make another one");
}

absl::Status CalledByCallback() {
  return MakeError(ErrorCode::kInvalidRequest,
                   "a callback must not call Poll or Close",
                   "call Wakeup, and continue after Poll has returned");
}

class BlockingGroupConsumer final : public GroupConsumer {
 public:
  BlockingGroupConsumer(const GroupConsumerOptions& options,
                        std::shared_ptr<rpc::ChannelPool> channels);
  ~BlockingGroupConsumer() override;

  absl::Status WaitForContact() {
    return contact_.Wait(options_.consumer.client.request_timeout, clock_);
  }

  absl::Status Subscribe(const std::vector<std::string>& topics,
                         const std::string& pattern) override;
  absl::StatusOr<PollOutcome> Poll(absl::Duration timeout,
                                   int64_t records_max) override;
  void Wakeup() override {
    woken_ = true;
    Notify();
  }

  absl::Status Commit() override {
    return IsClosed() ? GroupConsumerClosed() : Commit(reader_->Uncommitted());
  }
  absl::Status Commit(std::vector<CommitOffset> offsets) override;
  absl::Status CommitAsync(CommitCallback done) override {
    if (IsClosed()) return GroupConsumerClosed();
    return CommitAsync(reader_->Uncommitted(), std::move(done));
  }
  absl::Status CommitAsync(std::vector<CommitOffset> offsets,
                           CommitCallback done) override;
  absl::StatusOr<std::optional<CommitOffset>> Committed(
      const ConsumerPartition& partition) override;

  absl::StatusOr<v1::AddOffsetsRequest> Offsets() override;
  absl::Status Seek(const ConsumerPartition& partition, StartAt to) override {
    return IsClosed() ? GroupConsumerClosed()
                      : reader_->consumer().Seek(partition, to);
  }
  absl::Status Pause(const ConsumerPartition& partition) override {
    return IsClosed() ? GroupConsumerClosed()
                      : reader_->consumer().Pause(partition);
  }
  absl::Status Resume(const ConsumerPartition& partition) override {
    return IsClosed() ? GroupConsumerClosed()
                      : reader_->consumer().Resume(partition);
  }
  absl::StatusOr<int64_t> Position(
      const ConsumerPartition& partition) override {
    return IsClosed() ? GroupConsumerClosed()
                      : reader_->consumer().Position(partition);
  }
  absl::Status SkipCorrupt(const ConsumerPartition& partition) override {
    return IsClosed() ? GroupConsumerClosed()
                      : reader_->consumer().SkipCorrupt(partition);
  }
  std::vector<ConsumerPartition> Assignment() const override {
    if (IsClosed()) return {};
    return reader_->Assignment();
  }
  Facts facts() const override;
  absl::Status Close(absl::Duration timeout, bool permanent) override;

 private:
  bool IsClosed() const { return reader_ == nullptr; }
  void Notify();
  // Waits for news. Returns false if `until` had passed before.
  bool WaitUntil(absl::Duration until);
  template <typename Callback, typename... Arguments>
  void Call(const Callback& callback, const Arguments&... arguments) {
    if (callback == nullptr) return;
    ++callbacks_running_;
    callback(arguments...);
    --callbacks_running_;
  }
  void ReportCommits();
  // Returns whether the assignment has changed.
  bool ReportChanges();
  // Commits the positions if automatic commits are enabled.
  void AutoCommit();
  absl::Status Unanswered(absl::Duration timeout) const;
  void Leave(absl::Duration timeout, bool permanent);
  void Stop();

  const GroupConsumerOptions options_;
  const env::SystemClock clock_;
  const std::shared_ptr<rpc::ChannelPool> channels_;
  const std::shared_ptr<env::ThreadEventLoop> loop_;

  // Shared with other threads.
  FirstContactWaiter contact_;
  std::atomic<bool> woken_ = false;
  absl::Mutex mutex_;
  bool has_news_ ABSL_GUARDED_BY(mutex_) = false;

  // Accessed by the application's thread only. The reader is null after Close.
  std::unique_ptr<GroupReader> reader_;
  bool subscribed_ = false;
  std::map<uint64_t, CommitCallback> commit_callbacks_;
  // A member, so that the order holds when a callback calls Commit.
  std::deque<CommitOutcome> outcomes_;
  // The first error of a commit. Close resets and returns it.
  absl::Status commit_error_;
  absl::Duration auto_commit_at_;
  int auto_commits_pending_ = 0;
  int callbacks_running_ = 0;
};

BlockingGroupConsumer::BlockingGroupConsumer(
    const GroupConsumerOptions& options,
    std::shared_ptr<rpc::ChannelPool> channels)
    : options_(options),
      channels_(std::move(channels)),
      loop_(std::make_shared<env::ThreadEventLoop>(
          env::ThreadEventLoop::Options{&clock_, "consumer"})),
      auto_commit_at_(clock_.Monotonic() + options.auto_commit_interval) {
  RunOnLoop(loop_.get(), [this] {
    reader_ = std::make_unique<GroupReader>(
        options_, AssignedConsumer::Deps{channels_, loop_,
                                         [this](const absl::Status& status) {
                                           contact_.Notify(status);
                                         },
                                         [this] { Notify(); }});
  });
}

BlockingGroupConsumer::~BlockingGroupConsumer() {
  if (IsClosed()) return;
  Leave(kLeavePatience, /*permanent=*/false);
  Stop();
}

void BlockingGroupConsumer::Notify() {
  absl::MutexLock lock(&mutex_);
  has_news_ = true;
}

bool BlockingGroupConsumer::WaitUntil(absl::Duration until) {
  const absl::Duration left = until - clock_.Monotonic();
  if (left <= absl::ZeroDuration()) return false;
  absl::MutexLock lock(&mutex_);
  mutex_.AwaitWithTimeout(absl::Condition(&has_news_), left);
  has_news_ = false;
  return true;
}

absl::Status BlockingGroupConsumer::Subscribe(
    const std::vector<std::string>& topics, const std::string& pattern) {
  if (IsClosed()) return GroupConsumerClosed();
  RETURN_IF_ERROR(reader_->Subscribe(topics, pattern));
  subscribed_ = true;
  return absl::OkStatus();
}

absl::StatusOr<PollOutcome> BlockingGroupConsumer::Poll(absl::Duration timeout,
                                                        int64_t records_max) {
  if (IsClosed()) return GroupConsumerClosed();
  if (callbacks_running_ > 0) return CalledByCallback();
  if (!subscribed_) return reader_->membership()->status();
  const absl::Duration until = clock_.Monotonic() + timeout;
  std::map<ConsumerPartition, PartitionDelay> delays;
  while (true) {
    // Callbacks and automatic commits come before Read, so that the positions
    // cover only the records of earlier calls.
    reader_->BeginPoll();
    ReportCommits();
    for (const PositionReset& reset : reader_->TakeResets()) {
      Call(options_.listener.on_reset, reset);
    }
    const bool changed = ReportChanges();
    const absl::Duration now = clock_.Monotonic();
    if (now >= auto_commit_at_ && auto_commits_pending_ == 0) AutoCommit();
    ASSIGN_OR_RETURN(PollOutcome outcome, reader_->Read(records_max));
    for (const PartitionDelay& delay : std::exchange(outcome.delays, {})) {
      delays[delay.partition] = delay;
    }
    if (woken_.exchange(false) || changed || !outcome.Empty() ||
        !outcome.at_end.empty() || now >= until) {
      for (const auto& entry : delays) outcome.delays.push_back(entry.second);
      Intercept(options_.consumer, &outcome);
      return outcome;
    }
    absl::Duration wake_at =
        std::min(until, now + options_.poll_interval_max / 4);
    // With an interval of zero, the positions were committed just now.
    if (auto_commit_at_ > clock_.Monotonic()) {
      wake_at = std::min(wake_at, auto_commit_at_);
    }
    WaitUntil(wake_at);
  }
}

bool BlockingGroupConsumer::ReportChanges() {
  const GroupListener& listener = options_.listener;
  bool changed = false;
  while (const auto change = reader_->NextChange()) {
    changed = true;
    switch (change->kind) {
      case AssignmentChange::Kind::kAssigned:
        Call(listener.on_assigned, change->partitions, change->reason);
        break;
      case AssignmentChange::Kind::kRevoked:
        Call(listener.on_revoked, change->partitions, change->reason);
        AutoCommit();
        reader_->Release();
        break;
      case AssignmentChange::Kind::kLost:
        Call(listener.on_lost, change->partitions, change->reason);
        break;
    }
  }
  return changed;
}

void BlockingGroupConsumer::ReportCommits() {
  for (CommitOutcome& outcome : reader_->TakeCommitOutcomes()) {
    outcomes_.push_back(std::move(outcome));
  }
  while (!outcomes_.empty()) {
    const CommitOutcome outcome = std::move(outcomes_.front());
    outcomes_.pop_front();
    commit_error_.Update(outcome.status);
    Call(options_.listener.on_commit, outcome);
    const auto done = commit_callbacks_.extract(outcome.number);
    if (!done.empty()) Call(done.mapped(), outcome);
  }
}

void BlockingGroupConsumer::AutoCommit() {
  auto_commit_at_ = clock_.Monotonic() + options_.auto_commit_interval;
  if (!options_.auto_commit) return;
  std::vector<CommitOffset> offsets = reader_->Uncommitted();
  if (offsets.empty()) return;
  const auto done = [this](const CommitOutcome& outcome) {
    --auto_commits_pending_;
    commit_error_.Update(outcome.status);
    LOG_IF(WARNING, !outcome.status.ok())
        << "An automatic commit of group " << options_.group
        << " failed: " << outcome.status.message();
  };
  ++auto_commits_pending_;
  const absl::Status accepted = CommitAsync(std::move(offsets), done);
  if (!accepted.ok()) done({.status = accepted});
}

absl::Status BlockingGroupConsumer::CommitAsync(
    std::vector<CommitOffset> offsets, CommitCallback done) {
  if (IsClosed()) return GroupConsumerClosed();
  ASSIGN_OR_RETURN(const uint64_t number, reader_->Commit(std::move(offsets)));
  if (done != nullptr) commit_callbacks_[number] = std::move(done);
  return absl::OkStatus();
}

absl::Status BlockingGroupConsumer::Commit(std::vector<CommitOffset> offsets) {
  if (IsClosed()) return GroupConsumerClosed();
  ReportCommits();
  // The callback outlives this call after a timeout.
  const auto result = std::make_shared<std::optional<absl::Status>>();
  RETURN_IF_ERROR(CommitAsync(
      std::move(offsets),
      [result](const CommitOutcome& outcome) { *result = outcome.status; }));
  const absl::Duration timeout = options_.consumer.client.request_timeout;
  const absl::Duration until = clock_.Monotonic() + timeout;
  do {
    ReportCommits();
  } while (!result->has_value() && WaitUntil(until));
  // A Poll that runs this call in a callback has not seen the news.
  Notify();
  return result->has_value() ? **result : Unanswered(timeout);
}

absl::Status BlockingGroupConsumer::Unanswered(absl::Duration timeout) const {
  const absl::Status joined = reader_->membership()->status();
  return MakeError(
      ErrorCode::kRequestTimedOut,
      absl::StrCat("a commit of group ", options_.group,
                   " got no answer within ", absl::FormatDuration(timeout),
                   " and may have been stored", joined.ok() ? "" : ": ",
                   joined.message()),
      absl::StrCat("barnabas group describe ", options_.group));
}

absl::StatusOr<v1::AddOffsetsRequest> BlockingGroupConsumer::Offsets() {
  if (IsClosed()) return GroupConsumerClosed();
  if (options_.auto_commit) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "the consumer commits its offsets by itself, outside of transactions",
        "set auto_commit to false");
  }
  v1::AddOffsetsRequest request;
  request.set_group(options_.group);
  request.set_member_id(reader_->membership()->member_id());
  request.set_member_epoch(reader_->membership()->member_epoch());
  for (const CommitOffset& position : reader_->Uncommitted()) {
    v1::GroupOffset* const offset = request.add_offsets();
    offset->set_topic(position.partition.topic);
    offset->set_partition(position.partition.partition);
    offset->set_offset(position.offset);
    if (position.leader_epoch >= 0)
      offset->set_leader_epoch(position.leader_epoch);
  }
  return request;
}

absl::StatusOr<std::optional<CommitOffset>> BlockingGroupConsumer::Committed(
    const ConsumerPartition& partition) {
  if (IsClosed()) return GroupConsumerClosed();
  v1::GetOffsetsRequest request;
  request.set_group(options_.group);
  request.set_require_stable(true);
  v1::PartitionList* wanted = request.add_topics();
  wanted->set_topic(ToUtf8(partition.topic));
  wanted->add_partitions(partition.partition);
  const ClientOptions& client = options_.consumer.client;
  const absl::Duration until = clock_.Monotonic() + client.request_timeout;
  for (int attempt = 0;; ++attempt) {
    std::string endpoint;
    RunOnLoop(loop_.get(), [&] {
      endpoint = reader_->consumer().view()->AnyEndpoint(attempt);
    });
    v1::Groups::Stub stub(channels_->Get(endpoint));
    const auto response = rpc::CallAndWait<v1::GetOffsetsResponse>(
        {.timeout = std::min(kGroupAttemptTimeout, until - clock_.Monotonic()),
         .header = channels_->HeaderFor(endpoint)},
        request,
        [&stub](auto&&... arguments) { return stub.GetOffsets(arguments...); });
    if (response.ok()) {
      if (response->offsets().empty()) return std::nullopt;
      const v1::GroupOffset& found = response->offsets(0);
      return CommitOffset{partition, found.offset(),
                          found.has_leader_epoch() ? found.leader_epoch() : -1,
                          found.metadata()};
    }
    const absl::Duration retry_at =
        clock_.Monotonic() +
        BackoffDelay({client.backoff_first, client.backoff_max}, attempt,
                     env::RandomSeed());
    if (!IsRetriable(CodeOf(response.status())) || retry_at >= until) {
      return response.status();
    }
    while (WaitUntil(retry_at)) {
    }
    Notify();
  }
}

GroupConsumer::Facts BlockingGroupConsumer::facts() const {
  if (IsClosed()) return {.joined = GroupConsumerClosed()};
  const GroupLink::Locked member = reader_->membership();
  return {member->status(), member->member_id(), member->member_epoch(),
          member->coordinator_id()};
}

absl::Status BlockingGroupConsumer::Close(absl::Duration timeout,
                                          bool permanent) {
  if (IsClosed()) return absl::OkStatus();
  if (callbacks_running_ > 0) return CalledByCallback();
  commit_error_ = absl::OkStatus();
  ReportCommits();
  const std::vector<ConsumerPartition> partitions = Assignment();
  const bool lost = reader_->membership()->HasLost();
  if (!lost && !partitions.empty()) {
    Call(options_.listener.on_revoked, partitions, kClosedReason);
  }
  // Fails if records of lost partitions are not committed.
  AutoCommit();
  Leave(timeout, permanent);
  ReportChanges();
  ReportCommits();
  Stop();
  return commit_error_;
}

void BlockingGroupConsumer::Leave(absl::Duration timeout, bool permanent) {
  const absl::Duration until = clock_.Monotonic() + timeout;
  reader_->Leave(permanent, kClosedReason);
  while (!reader_->HasLeft()) {
    if (WaitUntil(until)) continue;
    const absl::Status why = Unanswered(timeout);
    reader_->membership()->Abort(why);
  }
}

void BlockingGroupConsumer::Stop() {
  RunOnLoop(loop_.get(), [this] { reader_.reset(); });
  loop_->Stop();
}

}  // namespace

absl::StatusOr<std::unique_ptr<GroupConsumer>> GroupConsumer::Create(
    const GroupConsumerOptions& options) {
  RETURN_IF_ERROR(CheckOptions(options));
  ASSIGN_OR_RETURN(auto channels, OpenChannels(options.consumer.client));
  auto consumer =
      std::make_unique<BlockingGroupConsumer>(options, std::move(channels));
  RETURN_IF_ERROR(consumer->WaitForContact());
  return consumer;
}

absl::StatusOr<v1::AddOffsetsRequest> GroupConsumer::Offsets() {
  return MakeError(ErrorCode::kUnsupportedFeature,
                   "this implementation of GroupConsumer has no transactions",
                   "use GroupConsumer::Create");
}

absl::Status GroupConsumer::Rewind() {
  for (const ConsumerPartition& partition : Assignment()) {
    ASSIGN_OR_RETURN(const std::optional<CommitOffset> committed,
                     Committed(partition));
    // Without one, the partition has returned no record yet.
    if (committed.has_value())
      RETURN_IF_ERROR(Seek(partition, StartAt::Offset(committed->offset)));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::client
