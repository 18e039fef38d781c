// Tests of the connection to another controller, with a scripted one.
#include "controller/service/peer_link.h"

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "barnabas/internal/v1/raft.grpc.pb.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"

namespace barnabas::controller {
namespace {

using internal::v1::PeerRequest;
using internal::v1::PeerResponse;
using Stream = grpc::ServerReaderWriter<PeerResponse, PeerRequest>;

const Uuid kLinkCluster = Uuid::FromRandom(1, 1);

PeerIdentity LinkNode(int32_t id) {
  return {kLinkCluster,
          raft::ReplicaKey{NodeId(id),
                           Uuid::FromRandom(static_cast<uint64_t>(id), 7)}};
}

// Runs the script on each stream, on gRPC's threads.
class Scripted final : public internal::v1::Quorum::Service {
 public:
  using Script = std::function<grpc::Status(Stream*, int number)>;

  explicit Scripted(Script script) : script_(std::move(script)) {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(),
                             &port_);
    builder.RegisterService(this);
    server_ = builder.BuildAndStart();
  }
  ~Scripted() override {
    server_->Shutdown(gpr_time_from_millis(100, GPR_TIMESPAN));
  }

  grpc::Status Peer(grpc::ServerContext*, Stream* stream) override {
    return script_(stream, ++streams_);
  }
  raft::Voter voter() const {
    return raft::Voter{LinkNode(2).key, "127.0.0.1", port_};
  }
  int streams() const { return streams_; }

  // Reads the first message and responds as `self`.
  static bool Greet(Stream* stream, const PeerIdentity& self) {
    PeerRequest request;
    if (!stream->Read(&request) || !request.frame().has_hello()) return false;
    const auto from = CheckHello(LinkNode(2), request.frame().hello());
    EXPECT_TRUE(from.ok()) << from.status();
    PeerResponse response;
    *response.mutable_frame() = HelloTo(self, *from);
    return stream->Write(response);
  }

 private:
  const Script script_;
  int port_ = 0;
  std::atomic<int> streams_ = 0;
  std::unique_ptr<grpc::Server> server_;
};

class PeerLinkTest : public ::testing::Test, public PeerLinkEvents {
 protected:
  ~PeerLinkTest() override {
    OnLoop([this] { link_.reset(); });
    loop_->Stop();
  }

  void Dial(const raft::Voter& peer) {
    OnLoop([this, peer] {
      link_ = std::make_unique<PeerLink>(
          PeerLink::Deps{loop_, &channels_, LinkNode(1), this, 3}, peer);
    });
  }
  void OnLoop(const std::function<void()>& work) {
    absl::Notification done;
    loop_->PostAlways([&] {
      work();
      done.Notify();
    });
    done.WaitForNotification();
  }
  bool Connected() {
    bool connected = false;
    OnLoop([&] { connected = link_->connected(); });
    return connected;
  }
  // Ten seconds at most.
  bool WaitFor(const std::function<bool()>& done) {
    const absl::Duration until = clock_.Monotonic() + absl::Seconds(10);
    while (!done()) {
      if (clock_.Monotonic() > until) return false;
      absl::Notification never;
      never.WaitForNotificationWithTimeout(absl::Milliseconds(2));
    }
    return true;
  }

  void OnLinkMessage(const raft::ReplicaKey& peer,
                     const internal::v1::RaftMessage& message) override {
    EXPECT_EQ(peer, LinkNode(2).key);
    terms_.push_back(message.term());
  }
  void OnLinkBroken(const raft::Voter&) override { ++broken_; }

