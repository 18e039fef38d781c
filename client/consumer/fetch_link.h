// FetchLink: the client side of a FetchStream to one broker.
//
// It implements the protocol of the stream: Open with credit, partition
// sessions, heartbeats, GoAway. FetchRoutes passes frames with records to the
// inbox. After the stream has ended, it is opened again on request, but not
// before its backoff has passed. Session numbers are used once per link.
//
// Everything runs on the loop, and events are never delivered from within a
// method. OnFetchClosed reports why a stream ended: the broker's error if it
// sent one, SESSION_EXPIRED if the broker was silent, otherwise gRPC's status.
// Before that, the link is silent if a heartbeat is overdue, or if the broker
// does not respond to Open. A large frame on a slow link also looks like
// silence, so the next stream waits longer (transfer_timeout.h).
#ifndef BARNABAS_CLIENT_CONSUMER_FETCH_LINK_H_
#define BARNABAS_CLIENT_CONSUMER_FETCH_LINK_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "client/consumer/consumer_options.h"
#include "client/consumer/fetch_inbox.h"
#include "client/consumer/fetch_routes.h"
#include "client/rpc/byte_stream.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/transfer_timeout.h"
#include "storage/env/event_loop.h"

namespace barnabas::client {

class FetchLink;

class FetchLinkEvents {
 public:
  virtual ~FetchLinkEvents() = default;

  virtual void OnFetchAdded(FetchLink* link, const v1::SessionAdded& added) = 0;
  virtual void OnFetchFailure(FetchLink* link,
                              const v1::SessionFailure& failure) = 0;
  virtual void OnFetchClosed(FetchLink* link, const absl::Status& status) = 0;
  // The link became silent. Called again about every second while it is.
  virtual void OnFetchSilent(FetchLink* link) = 0;
};

struct FetchLinkDeps {
  ConsumerOptions options;
  std::shared_ptr<rpc::ChannelPool> channels;
  std::shared_ptr<env::EventLoop> loop;
  uint64_t seed = 0;
  FetchInbox* inbox = nullptr;
  FetchLinkEvents* events = nullptr;
};

class FetchLink final : public rpc::ByteStreamEvents {
 public:
  FetchLink(const FetchLinkDeps* deps, std::string endpoint);
  ~FetchLink() override;

  const std::string& endpoint() const { return endpoint_; }
  bool IsClosed() const { return state_ == State::kClosed; }
  bool IsSilent() const;
  // Whether the broker may send more frames.
  bool HasCredit() const { return routes_ != nullptr && routes_->HasCredit(); }

  // Starts a session whose frames use `route`, and returns its number. Opens a
  // closed stream with `credit_bytes`. Sessions added before the stream is
  // ready start then, and are lost if it fails.
  uint32_t Add(v1::AddSession add, FetchRoute route, int64_t credit_bytes);
  void Drop(uint32_t session);
  // Half-closes the stream.
  void Close();

 private:
  enum class State { kClosed, kOpening, kReady, kLeaving };

  void OnMessage(grpc::ByteBuffer message) override;
  void OnWritten() override {}
  void OnClosed(const absl::Status& status) override;

  void Open(int64_t credit_bytes);
  void Start();
  void OnReady(const v1::FetchReady& ready);
  void Send(const v1::FetchStreamRequest& request);
  // Ends the stream because of an error on this side.
  void GiveUp(const absl::Status& why);
  void OnHeard(absl::Duration now);
  void ArmWatch();
  void Watch();
  absl::Duration Now() const { return deps_->loop->clock().Monotonic(); }

  const FetchLinkDeps* const deps_;
  const std::string endpoint_;

  State state_ = State::kClosed;
  std::unique_ptr<rpc::ByteStream> stream_;
  // The routes of the present stream.
  std::shared_ptr<FetchRoutes> routes_;
  int64_t credit_bytes_ = 0;
  uint32_t next_session_ = 1;
  // Requests made before the stream was ready.
  std::vector<v1::FetchStreamRequest> early_;
  absl::Duration heartbeat_ = absl::InfiniteDuration();
  absl::Duration last_heard_;
  absl::Duration last_written_;
  rpc::TransferTimeout silence_timeout_;
  absl::Status failure_;
  // Consecutive streams that ended without any useful message.
  int failures_ = 0;
  absl::Duration closed_at_;
  env::TimerId timer_ = 0;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_FETCH_LINK_H_
