#include "broker/replication/leader_links.h"

#include <glog/logging.h>

#include <algorithm>
#include <atomic>
#include <functional>
#include <optional>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/container/btree_set.h"
#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/replication/copied_batches.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_time.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/env/task_group.h"

namespace barnabas::broker {
namespace {

using internal::v1::FollowRequest;
using internal::v1::FollowResponse;
using internal::v1::ReplicaAnswer;

constexpr BackoffRange kRedial = {absl::Milliseconds(50), absl::Seconds(1)};

constexpr size_t kCopyAfterBytesMax = 16 * kKiB;

// Where the events of a session go.
struct Receiver {
  uint64_t session = 0;
  env::EventLoop* loop = nullptr;
  std::weak_ptr<CopyEvents> events;

  template <typename Call>
  void Post(Call call, bool may_run_here = true) const {
    const auto post =
        may_run_here ? &env::TaskGroup::RunOrPost : &env::TaskGroup::PostAlways;
    post(loop,
         [weak = events, session = session, call = std::move(call)]() mutable {
           if (const auto receiver = weak.lock()) call(*receiver, session);
         });
  }
};

// The receivers of a stream, and the credit that it returns. The receiving
// thread passes batches on through it.
class Routes final : public rpc::ByteStreamTap,
                     public std::enable_shared_from_this<Routes> {
 public:
  // `on_credit` is called on any thread when much credit can be returned.
  explicit Routes(std::function<void()> on_credit)
      : on_credit_(std::move(on_credit)) {}

  bool Take(grpc::ByteBuffer* message) override;
  void OnProgress() override { received_ = true; }

  // Returns the bytes of batches that were released since the last call.
  int64_t TakeReturned() { return returned_bytes_.exchange(0); }

  void Add(uint32_t id, Receiver receiver) {
    absl::MutexLock lock(&mutex_);
    receivers_[id] = std::move(receiver);
  }
  void Remove(uint32_t id) {
    absl::MutexLock lock(&mutex_);
    receivers_.erase(id);
  }
  std::optional<Receiver> Find(uint32_t id) const {
    absl::MutexLock lock(&mutex_);
    const auto found = receivers_.find(id);
    if (found == receivers_.end()) return std::nullopt;
    return found->second;
  }
  // Whether anything has arrived since the last call.
  bool TakeReceived() { return received_.exchange(false); }

 private:
  // Lives as long as the memory of received batches, whoever holds them.
  struct Credit {
    Credit(std::shared_ptr<Routes> owner,
           rpc::Received<rpc::PayloadView> received)
        : routes(std::move(owner)), memory(std::move(received)) {}
    Credit(const Credit&) = delete;
    Credit& operator=(const Credit&) = delete;
    ~Credit() { routes->Return(memory.view.payload_bytes); }

    const std::shared_ptr<Routes> routes;
    const rpc::Received<rpc::PayloadView> memory;
  };

  void Return(int64_t bytes) {
    constexpr int64_t kStep = LeaderLinks::kCreditBytes / 8;
    const int64_t before = returned_bytes_.fetch_add(bytes);
    if (before < kStep && before + bytes >= kStep) on_credit_();
  }

  const std::function<void()> on_credit_;
  std::atomic<int64_t> returned_bytes_{0};
  std::atomic<bool> received_ = false;

  mutable absl::Mutex mutex_;
  absl::flat_hash_map<uint32_t, Receiver> receivers_ ABSL_GUARDED_BY(mutex_);
};

bool Routes::Take(grpc::ByteBuffer* message) {
  // Each receiving thread keeps the memory of the parts.
  thread_local internal::v1::ReplicatedBatches frame;
  frame.Clear();
  std::optional<rpc::Received<rpc::PayloadView>> payload =
      rpc::ReadPayloadFrame(*message, &frame);
  received_ = true;
  if (!payload.has_value()) return false;
  const env::TaskGroup group;
  const auto credit =
      std::make_shared<Credit>(shared_from_this(), *std::move(payload));
  for (CopiedPart& part :
       ReadCopiedBatches(frame, credit->memory.view, credit)) {
    const std::optional<Receiver> receiver = Find(part.session);
    if (!receiver.has_value()) continue;
    if (part.batches.ok()) {
      // The large appends of a replica that catches up must not occupy this
      // thread, which also receives for in-sync replicas.
      const bool behind = part.batches->begin < part.batches->high_watermark;
      receiver->Post(
          [batches = *std::move(part.batches)](CopyEvents& events,
                                               uint64_t session) mutable {
            events.OnBatches(session, std::move(batches));
          },
          /*may_run_here=*/!behind);
      continue;
    }
    receiver->Post([why = MakeError(ErrorCode::kCorruptRecord,
                                    AsStd(part.batches.status().message()),
                                    "the leader checks its log")](
                       CopyEvents& events, uint64_t session) {
      events.OnDisconnected(session, why);
    });
  }
  return true;
}

}  // namespace

// State that sessions refer to. They may outlive the LeaderLinks.
struct LeaderLinks::Shared : std::enable_shared_from_this<Shared> {
  explicit Shared(Deps dependencies) : deps(std::move(dependencies)) {}

