// GroupLink: runs a Membership on a JoinSession stream.
//
// Stream and timer are on the loop, so heartbeats continue while the
// application works. The application reaches the membership through Access,
// from any thread. The link also watches the leader of the group's partition of
// the offsets topic, so that it leaves a silent coordinator as soon as another
// one is elected. Create and destroy it on the loop.
#ifndef BARNABAS_CLIENT_GROUP_GROUP_LINK_H_
#define BARNABAS_CLIENT_GROUP_GROUP_LINK_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/cluster_view.h"
#include "client/group/membership.h"
#include "client/rpc/byte_stream.h"

namespace barnabas::client {

class GroupLink final : public rpc::ByteStreamEvents,
                        public std::enable_shared_from_this<GroupLink> {
 public:
  struct Deps {
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    ClusterView* view = nullptr;
    uint64_t seed = 0;
    // Called on the loop when the membership may have changed.
    std::function<void()> on_news;
  };

  // Holds the lock of the membership while it exists.
  class Locked {
   public:
    explicit Locked(GroupLink* link)
        : lock_(&link->mutex_), membership_(&link->membership_) {}
    Membership* operator->() const { return membership_; }

   private:
    absl::MutexLock lock_;
    Membership* const membership_;
  };

  GroupLink(const GroupConsumerOptions& options, Deps deps);
  ~GroupLink() override;

  Locked Access() { return Locked(this); }
  // Sends what the calls through Access have caused, soon. Thread-safe.
  void Flush();
  // The view has finished a round. Call on the loop.
  void OnViewRound();

 private:
  void OnMessage(grpc::ByteBuffer message) override;
  void OnWritten() override {}
  void OnClosed(const absl::Status& status) override;

  void Advance();
  std::string ChooseEndpoint(const std::optional<LeaderHint>& hint);
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }

  const Deps deps_;
  const int32_t offsets_partition_;

  absl::Mutex mutex_;
  Membership membership_ ABSL_GUARDED_BY(mutex_);
  std::atomic<bool> flush_posted_ = false;

  // Accessed on the loop only.
  std::unique_ptr<rpc::ByteStream> stream_;
  // The broker of the present or last stream.
  std::string endpoint_;
  // The coordinator according to the view; empty if unknown.
  std::string elected_;
  int turn_ = 0;
  absl::Duration refresh_at_ = -absl::InfiniteDuration();
  env::TimerId timer_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_GROUP_GROUP_LINK_H_
