#include "broker/partition/pending_download.h"

#include <glog/logging.h>

#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

// The timer owns the wait, so a download that hangs keeps no request alive.
struct DownloadWait {
  ~DownloadWait() { download->Unsubscribe(subscription); }
  void Finish() {
    if (then != nullptr) std::exchange(then, nullptr)();
  }

  SharedDownload download;
  uint64_t subscription = 0;
  env::Task then;
};

}  // namespace

absl::Status Downloading() {
  constexpr int64_t kRetryAfterMs = 10;
  return WithRetryAfter(
      MakeError(ErrorCode::kRemoteUnavailable,
                "the records are being downloaded from the object store",
                "try again; if this lasts, run barnabas remote check"),
      kRetryAfterMs);
}

void PendingDownload::End() {
  CHECK(!ended_.exchange(true)) << "a download ends only once";
  WakeAll();
}

void PendingDownload::WakeAll() {
  absl::ReleasableMutexLock lock(&mutex_);
  std::map<uint64_t, env::Task> woken = std::exchange(waiters_, {});
  lock.Release();
  for (auto& [id, wake] : woken) wake();
}

uint64_t PendingDownload::Subscribe(env::Task wake) {
  {
    const absl::MutexLock lock(&mutex_);
    if (!ended_) {
      waiters_.emplace(++last_id_, std::move(wake));
      return last_id_;
    }
  }
  wake();
  return 0;
}

void PendingDownload::Unsubscribe(uint64_t id) {
  const absl::MutexLock lock(&mutex_);
  waiters_.erase(id);
}

void AwaitDownload(env::EventLoop* loop, const SharedDownload& download,
                   absl::Duration timeout, env::Task then) {
  const auto wait = std::make_shared<DownloadWait>();
  wait->download = download;
  wait->then = std::move(then);
  const env::TimerId timer = loop->After(timeout, [wait] { wait->Finish(); });
  wait->subscription =
      download->Subscribe([loop, timer, weak = std::weak_ptr(wait)] {
        loop->PostAlways([loop, timer, weak] {
          const auto woken = weak.lock();
          if (woken == nullptr) return;
          loop->Cancel(timer);
          woken->Finish();
        });
      });
}

void RunWithDownloads(env::EventLoop* loop, absl::Duration timeout,
                      ReadAttempt attempt) {
  const bool may_wait = timeout > absl::ZeroDuration();
  const SharedDownload download = attempt(may_wait);
  if (download == nullptr) return;
  CHECK(may_wait) << "a request is answered at its deadline";
  AwaitDownload(loop, download, timeout,
                [loop, deadline = loop->clock().Monotonic() + timeout,
                 attempt = std::move(attempt)]() mutable {
                  RunWithDownloads(loop, deadline - loop->clock().Monotonic(),
                                   std::move(attempt));
                });
}

ReadStatus ReadStatus::Pending(SharedDownload download) {
  CHECK(download != nullptr) << "a pending read names its download";
  ReadStatus pending(Downloading());
  pending.download_ = std::move(download);
  return pending;
}

}  // namespace barnabas::broker
