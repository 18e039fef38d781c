// ConnectionTable: the file descriptors that an acceptor monitors.
//
// It contains connections that have not sent their first bytes yet, and
// duplicates of the descriptors that were passed on, each with its own number.
// The table owns its descriptors and closes them when they are removed. It is
// thread-safe, but only the acceptor's thread changes it, except for Shut.
// Unknown numbers are ignored.
#ifndef BARNABAS_STORAGE_ENV_NET_CONNECTION_TABLE_H_
#define BARNABAS_STORAGE_ENV_NET_CONNECTION_TABLE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "storage/env/net/tcp_acceptor.h"

namespace barnabas::env {

class ConnectionTable {
 public:
  ConnectionTable() = default;
  ~ConnectionTable();

  ConnectionTable(const ConnectionTable&) = delete;
  ConnectionTable& operator=(const ConnectionTable&) = delete;

  // Adds a connection that has not sent anything at `now`.
  void AddWaiting(uint64_t id, int descriptor, absl::Duration now);
  // Returns the descriptor of a connection that has not been passed on,
  // otherwise -1.
  int Waiting(uint64_t id) const;
  // Replaces the descriptor, which now belongs to the caller, with a duplicate.
  // The connection is active at first, because its new owner may read data
  // before the acceptor notices it.
  void HandOver(uint64_t id, int duplicate, std::string peer, bool tls = false);
  // Closes the descriptor and removes the connection.
  void Remove(uint64_t id);
  void RemoveWaiting();

  // A connection that was passed on has received data. It is active until
  // TakeActive returns it.
  void MarkActive(uint64_t id);
  // Sets the number of bytes that an active connection has received so far.
  // Returns whether it increased; the connection then stays active.
  bool AddReceivedBytes(uint64_t id, int64_t received_bytes);
  struct Active {
    uint64_t id = 0;
    int descriptor = -1;
    std::string peer;
  };
  std::vector<Active> TakeActive();
  // Returns the passed-on connections that were closed since the last call.
  std::vector<uint64_t> TakeEnded();
  // Whether TakeActive or TakeEnded would return anything.
  bool HasChanges() const;

  // Returns the connections that have waited since before `since`, oldest
  // first.
  std::vector<uint64_t> WaitingSince(absl::Duration since) const;
  std::vector<OpenConnection> PassedOn(absl::Duration now) const;
  bool Shut(uint64_t id);

  int32_t open() const;
  int32_t waiting() const;

 private:
  struct Entry {
    int descriptor = -1;
    bool waiting = true;
    bool active = false;
    bool tls = false;
    absl::Duration since;
    std::string peer;
    int64_t received = 0;
  };

  mutable absl::Mutex mutex_;
  // Numbers increase, so the order is that of arrival.
  std::map<uint64_t, Entry> entries_ ABSL_GUARDED_BY(mutex_);
  int32_t waiting_ ABSL_GUARDED_BY(mutex_) = 0;
  std::vector<uint64_t> active_ ABSL_GUARDED_BY(mutex_);
  std::vector<uint64_t> ended_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_CONNECTION_TABLE_H_
