// FetchRoutes: passes the frames of a fetch stream to the consumer's inbox.
//
// Most messages are frames with records. They go to the inbox directly on
// gRPC's thread; all others go to the loop. Frames of a session without a route
// return their credit. The events of a session stay in order, and none arrives
// after Remove or Detach has returned. Take is called on gRPC's threads, one at
// a time; call the others on the loop.
#ifndef BARNABAS_CLIENT_CONSUMER_FETCH_ROUTES_H_
#define BARNABAS_CLIENT_CONSUMER_FETCH_ROUTES_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "client/consumer/consumer_options.h"
#include "client/consumer/fetch_inbox.h"
#include "client/rpc/byte_stream.h"

namespace barnabas::client {

// How far a partition was fetched. The sessions of a partition share it.
struct FetchProgress {
  // The offset after the last frame, where the next session begins. -1 before
  // the first session has begun.
  std::atomic<int64_t> next_offset = -1;
  // The leader epoch of the last record before next_offset; -1 if unknown.
  std::atomic<int32_t> last_epoch = -1;
  // The latest leader epoch in which the leader's high watermark was known to
  // include all acknowledged records; -1 before the first session has begun.
  std::atomic<int32_t> settled_epoch = -1;

  // Whether the session that has begun with `added` shows the end of the
  // partition.
  bool IsSettled(const v1::SessionAdded& added) const {
    return added.leader_epoch() <= settled_epoch.load() &&
           added.next_offset() <= added.high_watermark();
  }
};

// The partition to which the frames of a session belong.
struct FetchRoute {
  ConsumerPartition partition;
  uint64_t token = 0;
  std::shared_ptr<FetchProgress> progress;
  // Whether the leader sends them, not another replica.
  bool from_leader = true;
  bool read_uncommitted = false;

  // Where reading ends at present, according to a frame or a SessionAdded.
  template <typename Message>
  int64_t EndIn(const Message& message) const {
    return read_uncommitted || !message.has_last_stable_offset()
               ? message.high_watermark()
               : message.last_stable_offset();
  }
};

class FetchRoutes final : public rpc::ByteStreamTap {
 public:
  // `credit` returns the bytes of frames to the broker.
  FetchRoutes(FetchInbox* inbox, std::shared_ptr<FetchCredit> credit)
      : credit_(std::move(credit)), inbox_(inbox) {}

  void Add(uint32_t session, FetchRoute route);
  void Remove(uint32_t session);
  // Nothing reaches the inbox and no credit is returned after this.
  void Detach();
  // Whether the broker may send more frames.
  bool HasCredit() const { return credit_->IsLeft(); }
  // Returns whether frames have arrived since the last call.
  bool ReceivedSinceLastCall() { return heard_.exchange(false); }

  bool Take(grpc::ByteBuffer* message) override;

 private:
  void TakeFrame(rpc::Received<rpc::FetchResponseView> received);
  void TakeAdded(const v1::SessionAdded& added);

  const std::shared_ptr<FetchCredit> credit_;
  std::atomic<bool> heard_ = false;

  absl::Mutex mutex_;
  FetchInbox* inbox_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<uint32_t, FetchRoute> routes_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_FETCH_ROUTES_H_
