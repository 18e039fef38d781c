#include "storage/env/net/poller.h"

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <functional>
#include <string>
#include <thread>

#include "absl/synchronization/notification.h"
#include "storage/env/net/socket.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "tests/support/matchers.h"

namespace barnabas::env {
namespace {

// A loop with one socket, which sends back what it receives.
class PollerTest : public testing::Test, private SocketEvents {
 protected:
  // Not in the constructor, because the loop calls OnReady at once.
  void SetUp() override {
    int pair[2];
    EXPECT_EQ(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    client_ = pair[0];
    OnLoop([&] {
      socket_ = MakeTcpSocket(pair[1], poller_.get());
      EXPECT_OK(socket_->Start(this));
    });
  }
  void TearDown() override {
    OnLoop([&] { socket_ = nullptr; });
    close(client_);
  }

  void OnLoop(const std::function<void()>& work) {
    absl::Notification done;
    loop_.RunOrPost([&] {
      work();
      done.Notify();
    });
    done.WaitForNotification();
  }

  // Sends one byte and returns whether it came back.
  bool Echoes() const {
    char byte = 'x';
    return write(client_, &byte, 1) == 1 && read(client_, &byte, 1) == 1;
  }

  // Only the loop uses it, so ThreadSanitizer finds tasks that overlap.
  int events_ = 0;
  int client_ = -1;
  const SystemClock clock_;
  const std::unique_ptr<Poller> poller_ = Poller::Open().value();
  ThreadEventLoop loop_{{.clock = &clock_, .poller = poller_.get()}};
  std::unique_ptr<Socket> socket_;

 private:
  void OnReady(Readiness) override {
    EXPECT_TRUE(loop_.IsOnLoop());
    ++events_;
    char byte = 0;
    if (socket_->Receive(&byte, 1).value_or(0) == 1)
      EXPECT_OK(socket_->Send({std::string_view(&byte, 1)}));
  }
};

TEST_F(PollerTest, RunsSocketsBorrowedTasksAndTimersOneAtATime) {
  constexpr int kRounds = 2000;
  std::thread borrower([&] {
    for (int i = 0; i < kRounds; ++i) OnLoop([&] { ++events_; });
  });
  for (int i = 0; i < kRounds; ++i) EXPECT_TRUE(Echoes());
  borrower.join();
  absl::Notification due;
  OnLoop([&] { loop_.After(absl::Milliseconds(1), [&] { due.Notify(); }); });
  due.WaitForNotification();
  OnLoop([&] { EXPECT_EQ(events_, 2 * kRounds); });
}

TEST_F(PollerTest, ServesSocketsWhileTasksNeverEnd) {
  std::atomic<bool> done = false;
  absl::Notification ended;
  std::function<void()> again = [&] {
    done ? ended.Notify() : loop_.PostAlways(again);
  };
  loop_.PostAlways(again);
  EXPECT_TRUE(Echoes());
  done = true;
  ended.WaitForNotification();
}

TEST_F(PollerTest, ReportsNothingOfASocketThatWasDestroyedMeanwhile) {
  OnLoop([&] {
    EXPECT_EQ(write(client_, "x", 1), 1);
    socket_ = nullptr;
  });
  char byte = 0;
  EXPECT_LE(read(client_, &byte, 1), 0);
  OnLoop([&] { EXPECT_EQ(events_, 0); });
}

}  // namespace
}  // namespace barnabas::env