  // Flushes the link to `leader`, if it exists.
  void Flush(BrokerId leader);

  const Deps deps;

  // Accessed on the loop only.
  std::map<BrokerId, std::unique_ptr<Link>> links;
  std::optional<BrokerEpoch> epoch;
  uint32_t next_session = 1;
  bool stopped = false;

  mutable absl::Mutex mutex;
  std::vector<BrokerId> unreachable ABSL_GUARDED_BY(mutex);
};

// The stream to one leader. Runs on the loop.
class LeaderLinks::Link final : public rpc::ByteStreamEvents {
 public:
  Link(Shared* shared, BrokerId leader) : shared_(shared), leader_(leader) {}
  ~Link() override { CancelTimers(); }

  void Add(uint32_t id, const CopySource& source, Receiver receiver);
  void Drop(uint32_t id);
  void Compare(uint32_t id, const CopySource& source,
               const replica::LogSummary& log,
               const internal::v1::WantedBatches* copy);
  void Report(uint32_t id, const replica::ReplicaEnds& ends,
              const absl::Status& error);
  void OnEpochChanged();
  // Writes what has accumulated, unless a write is in progress. Frames get
  // larger under load.
  void Flush();
  // Ends the stream and all sessions.
  void Break(const absl::Status& why);

  void OnMessage(grpc::ByteBuffer message) override;
  void OnWritten() override { Flush(); }
  void OnClosed(const absl::Status& status) override;

 private:
  void FlushWithGroup();
  void FlushLater();
  void MaybeDial();
  void OnReady();
  void Tick();
  void CancelTimers();
  void SetUnreachable(bool unreachable);
  std::shared_ptr<Routes> NewRoutes() const;
  env::EventLoop& loop() const { return *shared_->deps.loop; }

  Shared* const shared_;
  const BrokerId leader_;

