#include "broker/replication/message_socket.h"

#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/synchronization/notification.h"
#include "storage/env/net/poller.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "tests/support/matchers.h"

namespace barnabas::broker {
namespace {

class MessageSocketTest : public testing::Test, public rpc::ByteStreamEvents {
 protected:
  void SetUp() override {
    std::array<int, 2> ends{};
    ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()), 0);
    ASSERT_EQ(fcntl(ends[0], F_SETFL, O_NONBLOCK), 0);
    peer_ = ends[1];
    OnOwner([&] {
      socket_ = std::make_unique<MessageSocket>(MessageSocket::Deps{
          .network = network_,
          .owner = owner_,
          .socket = env::MakeTcpSocket(ends[0], poller_.get()),
          .events = this});
    });
  }
  void TearDown() override {
    owner_->Stop();
    network_->Stop();
    close(peer_);
  }

  void OnMessage(grpc::ByteBuffer message) override {
    grpc::Slice bytes;
    ASSERT_TRUE(message.DumpToSingleSlice(&bytes).ok());
    received_.emplace_back(bytes.begin(), bytes.end());
  }
  void OnWritten() override {}
  void OnClosed(const absl::Status& status) override {
    end_ = status;
    closed_.Notify();
  }

  void OnOwner(const std::function<void()>& work) {
    absl::Notification done;
    owner_->PostAlways([&] {
      work();
      done.Notify();
    });
    done.WaitForNotification();
  }
  // Returns false if the socket was closed.
  bool SendRaw(const std::string& bytes) const {
    return send(peer_, bytes.data(), bytes.size(), MSG_NOSIGNAL) ==
           std::ssize(bytes);
  }
  static std::string Framed(const std::string& message) {
    std::string bytes;
    for (const int shift : {24, 16, 8, 0})
      bytes += static_cast<char>(message.size() >> shift);
    return bytes + message;
  }
  static std::vector<std::string> Samples() {
    std::vector<std::string> samples;
    for (const int size : {1, 0, 23, 32763, 32768, 32769, 3000000, 0, 5}) {
      std::string& sample = samples.emplace_back();
      for (int i = 0; i < size; ++i) sample += static_cast<char>(i % 251);
    }
    return samples;
  }

  env::SystemClock clock_;
  std::unique_ptr<env::Poller> poller_ = *env::Poller::Open();
  std::shared_ptr<env::ThreadEventLoop> network_ =
      std::make_shared<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
          .clock = &clock_, .poller = poller_.get()});
  std::shared_ptr<env::ThreadEventLoop> owner_ =
      std::make_shared<env::ThreadEventLoop>(
          env::ThreadEventLoop::Options{.clock = &clock_});
  int peer_ = -1;
  std::unique_ptr<MessageSocket> socket_;
  std::vector<std::string> received_;
  absl::Status end_;
  absl::Notification closed_;
};

TEST_F(MessageSocketTest, ReportsABlockedNetworkLoopUntilOneCallAfterItsEnd) {
  const auto was_blocked = [this] {
    bool blocked = false;
    OnOwner([&] { blocked = socket_->WasBlocked(); });
    return blocked;
  };
  absl::Notification release;
  absl::Notification continued;
  network_->PostAlways([&] { release.WaitForNotification(); });
  EXPECT_FALSE(was_blocked());
  EXPECT_TRUE(was_blocked());
  network_->PostAlways([&] { continued.Notify(); });
  release.Notify();
  continued.WaitForNotification();
  EXPECT_TRUE(was_blocked());
  absl::Notification idle;
  network_->PostAlways([&] { idle.Notify(); });
  idle.WaitForNotification();
  EXPECT_FALSE(was_blocked());
}

TEST_F(MessageSocketTest, DeliversWholeMessagesButNotATornOne) {
  for (const std::string& sample : Samples()) {
    ASSERT_TRUE(SendRaw(Framed(sample).substr(0, 2)));
    ASSERT_TRUE(SendRaw(Framed(sample).substr(2)));
  }
  ASSERT_TRUE(SendRaw(Framed("torn").substr(0, 6)));
  shutdown(peer_, SHUT_WR);
  closed_.WaitForNotification();
  EXPECT_TRUE(received_ == Samples());
}

