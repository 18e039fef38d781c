// WriteBackTurns: decides which file passes its next piece to a device.
//
// A device gets one piece at a time, so that its queue stays short for the
// syncs that producers wait for. Uploads to a folder are preferred to the
// background syncs of logs. Otherwise they fall behind on a busy disk, and the
// backup and the eviction with them. Devices do not wait for each other.
// Thread-safe.

#ifndef BARNABAS_STORAGE_ENV_WRITE_BACK_TURNS_H_
#define BARNABAS_STORAGE_ENV_WRITE_BACK_TURNS_H_

#include <cstdint>
#include <map>

#include "absl/synchronization/mutex.h"

namespace barnabas::env {

class WriteBackTurns {
 public:
  // After so many preferred pieces, another writer gets one.
  static constexpr int kPreferredInRow = 4;

  // Others may wait for its turn, so it must write or be destroyed soon.
  class Writer {
   public:
    Writer(WriteBackTurns* turns, uint64_t device, bool preferred);
    Writer(const Writer&) = delete;
    Writer& operator=(const Writer&) = delete;
    ~Writer();

    // Whether BeginPiece would return at once.
    bool HasTurn() const;
    void BeginPiece();
    void EndPiece();

   private:
    bool HasTurnLocked() const;

    WriteBackTurns& turns_;
    const uint64_t device_;
    const bool preferred_;
  };

 private:
  struct Device {
    bool busy = false;
    int preferred_writers = 0;
    int other_writers = 0;
    int preferred_in_row = 0;
  };

  // No other lock is taken while it is held.
  absl::Mutex mutex_;
  std::map<uint64_t, Device> devices_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_WRITE_BACK_TURNS_H_