  std::string endpoint_;
  std::unique_ptr<rpc::ByteStream> stream_;
  std::shared_ptr<Routes> routes_ = NewRoutes();
  // Sessions that a broken stream ended are not in it.
  absl::btree_set<uint32_t> sessions_;
  bool ready_ = false;
  // A stream was silent, and none has worked for as long since. If only large
  // packets are lost, each new stream becomes ready and then stalls.
  bool fell_silent_ = false;
  absl::Duration ready_since_;
  int failures_ = 0;
  absl::Duration last_received_;
  // The additional time for the frame that the leader has announced.
  absl::Duration transfer_time_;
  absl::Duration idle_since_;
  absl::Duration dial_after_;
  env::TimerId tick_ = 0;
  env::TimerId dial_timer_ = 0;
  bool flush_posted_ = false;
  // To be written next.
  FollowRequest adds_;
  FollowRequest drops_;
  // It is cleared in a way that keeps the memory of its parts.
  FollowRequest report_;
  // The parts of `report_`, by session.
  absl::flat_hash_map<uint32_t, internal::v1::ReplicaPosition*> positions_;
};

void LeaderLinks::Shared::Flush(BrokerId leader) {
  const auto found = links.find(leader);
  if (found != links.end()) found->second->Flush();
}

std::shared_ptr<Routes> LeaderLinks::Link::NewRoutes() const {
  return std::make_shared<Routes>([weak = shared_->weak_from_this(),
                                   leader = leader_] {
    const std::shared_ptr<Shared> shared = weak.lock();
    if (shared == nullptr) return;
    shared->deps.loop->PostAlways([shared, leader] { shared->Flush(leader); });
  });
}

void LeaderLinks::Link::Add(uint32_t id, const CopySource& source,
                            Receiver receiver) {
  if (endpoint_ != source.endpoint && stream_ != nullptr) {
    // Its old stream is dead or will break.
    Break(MakeError(ErrorCode::kShuttingDown,
                    "the leader has another address now"));
  }
  sessions_.insert(id);
  routes_->Add(id, std::move(receiver));
  endpoint_ = source.endpoint;
  MaybeDial();
}

void LeaderLinks::Link::OnEpochChanged() {
  if (stream_ == nullptr) return MaybeDial();
  Break(
      MakeError(ErrorCode::kStaleBrokerEpoch, "this broker registered again"));
}

void LeaderLinks::Link::MaybeDial() {
  if (stream_ != nullptr || dial_timer_ != 0 || sessions_.empty() ||
      !shared_->epoch.has_value()) {
    return;
  }
  const absl::Duration now = loop().clock().Monotonic();
  if (now < dial_after_) {
    dial_timer_ = loop().After(dial_after_ - now, [this] {
      dial_timer_ = 0;
      MaybeDial();
    });
    return;
  }
  ready_ = false;
  last_received_ = now;
  transfer_time_ = absl::ZeroDuration();
  stream_ = shared_->deps.dial(endpoint_, shared_->deps.loop, this, routes_);
  stream_->AllowDirectEvents(true);
  FollowRequest request;
  internal::v1::FollowOpen* open = request.mutable_open();
  open->set_cluster_id(shared_->deps.cluster_id);
  open->set_follower_id(shared_->deps.self.value());
  open->set_follower_epoch(shared_->epoch->value());
  open->set_leader_id(leader_.value());
  open->set_credit_bytes(kCreditBytes);
  open->set_takes_parts(true);
  stream_->Write(rpc::WriteMessage(request));
  if (tick_ == 0) tick_ = loop().After(kHeartbeat, [this] { Tick(); });
}

void LeaderLinks::Link::Tick() {
  tick_ = 0;
  if (stream_ == nullptr) return;
  const absl::Duration now = loop().clock().Monotonic();
  if (routes_->TakeReceived()) last_received_ = now;
  const absl::Duration timeout = kSilenceMax + transfer_time_;
  if (now - last_received_ >= timeout) {
    fell_silent_ = true;
    SetUnreachable(true);
    return Break(MakeError(
        ErrorCode::kSessionExpired,
        absl::StrCat("broker ", leader_.value(), " at ", endpoint_,
                     " has been silent for ", absl::FormatDuration(timeout)),
        "see that it runs and can be reached"));
  }
  if (fell_silent_ && ready_ && last_received_ - ready_since_ > kSilenceMax) {
    fell_silent_ = false;
    SetUnreachable(false);
  }
  if (sessions_.empty() && now - idle_since_ > kIdleMax) {
    stream_ = nullptr;
    return;
  }
  Flush();
  if (stream_->pending_writes() == 0) {
    FollowRequest request;
    request.mutable_heartbeat()->set_time_ms(loop().clock().WallMs());
    stream_->Write(rpc::WriteMessage(request));
  }
  tick_ = loop().After(kHeartbeat, [this] { Tick(); });
}

void LeaderLinks::Link::CancelTimers() {
  for (env::TimerId* timer : {&tick_, &dial_timer_}) {
    if (*timer != 0) loop().Cancel(std::exchange(*timer, 0));
  }
}

void LeaderLinks::Link::Compare(uint32_t id, const CopySource& source,
                                const replica::LogSummary& log,
                                const internal::v1::WantedBatches* copy) {
  if (!sessions_.contains(id)) return;
  internal::v1::ReplicaStart* start = adds_.mutable_add()->add_replicas();
  start->set_session(id);
  start->set_topic_id(source.key.topic.ToString());
  start->set_partition(source.key.partition.value());
  start->set_leader_epoch(source.epoch.value());
  start->set_last_epoch(log.last_epoch.value());
  start->set_log_end(log.log_end.value());
  start->set_tombstone_floor(log.tombstone_floor.value());
  start->set_partition_epoch(log.partition_epoch.value());
  // A frame has room for one large batch. The leader asks again for the others.
  if (copy != nullptr && adds_.ByteSizeLong() < kCopyAfterBytesMax)
    *start->mutable_copy() = *copy;
  FlushLater();
}

void LeaderLinks::Link::Report(uint32_t id, const replica::ReplicaEnds& ends,
                               const absl::Status& error) {
  if (!sessions_.contains(id)) return;
  internal::v1::ReplicaPosition*& part = positions_[id];
  if (part == nullptr) part = report_.mutable_positions()->add_replicas();
  internal::v1::ReplicaPosition& position = *part;
  position.set_session(id);
  position.set_written_end(ends.written.value());
  position.set_durable_end(ends.durable.value());
  position.set_log_start(ends.log_start.value());
  position.set_probe(ends.probe);
  position.set_disk_full(ends.disk_full);
  position.set_unread(ends.unread);
  position.set_backfills(ends.backfills);
  position.set_checked_start(ends.checked_start.value());
  if (!error.ok()) *position.mutable_error() = ToProto(error);
  FlushWithGroup();
}

void LeaderLinks::Link::FlushWithGroup() {
  // What other partitions in the group send goes into the same frame.
  env::TaskGroup::AtEnd(this, [shared = shared_->shared_from_this(),
                               leader = leader_] {
    if (shared->deps.loop->IsOnLoop()) return shared->Flush(leader);
    shared->deps.loop->RunOrPost([shared, leader] { shared->Flush(leader); });
  });
}

void LeaderLinks::Link::Drop(uint32_t id) {
  routes_->Remove(id);
  if (sessions_.erase(id) == 0) return;
  if (sessions_.empty()) idle_since_ = loop().clock().Monotonic();
  drops_.mutable_drop()->add_sessions(id);
  FlushLater();
}

void LeaderLinks::Link::FlushLater() {
  // Thousands of sessions may begin or end in the tasks that wait now.
  if (std::exchange(flush_posted_, true)) return;
  loop().PostAlways([shared = shared_->shared_from_this(), leader = leader_] {
    shared->Flush(leader);
  });
}

void LeaderLinks::Link::Flush() {
  flush_posted_ = false;
  if (stream_ == nullptr || !ready_ || stream_->pending_writes() > 0) return;
  // Positions come before drops, because they may contain the error for which a
  // session ends.
  const int64_t returned_bytes = routes_->TakeReturned();
  if (!positions_.empty() || returned_bytes > 0) {
    report_.mutable_positions()->set_returned_bytes(returned_bytes);
    stream_->Write(rpc::WriteMessage(report_));
    report_.mutable_positions()->Clear();
    positions_.clear();
  }
  // The leader would keep a session whose drop came before its beginning.
  for (FollowRequest* request : {&adds_, &drops_}) {
    if (request->frame_case() == FollowRequest::FRAME_NOT_SET) continue;
    stream_->Write(rpc::WriteMessage(*request));
    request->Clear();
  }
}

void LeaderLinks::Link::OnReady() {
  ready_ = true;
  ready_since_ = loop().clock().Monotonic();
  failures_ = 0;
  if (!fell_silent_) SetUnreachable(false);
  Flush();
}

void LeaderLinks::Link::OnMessage(grpc::ByteBuffer message) {
  FollowResponse response;
  const absl::Status read = rpc::ReadMessage(message, &response);
  if (!read.ok()) return Break(read);
  transfer_time_ = rpc::TransferTimeMax(response.next_bytes());
  const env::TaskGroup group;
  switch (response.frame_case()) {
    case FollowResponse::kReady:
      return OnReady();
    case FollowResponse::kAnswers:
      for (const ReplicaAnswer& answer : response.answers().answers()) {
        const std::optional<Receiver> receiver =
            routes_->Find(answer.session());
        if (!receiver.has_value()) continue;
        receiver->Post([answer](CopyEvents& events, uint64_t session) {
          events.OnAnswer(session, answer);
        });
      }
      return;
    case FollowResponse::kMarks:
      for (const internal::v1::ReplicaMark& mark : response.marks().marks()) {
        const std::optional<Receiver> receiver = routes_->Find(mark.session());
        if (!receiver.has_value()) continue;
        receiver->Post([mark](CopyEvents& events, uint64_t session) {
          events.OnMarks(session, mark);
        });
      }
      return;
    case FollowResponse::kGoAway:
      return Break(MakeError(ErrorCode::kShuttingDown, "the leader stops"));
    case FollowResponse::kFailed:
      return Break(FromProto(response.failed()));
    case FollowResponse::kHeartbeat:
    case FollowResponse::kData:
    case FollowResponse::kNextBytes:
    case FollowResponse::FRAME_NOT_SET:
      return;
  }
}

void LeaderLinks::Link::OnClosed(const absl::Status& status) {
  Break(status.ok()
            ? MakeError(ErrorCode::kShuttingDown, "the leader ended the stream")
            : status);
}

void LeaderLinks::Link::SetUnreachable(bool unreachable) {
  absl::MutexLock lock(&shared_->mutex);
  std::erase(shared_->unreachable, leader_);
  if (unreachable) shared_->unreachable.push_back(leader_);
}

void LeaderLinks::Link::Break(const absl::Status& why) {
  const bool was_ready = std::exchange(ready_, false);
  LOG_IF(WARNING, was_ready) << "The stream from broker " << leader_ << " at "
                             << endpoint_ << " broke: " << why.message();
  if (!was_ready && failures_ > 0) SetUnreachable(true);
  CancelTimers();
  stream_ = nullptr;
  adds_.Clear();
  drops_.Clear();
  report_.Clear();
  positions_.clear();
  dial_after_ = loop().clock().Monotonic() +
                (failures_ == 0 ? absl::ZeroDuration()
                                : BackoffDelay(kRedial, failures_ - 1,
                                               shared_->deps.seed));
  ++failures_;
  // Receivers ask again, which opens the next stream.
  const std::shared_ptr<Routes> routes = std::exchange(routes_, NewRoutes());
  for (const uint32_t id : std::exchange(sessions_, {})) {
    const std::optional<Receiver> receiver = routes->Find(id);
    if (!receiver.has_value()) continue;
    receiver->Post([why](CopyEvents& events, uint64_t session) {
      events.OnDisconnected(session, why);
    });
  }
}

// The handle of a partition. Its methods post to the loop of the links.
class LeaderLinks::Session final : public CopySession {
 public:
  Session(std::shared_ptr<Shared> shared, const CopySource& source,
          Receiver receiver)
      : shared_(std::move(shared)),
        source_(source),
        id_(std::make_shared<uint32_t>(0)) {
    OnLoop([source, id = id_,
            receiver = std::move(receiver)](Shared& all) mutable {
      *id = all.next_session++;
      std::unique_ptr<Link>& link = all.links[source.leader];
      if (link == nullptr) link = std::make_unique<Link>(&all, source.leader);
      link->Add(*id, source, std::move(receiver));
    });
  }
  ~Session() override {
    OnLink([](Link& link, uint32_t id) { link.Drop(id); });
  }

