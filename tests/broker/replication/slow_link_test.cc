// Tests when the two ends of a follow stream take each other for silent.
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <utility>

#include "broker/replication/leader_feed.h"
#include "broker/replication/leader_links.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/transfer_time.h"
#include "tests/support/matchers.h"
#include "tests/support/sim_event_loop.h"
#include "tests/support/sim_scheduler.h"

namespace barnabas::broker {
namespace {

struct DiscardingStream final : rpc::ByteStream {
  void Write(grpc::ByteBuffer) override {}
  void CloseWrites() override {}
  void Cancel() override {}
  size_t pending_writes() const override { return 0; }
};

// The test takes the place of the other end.
class SlowLinkTest : public testing::Test {
 protected:
  static constexpr int64_t kBytesOfAMinute = 60 * rpc::kStreamBytesPerSecondMin;

  SlowLinkTest() {
    links_.SetEpoch(BrokerEpoch(1));
    CopySource source;
    source.leader = BrokerId(1);
    session_ = links_.Follow(source, 1, loop_.get(), {});
    scheduler_.RunFor(absl::Milliseconds(1));
  }
  ~SlowLinkTest() override {
    loop_->Stop();
    links_.Stop();
  }

  void Announce(int64_t bytes) {
    internal::v1::FollowResponse response;
    response.set_next_bytes(bytes);
    tap_->OnProgress();
    events_->OnMessage(rpc::WriteMessage(response));
  }
  bool IsSilentAfter(int seconds) {
    scheduler_.RunFor(absl::Seconds(seconds));
    return !links_.Unreachable().empty();
  }

  support::SimScheduler scheduler_{1};
  std::shared_ptr<support::SimEventLoop> loop_ =
      std::make_shared<support::SimEventLoop>(&scheduler_);
  rpc::ByteStreamEvents* events_ = nullptr;
  std::shared_ptr<rpc::ByteStreamTap> tap_;
  LeaderLinks links_{{.self = BrokerId(2),
                      .cluster_id = "c",
                      .loop = loop_,
                      .dial = [this](const std::string&,
                                     const std::shared_ptr<env::EventLoop>&,
                                     rpc::ByteStreamEvents* events,
                                     std::shared_ptr<rpc::ByteStreamTap> tap) {
                        events_ = events;
                        tap_ = std::move(tap);
                        return std::make_unique<DiscardingStream>();
                      }}};
  std::unique_ptr<CopySession> session_;
};

TEST_F(SlowLinkTest, PartsOfAFrameKeepTheStreamOpen) {
  for (int second = 0; second < 60; ++second) {
    tap_->OnProgress();
    ASSERT_FALSE(IsSilentAfter(1));
  }
  EXPECT_TRUE(IsSilentAfter(2));
}

TEST_F(SlowLinkTest, AnAnnouncedFrameGetsTimeForItsSize) {
  Announce(kBytesOfAMinute);
  EXPECT_FALSE(IsSilentAfter(60));
  EXPECT_TRUE(IsSilentAfter(3));
}

TEST_F(SlowLinkTest, TheNextHeartbeatEndsTheAdditionalTime) {
  Announce(kBytesOfAMinute);
  internal::v1::FollowResponse response;
  response.mutable_heartbeat();
  events_->OnMessage(rpc::WriteMessage(response));
  EXPECT_TRUE(IsSilentAfter(3));
}

TEST_F(SlowLinkTest, TheLeaderWaitsForALargeFrameToo) {
  LeaderFeed feed(
      {.self = BrokerId(1), .cluster_id = "", .loop = loop_.get(), .wake = [] {
       }});
  internal::v1::FollowRequest request;
  request.mutable_open()->set_leader_id(1);
  ASSERT_OK(feed.OnMessage(rpc::WriteMessage(request)));
  scheduler_.RunFor(absl::Seconds(3));
  feed.OnProgress();
  EXPECT_OK(feed.OnTick());
  request.set_next_bytes(kBytesOfAMinute);
  ASSERT_OK(feed.OnMessage(rpc::WriteMessage(request)));
  scheduler_.RunFor(absl::Seconds(60));
  EXPECT_OK(feed.OnTick());
  scheduler_.RunFor(absl::Seconds(3));
  EXPECT_THAT(feed.OnTick(), support::HasErrorCode(ErrorCode::kSessionExpired));
}

}  // namespace
}  // namespace barnabas::broker
