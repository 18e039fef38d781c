#include "tests/sim/sim_follow_streams.h"

#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "barnabas/internal/v1/replication.pb.h"
#include "broker/replication/leader_feed.h"
#include "client/rpc/frame_codec.h"
#include "proto/types/error.h"

namespace barnabas::sim {

using broker::LeaderFeed;

// A stream with both of its ends.
struct SimFollowStreams::Connection
    : std::enable_shared_from_this<SimFollowStreams::Connection> {
  BrokerId follower;
  BrokerId leader;
  std::shared_ptr<SimPipe> to_server;
  std::shared_ptr<SimPipe> to_client;

  // The client's end. `events` is null after its owner has gone.
  std::shared_ptr<env::EventLoop> client_loop;
  rpc::ByteStreamEvents* events = nullptr;
  std::shared_ptr<rpc::ByteStreamTap> tap;
  size_t pending = 0;
  bool client_closed = false;

  // The server's end. `feed` is null after it has ended.
  std::shared_ptr<Server> server;
  std::shared_ptr<LeaderFeed> feed;
  ControllerChecker* checker = nullptr;
  // Sessions that the follower starts with an old leader epoch.
  std::set<uint32_t> outdated;

  void Open();
  void ArmTick();
  void OnServer(const grpc::ByteBuffer& message);
  absl::Status ReplaceOlder();
  void NoteOutdated(const grpc::ByteBuffer& message);
  // P6: the leader must refuse the sessions in `outdated`.
  void CheckRefused(const grpc::ByteBuffer& message);
  void Deliver();
  // Ends the server's end and notifies the client.
  void EndServer(const absl::Status& status);
  void NotifyClient(const absl::Status& status);
  // Ends the client's end and notifies the server.
  void EndClient();
};

void SimFollowStreams::Connection::Open() {
  feed = std::make_shared<LeaderFeed>(
      LeaderFeed::Deps{.self = leader,
                       .cluster_id = server->process.cluster_id,
                       .loop = server->process.loop.get(),
                       .table = server->process.table,
                       .buffers = server->process.buffers,
                       .limit = server->process.limit,
                       .wake = [weak = weak_from_this()] {
                         if (const auto self = weak.lock()) self->Deliver();
                       }});
  ArmTick();
}

void SimFollowStreams::Connection::ArmTick() {
  // The server keeps its end until it notices that the client has gone.
  server->process.loop->After(
      LeaderFeed::kHeartbeat, [self = shared_from_this()] {
        if (self->feed == nullptr) return;
        if (self->to_server->IsTransferring()) self->feed->OnProgress();
        if (self->to_client->IsTransferring() && self->events != nullptr)
          self->tap->OnProgress();
        const absl::Status status = self->feed->OnTick();
        if (!status.ok()) return self->EndServer(status);
        self->ArmTick();
      });
}

void SimFollowStreams::Connection::OnServer(const grpc::ByteBuffer& message) {
  if (feed == nullptr) return;
  NoteOutdated(message);
  const bool opened = feed->follower().has_value();
  absl::Status status = feed->OnMessage(message);
  if (status.ok() && !opened) status = ReplaceOlder();
  if (!status.ok()) EndServer(status);
}

// As ReplicationService does.
absl::Status SimFollowStreams::Connection::ReplaceOlder() {
  std::weak_ptr<Connection>& present = server->by_follower[follower];
  const std::shared_ptr<Connection> old = present.lock();
  if (old != nullptr && old->feed != nullptr) {
    if (old->feed->follower()->epoch > feed->follower()->epoch) {
      return MakeError(ErrorCode::kStaleBrokerEpoch, "registered again");
    }
    old->EndServer(MakeError(ErrorCode::kStaleBrokerEpoch, "another stream"));
  }
  present = weak_from_this();
  return absl::OkStatus();
}

void SimFollowStreams::Connection::NoteOutdated(
    const grpc::ByteBuffer& message) {
  internal::v1::FollowRequest request;
  if (!rpc::ReadMessage(message, &request).ok()) return;
  for (const internal::v1::ReplicaStart& start : request.add().replicas()) {
    const auto partition = server->process.table->Find(
        {*TopicId::Parse(start.topic_id()), PartitionIndex(start.partition())});
    if (partition != nullptr &&
        CodeOf(partition->Serve(LeaderEpoch(start.leader_epoch())).status()) ==
            ErrorCode::kFencedLeaderEpoch) {
      outdated.insert(start.session());
    }
  }
}

void SimFollowStreams::Connection::CheckRefused(
    const grpc::ByteBuffer& message) {
  internal::v1::FollowResponse response;
  if (!rpc::ReadMessage(message, &response).ok()) return;
  for (const internal::v1::ReplicaAnswer& answer :
       response.answers().answers()) {
    if (outdated.erase(answer.session()) == 0 || answer.has_ended()) continue;
    checker->Break(absl::StrCat("P6: broker ", leader.value(),
                                " accepts an old leader epoch of broker ",
                                follower.value()));
  }
}

void SimFollowStreams::Connection::Deliver() {
  grpc::ByteBuffer message;
  while (feed != nullptr && feed->NextMessage(&message)) {
    if (!outdated.empty()) CheckRefused(message);
    to_client->Send(
        client_loop.get(),
        [self = shared_from_this(), message]() mutable {
          if (self->events == nullptr || self->client_closed) return;
          if (self->tap->Take(&message)) return;
          self->client_loop->PostAlways([self, message] {
            if (self->events == nullptr || self->client_closed) return;
            self->events->OnMessage(message);
          });
        },
        message.Length());
    message.Clear();
  }
}

void SimFollowStreams::Connection::EndServer(const absl::Status& status) {
  const std::shared_ptr<LeaderFeed> ended = std::exchange(feed, nullptr);
  if (ended == nullptr) return;
  ended->Close();
  NotifyClient(status);
}

void SimFollowStreams::Connection::NotifyClient(const absl::Status& status) {
  to_client->Send(client_loop.get(), [self = shared_from_this(), status] {
    if (std::exchange(self->client_closed, true)) return;
    if (self->events != nullptr) self->events->OnClosed(status);
  });
}

void SimFollowStreams::Connection::EndClient() {
  if (server == nullptr) return;
  to_server->Send(server->process.loop.get(), [self = shared_from_this()] {
    if (self->feed != nullptr) self->feed->Close();
    self->feed = nullptr;
  });
}

class SimFollowStreams::Client final : public rpc::ByteStream {
 public:
  explicit Client(std::shared_ptr<Connection> connection)
      : connection_(std::move(connection)) {}
  ~Client() override {
    connection_->events = nullptr;
    if (!connection_->client_closed) connection_->EndClient();
  }