  env::SystemClock clock_;
  std::shared_ptr<env::ThreadEventLoop> loop_ =
      std::make_shared<env::ThreadEventLoop>(
          env::ThreadEventLoop::Options{&clock_, "test"});
  rpc::ChannelPool channels_{"test"};
  std::unique_ptr<PeerLink> link_;
  // Accessed on the loop only.
  std::vector<int32_t> terms_;
  std::atomic<int> broken_ = 0;
};

TEST_F(PeerLinkTest, ConnectsAfterTwoValidHellos) {
  Scripted peer([](Stream* stream, int) {
    if (!Scripted::Greet(stream, LinkNode(2))) return grpc::Status::CANCELLED;
    PeerResponse response;
    response.mutable_frame()->mutable_message()->set_term(4);
    stream->Write(response);
    PeerRequest request;
    while (stream->Read(&request)) {
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  EXPECT_TRUE(WaitFor([this] { return Connected(); }));
  EXPECT_TRUE(WaitFor([this] {
    size_t heard = 0;
    OnLoop([&] { heard = terms_.size(); });
    return heard == 1;
  }));
}

TEST_F(PeerLinkTest, MessagesBeforeTheHelloAreDropped) {
  Scripted peer([](Stream* stream, int) {
    PeerRequest request;
    while (stream->Read(&request)) {
      EXPECT_FALSE(request.frame().has_message());
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  OnLoop([this] {
    internal::v1::PeerFrame frame;
    frame.mutable_message();
    EXPECT_FALSE(link_->Send(frame));
  });
}

TEST_F(PeerLinkTest, ReconnectsAfterABrokenConnectionAndReportsIt) {
  Scripted peer([](Stream* stream, int number) {
    if (!Scripted::Greet(stream, LinkNode(2))) return grpc::Status::CANCELLED;
    if (number == 1) return grpc::Status::OK;
    PeerRequest request;
    while (stream->Read(&request)) {
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  EXPECT_TRUE(WaitFor([&] { return peer.streams() == 2 && Connected(); }));
  EXPECT_EQ(broken_, 1);
}

TEST_F(PeerLinkTest, AnotherControllerAtTheAddressIsNotConnected) {
  Scripted peer([](Stream* stream, int) {
    Scripted::Greet(stream, LinkNode(3));
    PeerRequest request;
    while (stream->Read(&request)) {
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  EXPECT_TRUE(WaitFor([&] { return peer.streams() >= 2; }));
  EXPECT_FALSE(Connected());
  EXPECT_EQ(broken_, 0) << "it never stood";
}

TEST_F(PeerLinkTest, ReconnectsAtOnceToAPeerThatIsRunning) {
  std::atomic<bool> up = false;
  Scripted peer([&up](Stream* stream, int) {
    if (!up || !Scripted::Greet(stream, LinkNode(2))) {
      return grpc::Status::CANCELLED;
    }
    PeerRequest request;
    while (stream->Read(&request)) {
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  // The intervals between attempts are now long enough.
  ASSERT_TRUE(WaitFor([&] { return peer.streams() >= 4; }));
  up = true;
  ASSERT_TRUE(WaitFor([this] {
    OnLoop([this] { link_->ReconnectNow(); });
    return Connected();
  }));
}

TEST_F(PeerLinkTest, ReplacesAHangingAttemptWhenThePeerIsRunning) {
  Scripted peer([](Stream* stream, int) {
    PeerRequest request;
    while (stream->Read(&request)) {
    }
    return grpc::Status::OK;
  });
  // The loop is blocked, so no timeout of the link can start another attempt.
  OnLoop([&] {
    link_ = std::make_unique<PeerLink>(
        PeerLink::Deps{loop_, &channels_, LinkNode(1), this, 3}, peer.voter());
    EXPECT_TRUE(WaitFor([&] {
      link_->ReconnectNow();
      return peer.streams() >= 2;
    }));
  });
}

TEST_F(PeerLinkTest, KeepsTheCertificateFaultOfAPing) {
  Scripted peer([](Stream* stream, int) {
    if (!Scripted::Greet(stream, LinkNode(2))) return grpc::Status::CANCELLED;
    PeerResponse response;
    response.mutable_frame()->mutable_ping()->set_certificate_fault("expires");
    PeerRequest request;
    while (stream->Write(response) && stream->Read(&request)) {
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  EXPECT_TRUE(WaitFor([this] {
    std::string fault;
    OnLoop([&] { fault = link_->certificate_fault(); });
    return fault == "expires";
  }));
}

TEST_F(PeerLinkTest, AnnouncesALargeFrameAndWaitsForOne) {
  static constexpr size_t kBytes = 1 << 20;
  std::atomic<uint64_t> announced = 0;
  std::atomic<int> pings = 0;
  Scripted peer([&](Stream* stream, int) {
    if (!Scripted::Greet(stream, LinkNode(2))) return grpc::Status::CANCELLED;
    PeerResponse response;
    response.mutable_frame()->set_next_bytes(kBytes);
    stream->Write(response);
    for (PeerRequest request; stream->Read(&request);) {
      announced += request.frame().next_bytes();
      if (request.frame().has_ping()) ++pings;
    }
    return grpc::Status::OK;
  });
  Dial(peer.voter());
  ASSERT_TRUE(WaitFor([this] { return Connected(); }));
  internal::v1::PeerFrame frame;
  frame.mutable_hello()->set_cluster_id(std::string(kBytes, 'x'));
  OnLoop([&] { EXPECT_TRUE(link_->Send(frame)); });
  EXPECT_TRUE(WaitFor(
      [&] { return pings.load() * PeerLink::kPing >= PeerLink::kSilenceMax; }));
  EXPECT_EQ(announced, frame.ByteSizeLong());
  EXPECT_EQ(broken_, 0);
}

}  // namespace
}  // namespace barnabas::controller
