// DescriptorCache: bounds the descriptors of the files of a PosixFileSystem.
//
// A broker has a File for each segment, which can be more files than a process
// may open. The cache closes descriptors that were not used recently, and opens
// them again on their next use. It is thread-safe. The use of an open
// descriptor takes no system call and no lock that other files share.
//
// Guarantees:
// * A descriptor stays open during a Lease.
// * An entry never leads to another file than the one that was opened. It
//   follows Rename, also that of a parent directory. If another program removes
//   or replaces a closed file, Use fails.
// * A written file is synced before it is closed, because the kernel may forget
//   the write errors of a file that nobody has open. The entry keeps the error.
// * A file stays open after Remove, or after a Rename has replaced it. A closed
//   one is opened first, unless such files have a quarter of `Bounds::usual`.
//   Its Use then fails with OVERLOADED, so that the reader starts again.
#ifndef BARNABAS_STORAGE_ENV_DESCRIPTOR_CACHE_H_
#define BARNABAS_STORAGE_ENV_DESCRIPTOR_CACHE_H_

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::env {

// The permissions of new files.
inline constexpr mode_t kFileMode = 0640;

class DescriptorCache {
 public:
  struct Bounds {
    // With so many open files, the cache closes those that need no sync.
    int64_t usual = 0;
    // With so many, it also syncs and closes written files.
    int64_t most = 0;

    // For a process that may have `limit` descriptors.
    static Bounds For(int64_t limit);
  };

  // Makes the file of a descriptor durable. The path is for messages.
  using SyncCall = std::function<absl::Status(int, const std::string&)>;

  struct Entry;

  // Keeps a descriptor open. It must not outlive its entry.
  class Lease {
   public:
    // For Use, which holds the lock of the entry.
    Lease(Entry* entry, int descriptor);
    Lease(Lease&& other) noexcept
        : entry_(std::exchange(other.entry_, nullptr)),
          descriptor_(other.descriptor_) {}
    ~Lease();

    int get() const { return descriptor_; }
    // Call this after each change of the file, also after one that has failed.
    void NoteWritten() const;

   private:
    Entry* entry_;
    const int descriptor_;
  };

  DescriptorCache(Bounds bounds, SyncCall sync)
      : bounds_(bounds), sync_(std::move(sync)) {}

  // `flags` are those of open(2). The caller must pass the entry to Release.
  absl::StatusOr<std::shared_ptr<Entry>> Open(const std::string& path,
                                              int flags);
  void Release(Entry& entry);

  // Opens the file again if it is closed, which may wait for the disk.
  absl::StatusOr<Lease> Use(Entry& entry);
  static bool IsOpen(const Entry& entry);

  // Also fails if a sync before an earlier close has failed.
  absl::Status Sync(Entry& entry);

  absl::Status Rename(const std::string& from, const std::string& to);
  absl::Status Remove(const std::string& path);

  // How often a closed file was opened again.
  int64_t reopened() const { return reopened_; }

 private:
  using Names = std::multimap<std::string, std::shared_ptr<Entry>>;
  // An entry whose file is about to lose its name.
  struct Held {
    std::shared_ptr<Entry> entry;
    std::optional<Lease> lease;
  };

  // If the process has no free descriptor, this closes files while more than
  // `kept` are open.
  absl::StatusOr<int> OpenPath(const std::string& path, int flags,
                               int64_t kept);
  absl::StatusOr<int> Reopen(const Entry& entry);
  std::optional<std::string> NameOf(const Entry& entry);

  void MakeRoom();
  // Unless `urgent`, these leave written and recently used files open.
  bool TryCloseOne(bool urgent);
  std::shared_ptr<Entry> ChooseIdle(bool urgent);
  bool TryClose(Entry& entry, bool urgent);

  std::vector<Held> Hold(const std::string& path);
  void DropName(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Dequeue(Entry& entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // Constant after construction.
  const Bounds bounds_;
  const SyncCall sync_;

  // Locks are taken in the order Entry::mutex, `renaming_`, `mutex_`. Renames
  // and removals share `renaming_`, so its exclusive holder sees `names_` agree
  // with the disk. No system call runs under `mutex_`.
  absl::Mutex renaming_;
  absl::Mutex mutex_;
  Names names_ ABSL_GUARDED_BY(mutex_);
  // The open files that have a name. The first is the next to be examined.
  std::list<Entry*> queue_ ABSL_GUARDED_BY(mutex_);
  std::atomic<int64_t> open_ = 0;
  std::atomic<int64_t> reopened_ = 0;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_DESCRIPTOR_CACHE_H_
