// PendingDownload: a download from the object store for which a read waits.
//
// A read or a lookup by time is ready, has failed, or is pending. A pending
// result names its download. The caller passes it to AwaitDownload, and repeats
// the read in the callback. The repeated read has the records or the error of
// the download, or it needs a further download.
//
// PendingDownload and the functions of this file are thread-safe.
#ifndef BARNABAS_BROKER_PARTITION_PENDING_DOWNLOAD_H_
#define BARNABAS_BROKER_PARTITION_PENDING_DOWNLOAD_H_

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <type_traits>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

// How long a request waits for downloads, unless it has a shorter limit.
inline constexpr absl::Duration kDownloadTimeout = absl::Seconds(10);

// Returns REMOTE_UNAVAILABLE, for a caller that cannot wait any longer.
absl::Status Downloading();

class PendingDownload {
 public:
  // Returns true once the download has succeeded or failed.
  bool HasEnded() const { return ended_; }
  // Runs all callbacks. Callbacks that are added later run at once.
  void End();
  // Runs the present callbacks, although the download continues.
  void WakeAll();

  // `wake` runs at most once, on any thread. The result is for Unsubscribe.
  uint64_t Subscribe(env::Task wake);
  void Unsubscribe(uint64_t id);

 private:
  std::atomic<bool> ended_ = false;
  // No callback runs while it is held.
  absl::Mutex mutex_;
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<uint64_t, env::Task> waiters_ ABSL_GUARDED_BY(mutex_);
};
using SharedDownload = std::shared_ptr<PendingDownload>;

// Runs `then` once on `loop`: when the download ends, when its partition stops
// serving reads, or after `timeout`. A loop that stops destroys `then`.
void AwaitDownload(env::EventLoop* loop, const SharedDownload& download,
                   absl::Duration timeout, env::Task then);

// Answers a request and returns null, or returns the download that it needs. It
// must answer if `may_wait` is false.
using ReadAttempt = absl::AnyInvocable<SharedDownload(bool may_wait)>;
// Calls `attempt` now, and again on `loop` after each download that it returns.
// `timeout` limits all waits together.
void RunWithDownloads(env::EventLoop* loop, absl::Duration timeout,
                      ReadAttempt attempt);

// A status with the third case "pending". It does not convert to absl::Status,
// so no caller can take a download for a failure by mistake.
class [[nodiscard]] ReadStatus {
 public:
  ReadStatus(absl::Status status) : status_(std::move(status)) {}
  static ReadStatus Pending(SharedDownload download);

  // Returns true if the read is ready.
  bool ok() const { return status_.ok(); }
  // Returns null unless the read is pending.
  const SharedDownload& download() const { return download_; }
  // Returns the status, which is Downloading() for a pending read.
  const absl::Status& WithoutWaiting() const { return status_; }

 private:
  absl::Status status_;
  SharedDownload download_;
};

// A value or a ReadStatus. ASSIGN_OR_RETURN passes a pending result on, and
// compiles only in functions that can return one.
template <typename T>
class [[nodiscard]] ReadStatusOr {
 public:
  template <typename From, typename = std::enable_if_t<
                               std::is_convertible_v<From, absl::StatusOr<T>>>>
  ReadStatusOr(From&& result) : result_(std::forward<From>(result)) {}
  ReadStatusOr(const ReadStatus& status)
      : result_(status.WithoutWaiting()), download_(status.download()) {}

  bool ok() const { return result_.ok(); }
  const SharedDownload& download() const { return download_; }
  ReadStatus status() const {
    return download_ != nullptr ? ReadStatus::Pending(download_)
                                : ReadStatus(result_.status());
  }
  const T& value() const& { return result_.value(); }
  T value() && { return std::move(result_).value(); }
  const absl::StatusOr<T>& WithoutWaiting() const& { return result_; }
  absl::StatusOr<T> WithoutWaiting() && { return std::move(result_); }

 private:
  absl::StatusOr<T> result_;
  SharedDownload download_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_PARTITION_PENDING_DOWNLOAD_H_