  void Compare(
      const replica::LogSummary& log,
      std::shared_ptr<const internal::v1::WantedBatches> copy) override {
    OnLink([source = source_, log, copy](Link& link, uint32_t id) {
      link.Compare(id, source, log, copy.get());
    });
  }
  void Report(const replica::ReplicaEnds& ends,
              const absl::Status& error) override {
    OnLink([ends, error](Link& link, uint32_t id) {
      link.Report(id, ends, error);
    });
  }

 private:
  template <typename Call>
  void OnLoop(Call call) {
    env::TaskGroup::RunOrPost(
        shared_->deps.loop.get(),
        [shared = shared_, call = std::move(call)]() mutable {
          if (!shared->stopped) call(*shared);
        });
  }
  template <typename Call>
  void OnLink(Call call) {
    OnLoop([leader = source_.leader, id = id_,
            call = std::move(call)](Shared& all) mutable {
      const auto found = all.links.find(leader);
      if (found != all.links.end()) call(*found->second, *id);
    });
  }

  const std::shared_ptr<Shared> shared_;
  const CopySource source_;
  // Written on the loop of the links before it is read there.
  const std::shared_ptr<uint32_t> id_;
};

LeaderLinks::LeaderLinks(Deps deps)
    : shared_(std::make_shared<Shared>(std::move(deps))) {}

LeaderLinks::~LeaderLinks() = default;

std::unique_ptr<CopySession> LeaderLinks::Follow(
    const CopySource& source, uint64_t session, env::EventLoop* loop,
    std::weak_ptr<CopyEvents> events) {
  return std::make_unique<Session>(shared_, source,
                                   Receiver{session, loop, std::move(events)});
}

void LeaderLinks::SetEpoch(BrokerEpoch epoch) {
  shared_->deps.loop->PostAlways([shared = shared_, epoch] {
    if (shared->stopped || shared->epoch == epoch) return;
    shared->epoch = epoch;
    for (auto& [leader, link] : shared->links) link->OnEpochChanged();
  });
}

std::vector<BrokerId> LeaderLinks::Unreachable() const {
  absl::MutexLock lock(&shared_->mutex);
  return shared_->unreachable;
}

void LeaderLinks::Stop() {
  shared_->stopped = true;
  shared_->links.clear();
}

}  // namespace barnabas::broker
