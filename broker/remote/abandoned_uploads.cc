#include "broker/remote/abandoned_uploads.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr int kUndelayedAttempts = 2;
// A failed Put may take effect after the deletion, so the deletion is repeated
// after 10 s and after 100 s more.
constexpr int kDeletionRounds = 3;

}  // namespace

absl::Status CheckRemainingAttempts(int count, absl::Duration age,
                                    const absl::Status& cause) {
  if (count < kUndelayedAttempts) return absl::OkStatus();
  const absl::Duration delay = DoubledDelay(
      {absl::Seconds(5), absl::InfiniteDuration()}, count - kUndelayedAttempts);
  if (age >= delay) return absl::OkStatus();
  return MakeError(ErrorCode::kRemoteUnavailable,
                   absl::StrCat("the objects of ", count,
                                " failed attempts cannot be deleted yet, so "
                                "the next attempt waits for ",
                                absl::FormatDuration(delay),
                                cause.ok() ? "" : ": ", cause.message()),
                   "run barnabas remote check; after the repair, a restart of "
                   "this broker ends the wait");
}

void AbandonedUploads::Delete(std::vector<std::string> names) {
  abandoned_at_ = context_->Now();
  deletions_.push_back(std::make_shared<Deletion>(
      Deletion{std::move(names),
               WorkSchedule(context_->loop->clock(),
                            {absl::Milliseconds(200), absl::Seconds(10)})}));
  Tick();
}

void AbandonedUploads::Keep() {
  abandoned_at_ = context_->Now();
  ++kept_;
}

void AbandonedUploads::Tick() {
  std::erase_if(deletions_, [](const auto& each) {
    return each->successes == kDeletionRounds;
  });
  // After any commit, only a sweep decides which objects are needed.
  if (deletions_.empty() || !context_->MayWrite() ||
      context_->image().RemoteOf(key_).version() != predecessor_)
    return;
  for (const std::shared_ptr<Deletion>& each : deletions_) {
    if (!each->schedule.TryBegin()) continue;
    const auto remove = [context = context_, predecessor = predecessor_, each](
                            size_t i, const archive::Done& done) {
      CHECK(archive::StampOf(each->names[i]) >= predecessor)
          << "O5: the committed manifest cannot name " << each->names[i];
      context->archive().Delete(each->names[i], done);
    };
    env::RunSteps(each->names.size(), each->names.size(), remove,
                  [each](const absl::Status& status) {
                    if (!status.ok()) return each->schedule.End(status);
                    ++each->successes;
                    each->schedule.End(
                        status, absl::Seconds(each->successes == 1 ? 10 : 100));
                  });
  }
}

absl::Status AbandonedUploads::CheckMayWrite(const absl::Status& cause) const {
  int count = kept_;
  for (const auto& each : deletions_) count += each->successes == 0 ? 1 : 0;
  return CheckRemainingAttempts(count, context_->Now() - abandoned_at_, cause);
}

}  // namespace barnabas::broker
