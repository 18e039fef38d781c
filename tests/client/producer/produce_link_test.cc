// Tests of when a link counts as silent. The test advances the time.
#include "client/producer/produce_link.h"

#include <gtest/gtest.h>

#include <memory>

#include "absl/functional/function_ref.h"
#include "client/rpc/channel_pool.h"
#include "tests/client/scripted/scripted_cluster.h"
#include "tests/client/scripted/stepped_loop.h"

namespace barnabas::client {
namespace {

using testing_client::ScriptedCluster;
using testing_client::ScriptedState;
using testing_client::SteppedLoop;

// Counts the events. Used on the loop only.
class Events final : public ProduceLinkEvents {
 public:
  void OnLinkWritable(ProduceLink* link) override {
    writable = link->Room() > 0;
  }
  void OnLinkStored(ProduceLink*, const v1::PartitionAck&) override {}
  void OnLinkRefused(ProduceLink*, const v1::ProduceFailure&) override {
    ++refused;
  }
  void OnLinkSent(ProduceLink*, uint64_t) override {}
  void OnLinkClosed(ProduceLink*, const absl::Status&) override {
    writable = false;
    ++closed;
  }
  void OnLinkSilent(ProduceLink*) override { ++silent; }

  bool writable = false;
  int silent = 0;
  int refused = 0;
  int closed = 0;
};

class ProduceLinkTest : public ::testing::Test {
 protected:
  ProduceLinkTest() {
    deps_.channels = std::make_shared<rpc::ChannelPool>("test");
    deps_.loop = loop_.loop();
    deps_.events = &events_;
    cluster_.Change([](ScriptedState* state) {
      state->mutex.AssertHeld();
      state->heartbeat_ms = absl::ToInt64Milliseconds(absl::Hours(5));
    });
    link_ = std::make_unique<ProduceLink>(&deps_, cluster_.Endpoint(0));
  }

  ~ProduceLinkTest() override {
    loop_.Run([this] { link_ = nullptr; });
    loop_.loop()->Stop();
  }

  // Expects the link to become silent after kAnswerTimeout from now.
  void ExpectSilenceInTime() {
    loop_.Advance(ProduceLink::kAnswerTimeout - absl::Milliseconds(1));
    loop_.Run([this] {
      EXPECT_FALSE(link_->IsSilent());
      EXPECT_EQ(events_.silent, 0);
    });
    loop_.Advance(absl::Milliseconds(1));
    loop_.Run([this] {
      EXPECT_TRUE(link_->IsSilent());
      EXPECT_EQ(events_.silent, 1);
    });
  }

  // Lets the time pass until `done`, which runs on the loop, returns true.
  void PassUntil(absl::FunctionRef<bool()> done) {
    loop_.PassUntil([this, done] {
      bool result = false;
      loop_.Run([&result, done] { result = done(); });
      return result;
    });
  }

  // Opens a stream, and writes a frame that reaches the broker only after the
  // request timeout.
  void WriteSlowFrame() {
    loop_.Run([this] {
      deps_.options.request_timeout = absl::Seconds(200);
      link_->Open();
    });
    PassUntil([this] { return events_.writable; });
    cluster_.Pause(0);
    loop_.Run([this] { link_->Write({rpc::OutgoingBatch()}); });
    loop_.Advance(absl::Seconds(201));
  }

  SteppedLoop loop_;
  ScriptedCluster cluster_;
  Events events_;
  ProduceLinkDeps deps_;
  std::unique_ptr<ProduceLink> link_;
};

TEST_F(ProduceLinkTest, AStreamThatIsNotReadyBecomesSilent) {
  cluster_.Pause(0);
  loop_.Run([this] { link_->Open(); });
  ExpectSilenceInTime();
}

TEST_F(ProduceLinkTest, ASlowFrameGetsMoreTimeOnTheNextStream) {
  WriteSlowFrame();
  PassUntil([this] { return events_.closed > 0; });
  cluster_.Resume(0);
  WriteSlowFrame();
  cluster_.Resume(0);
  // The broker answers with a refusal, because the batch names no topic.
  PassUntil([this] { return events_.refused > 0 || events_.closed > 1; });
  loop_.Run([this] { EXPECT_GT(events_.refused, 0); });
  cluster_.Change([](ScriptedState* state) {
    state->mutex.AssertHeld();
    EXPECT_EQ(state->heartbeat_asked_ms, 10'000);
  });
}

TEST_F(ProduceLinkTest, OnlyALinkThatWaitsForAnAnswerBecomesSilent) {
  loop_.Run([this] { link_->Open(); });
  PassUntil([this] { return events_.writable; });
  cluster_.Pause(0);
  loop_.Advance(absl::Minutes(1));
  loop_.Run([this] {
    EXPECT_FALSE(link_->IsSilent());
    EXPECT_EQ(events_.silent, 0);
    link_->Write({rpc::OutgoingBatch()});
  });
  ExpectSilenceInTime();
}

}  // namespace
}  // namespace barnabas::client