  void Write(grpc::ByteBuffer message) override {
    ++connection_->pending;
    connection_->client_loop->PostAlways([self = connection_] {
      --self->pending;
      if (self->events != nullptr && !self->client_closed) {
        self->events->OnWritten();
      }
    });
    if (connection_->server == nullptr) return;
    connection_->to_server->Send(
        connection_->server->process.loop.get(),
        [self = connection_, message] { self->OnServer(message); },
        message.Length());
  }
  void CloseWrites() override { Cancel(); }
  void Cancel() override {
    connection_->EndClient();
    connection_->client_loop->PostAlways([self = connection_] {
      if (std::exchange(self->client_closed, true)) return;
      if (self->events == nullptr) return;
      self->events->OnClosed(absl::CancelledError("cancelled"));
    });
  }
  size_t pending_writes() const override { return connection_->pending; }

 private:
  const std::shared_ptr<Connection> connection_;
};

void SimFollowStreams::Add(const Process& process) {
  servers_[process.id] = std::make_shared<Server>(Server{process, {}});
}

void SimFollowStreams::Remove(BrokerId id, bool silently) {
  servers_.erase(id);
  std::erase_if(connections_, [&](const std::weak_ptr<Connection>& weak) {
    const std::shared_ptr<Connection> connection = weak.lock();
    if (connection == nullptr) return true;
    if (connection->follower != id && connection->leader != id) return false;
    if (connection->leader == id) {
      connection->feed = nullptr;
      if (!silently) {
        connection->NotifyClient(absl::UnavailableError("connection reset"));
      }
      connection->server = nullptr;
    } else {
      connection->events = nullptr;
      connection->client_closed = true;
      if (!silently) connection->EndClient();
    }
    return true;
  });
}

std::unique_ptr<rpc::ByteStream> SimFollowStreams::Dial(
    BrokerId from, const std::string& endpoint,
    std::shared_ptr<env::EventLoop> loop, rpc::ByteStreamEvents* events,
    std::shared_ptr<rpc::ByteStreamTap> tap) {
  auto connection = std::make_shared<Connection>();
  connection->follower = from;
  connection->checker = checker_;
  connection->client_loop = std::move(loop);
  connection->events = events;
  connection->tap = std::move(tap);
  for (const auto& [id, server] : servers_) {
    if (server->process.endpoint == endpoint) connection->server = server;
  }
  auto client = std::make_unique<Client>(connection);
  if (connection->server == nullptr) {
    client->Cancel();
    return client;
  }
  connection->leader = connection->server->process.id;
  const int32_t to = connection->leader.value();
  connection->to_server = std::make_shared<SimPipe>(links_, from.value(), to);
  connection->to_client = std::make_shared<SimPipe>(links_, to, from.value());
  connection->Open();
  connections_.push_back(connection);
  return client;
}

}  // namespace barnabas::sim
