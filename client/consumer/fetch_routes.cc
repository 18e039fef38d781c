#include "client/consumer/fetch_routes.h"

#include <utility>

#include "client/consumer/frame_cursor.h"
#include "client/rpc/frame_codec.h"

namespace barnabas::client {

void FetchRoutes::Add(uint32_t session, FetchRoute route) {
  absl::MutexLock lock(&mutex_);
  routes_[session] = std::move(route);
}

void FetchRoutes::Remove(uint32_t session) {
  absl::MutexLock lock(&mutex_);
  routes_.erase(session);
}

void FetchRoutes::Detach() {
  credit_->Detach();
  absl::MutexLock lock(&mutex_);
  inbox_ = nullptr;
  routes_.clear();
}

bool FetchRoutes::Take(grpc::ByteBuffer* message) {
  auto read = rpc::ReadFetchResponse(*message);
  if (!read.ok()) return false;
  const v1::FetchStreamResponse& response = read->view.message;
  // The loop also gets this message.
  if (response.has_added()) TakeAdded(response.added());
  if (!read->view.IsFetch()) return false;
  TakeFrame(*std::move(read));
  return true;
}

void FetchRoutes::TakeAdded(const v1::SessionAdded& added) {
  absl::MutexLock lock(&mutex_);
  const auto found = routes_.find(added.session());
  if (found == routes_.end()) return;
  const FetchRoute& route = found->second;
  FetchProgress& progress = *route.progress;
  progress.next_offset.store(added.next_offset());
  int32_t none = -1;
  progress.settled_epoch.compare_exchange_strong(none, added.leader_epoch());
  FetchEvent event;
  event.partition = route.partition;
  event.token = route.token;
  event.started_at = added.next_offset();
  if (added.has_last_epoch()) {
    event.last_epoch = added.last_epoch();
    if (progress.last_epoch.load() < 0)
      progress.last_epoch.store(added.last_epoch());
  }
  event.high_watermark = route.from_leader ? route.EndIn(added) : -1;
  event.end_known = route.from_leader && progress.IsSettled(added);
  inbox_->Put(std::move(event));
}

void FetchRoutes::TakeFrame(rpc::Received<rpc::FetchResponseView> received) {
  heard_.store(true);
  const v1::FetchFrame& frame = received.view.message.fetch();
  credit_->Use(frame.credit_bytes());
  absl::MutexLock lock(&mutex_);
  const auto found = routes_.find(frame.session());
  if (found == routes_.end()) {
    // The broker sent it before the session was removed.
    credit_->Return(frame.credit_bytes());
    return;
  }
  const FetchRoute& route = found->second;
  FetchProgress& progress = *route.progress;
  // Epochs do not decrease, so none of the following records can have another
  // one until the leader changes.
  if (progress.last_epoch.load() != frame.leader_epoch()) {
    progress.last_epoch.store(LastEpochIn(received.view.encoded));
  }
  progress.next_offset.store(frame.next_offset());
  FetchEvent event;
  event.partition = route.partition;
  event.token = route.token;
  if (route.from_leader) {
    event.high_watermark = route.EndIn(frame);
  } else {
    event.end_known = false;
  }
  event.frame = std::make_shared<ReceivedFetch>(std::move(received));
  event.credit = credit_;
  inbox_->Put(std::move(event));
}

}  // namespace barnabas::client