TEST_F(MessageSocketTest, KeepsTheOrderOfWritesThatTheKernelTakesInParts) {
  std::string expected;
  OnOwner([&] {
    for (const std::string& sample : Samples()) {
      std::vector<grpc::Slice> slices;
      for (size_t at = 0; at <= sample.size(); at += 1000)
        slices.emplace_back(sample.substr(at, 1000));
      socket_->Write(grpc::ByteBuffer(slices.data(), slices.size()));
      expected += Framed(sample);
    }
    EXPECT_GE(socket_->pending_writes(), 3);
  });
  std::string sent(expected.size(), '\0');
  ASSERT_EQ(recv(peer_, sent.data(), sent.size(), MSG_WAITALL), sent.size());
  EXPECT_TRUE(sent == expected);
  shutdown(peer_, SHUT_WR);
  closed_.WaitForNotification();
  OnOwner([&] { EXPECT_EQ(socket_->pending_writes(), 0); });
}

TEST_F(MessageSocketTest, RefusesALengthAboveTheLimitBeforeItsBytes) {
  ASSERT_TRUE(SendRaw(Framed("ticket") + "\xff\xff\xff\xff"));
  closed_.WaitForNotification();
  EXPECT_THAT(end_, support::HasErrorCode(ErrorCode::kProtocolError));
}

TEST_F(MessageSocketTest, LimitsWhatWaitsForABlockedOwner) {
  OnOwner([&] {
    const std::string message = Framed(std::string(kMiB, 'x'));
    bool open = SendRaw(Framed("ticket"));
    for (int i = 0; open && i < 2 * MessageSocket::kUndeliveredBytesMax / kMiB;
         ++i)
      open = SendRaw(message);
    shutdown(peer_, SHUT_WR);
  });
  closed_.WaitForNotification();
  EXPECT_THAT(end_, support::HasErrorCode(ErrorCode::kOverloaded));
}

// Like TLS with a fast peer, it takes all bytes and always has more to read.
struct FastPeerSocket final : env::Socket {
  static constexpr int kMessages = 1000;

  absl::Status Start(env::SocketEvents* given) override {
    events = given;
    return absl::OkStatus();
  }
  void SetInterest(env::Interest) override {}
  absl::StatusOr<size_t> Receive(char* buffer, size_t size) override {
    if (++reads > kMessages) return absl::UnavailableError("it has ended");
    return std::string_view("\0\0\0\1x", 5).copy(buffer, size);
  }
  bool HasBuffered() const override { return true; }
  absl::StatusOr<size_t> Send(
      absl::Span<const std::string_view> parts) override {
    return parts.front().size();
  }
  bool sends_files() const override { return false; }
  absl::StatusOr<size_t> SendFile(const env::File&, int64_t, size_t) override {
    return absl::UnavailableError("it sends no files");
  }

  env::SocketEvents* events = nullptr;
  int reads = 0;
};

class FastPeerTest : public MessageSocketTest {
 protected:
  void SetUp() override {
    auto fast = std::make_unique<FastPeerSocket>();
    fast_ = fast.get();
    socket_ = std::make_unique<MessageSocket>(
        MessageSocket::Deps{.network = network_,
                            .owner = owner_,
                            .socket = std::move(fast),
                            .events = this});
  }

  FastPeerSocket* fast_ = nullptr;
};

TEST_F(FastPeerTest, OtherTasksRunBetweenReads) {
  network_->PostAlways([this] {
    fast_->events->OnReady({.read = true});
    OnOwner([this] { EXPECT_LT(received_.size(), FastPeerSocket::kMessages); });
  });
  closed_.WaitForNotification();
  // The task above needs the owner's loop until it ends.
  network_->Stop();
  EXPECT_EQ(received_.size(), FastPeerSocket::kMessages);
}

TEST_F(FastPeerTest, ABacklogMakesTheWriterWait) {
  // Only a sleeping loop lets the writer send.
  env::Task nothing = [] {};
  while (!network_->RunNow(nothing)) std::this_thread::yield();
  OnOwner([this] {
    const grpc::Slice frame(std::string(kMiB / 4, 'x'));
    for (int i = 0; i < 8; ++i) socket_->Write(grpc::ByteBuffer(&frame, 1));
    EXPECT_GT(socket_->pending_writes(), 0);
  });
}

}  // namespace
}  // namespace barnabas::broker
