#include "broker/broker_threads.h"

#include <algorithm>
#include <utility>

#include "absl/synchronization/notification.h"
#include "storage/env/control_groups.h"

namespace barnabas::broker {
namespace {

// With more loops, the throughput stays the same and the number of wake-ups
// increases.
constexpr size_t kLoopsMax = 8;
// Several logs can be synced concurrently.
constexpr int kWorkersMin = 4;
constexpr size_t kChecksWaitingMax = 64;
// Each may need the memory of a codec and of a decompressed batch.
constexpr size_t kValidatorsMax = 4;

void RunAndWait(env::EventLoop& loop, const std::function<void()>& work) {
  absl::Notification done;
  loop.PostAlways([&done, &work] {
    work();
    done.Notify();
  });
  done.WaitForNotification();
}

}  // namespace

size_t BrokerThreads::DefaultLoopCount() {
  return std::min<size_t>(env::ProcessorLimit(), kLoopsMax);
}

BrokerThreads::BrokerThreads(const env::Clock* clock, size_t loops,
                             env::Histogram* lag)
    : control_({.clock = clock, .name = "control", .lag = lag}),
      membership_(
          std::make_shared<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
              .clock = clock, .name = "membership", .lag = lag})),
      following_(
          std::make_shared<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
              .clock = clock, .name = "following", .lag = lag})),
      groups_(std::make_shared<env::ThreadEventLoop>(
          env::ThreadEventLoop::Options{.clock = clock, .name = "groups"})),
      saving_({.clock = clock, .name = "saved metadata"}),
      partitions_(clock, "partition", loops, lag),
      reading_(clock, "reader", loops, lag),
      workers_({.name = "worker",
                .threads = std::max(kWorkersMin, static_cast<int>(loops))}),
      journal_({.name = "journal"}),
      cleaner_({.name = "cleaner"}),
      checker_({.name = "checker", .tasks_max = kChecksWaitingMax}),
      validators_(
          {.name = "validator",
           .threads = static_cast<int>(std::min(loops, kValidatorsMax))}) {}

BrokerCore::Threads BrokerThreads::ForCore() {
  return {.control = &control_,
          .membership = membership_,
          .following = following_,
          .groups = groups_.get(),
          .saving = &saving_,
          .partitions = &partitions_,
          .reading = &reading_,
          .workers = &workers_,
          .journal = &journal_,
          .cleaner = &cleaner_,
          .checker = &checker_,
          .validators = &validators_,
          .offsets = &offsets_};
}

void BrokerThreads::RunOnMembership(std::function<void()> work) {
  RunAndWait(*membership_, work);
}

void BrokerThreads::RunOnFollowing(std::function<void()> work) {
  RunAndWait(*following_, work);
}

void BrokerThreads::AddLoopsTo(env::LoopWatch* watch) {
  watch->Add("control", &control_);
  watch->Add("membership", membership_.get());
  watch->Add("following", following_.get());
  watch->Add("groups", groups_.get());
  for (size_t i = 0; i < partitions_.size(); ++i)
    watch->Add("partition", partitions_.At(i));
  for (size_t i = 0; i < reading_.size(); ++i)
    watch->Add("reader", reading_.At(i));
}

void BrokerThreads::StopGroups() {
  groups_->Stop();
  offsets_.Stop();
}

void BrokerThreads::Stop() {
  StopGroups();
  validators_.Stop();
  membership_->Stop();
  following_->Stop();
  control_.Stop();
  reading_.Stop();
  partitions_.Stop();
  checker_.Stop();
  cleaner_.Stop();
  journal_.Stop();
  workers_.Stop();
  saving_.Stop();
}

}  // namespace barnabas::broker
