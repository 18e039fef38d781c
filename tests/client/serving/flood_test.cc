// Tests the listener with floods that gRPC 1.51 cannot limit, each with
// plaintext, with TLS, and with TLS and client certificates.
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <list>
#include <memory>
#include <string>
#include <thread>

#include "absl/strings/escaping.h"
#include "barnabas/v1/node_admin.grpc.pb.h"
#include "client/serving/listener.h"
#include "client/serving/node_admin.h"
#include "storage/env/memory.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/tls/certificate_maker.h"
#include "tests/client/serving/http2_caller.h"
#include "tests/support/matchers.h"

namespace barnabas::rpc {
namespace {

constexpr char kPath[] = "/barnabas.v1.NodeAdmin/GetLogLevels";
// Every flood ends after this amount, whatever the server does.
constexpr int64_t kFloodBytesMax = 512 * kMiB;

class FloodTest : public ::testing::TestWithParam<std::string> {
 protected:
  FloodTest() : loop_({&clock_, "test"}), admin_(&levels_, &loop_, nullptr) {}

  void SetUp() override {
    if (GetParam() == "Plaintext") return;
    const absl::Time begin = clock_.Wall() - absl::Hours(1);
    const absl::Time end = clock_.Wall() + absl::Hours(1);
    ASSERT_OK_AND_ASSIGN(const auto ca, tls::MakeCa(begin, end));
    ASSERT_OK_AND_ASSIGN(
        const auto own,
        tls::MakeCertificate(ca,
                             {"test", begin, end, true, true, {"127.0.0.1"}}));
    std::filesystem::remove_all(folder_);
    ASSERT_OK(tls::SaveCertificate(folder_, own, ca.certificate));
    tls::CertificateSource::Options files;
    files.certificate_file = folder_ + "/tls.crt";
    files.key_file = folder_ + "/tls.key";
    files.ca_paths = {folder_};
    ASSERT_OK_AND_ASSIGN(security_.certificates,
                         tls::CertificateSource::Open(files, clock_.Wall()));
    security_.plaintext = false;
    security_.client_certificates = GetParam() == "ClientCertificates";
    credentials_ = grpc::SslCredentials(
        {ca.certificate.text, own.key.text, own.certificate.text});
  }

  void Greet(Http2Caller* caller) const {
    if (!security_.plaintext)
      caller->StartTls(security_.client_certificates ? folder_ : "");
    caller->Greet();
  }

  void StartListener(ListenerOptions options = {}) {
    options.name = "test";
    options.host = "127.0.0.1";
    options.services = {{v1::NodeAdmin::service_full_name(), &admin_}};
    options.security = security_;
    options.guard.unproductive_bytes_max = 2 * kMiB;
    auto started = Listener::Start(options);
    ASSERT_OK(started);
    listener_ = *std::move(started);
    channel_ = NewChannel();
    ASSERT_TRUE(OthersAreServed());
  }

  // A client that was connected before the flood.
  bool OthersAreServed() {
    grpc::ClientContext context;
    context.set_deadline(gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC),
                                      gpr_time_from_seconds(30, GPR_TIMESPAN)));
    context.set_wait_for_ready(true);
    v1::GetLogLevelsResponse response;
    const grpc::Status status = v1::NodeAdmin::NewStub(channel_)->GetLogLevels(
        &context, v1::GetLogLevelsRequest(), &response);
    EXPECT_TRUE(status.ok()) << status.error_message();
    return status.ok();
  }

  std::shared_ptr<grpc::Channel> NewChannel() const {
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
    return grpc::CreateCustomChannel(
        "127.0.0.1:" + std::to_string(listener_->port()), credentials_,
        arguments);
  }

  // Sends the beginning of a literal with a declared length of about 268
  // million bytes (RFC 7541, section 5.1), in a header block that continues.
  static void SayLiteral(Http2Caller* caller) {
    caller->Send(http2::Frame(http2::kHeaders, 0, 1,
                              std::string("\x10\x01x\x7f\x80\xff\xff\x7f", 8)));
  }

  // Connects, opens a call, and sends `piece` repeatedly until the server
  // closes the connection.
  void ExpectCut(const std::string& piece) {
    StartListener();
    Http2Caller caller(listener_->port());
    Greet(&caller);
    caller.Send(http2::Frame(http2::kHeaders, http2::kEndHeaders, 1,
                             http2::CallHeaders(kPath)));
    EXPECT_TRUE(caller.FloodsUntilCut(piece, kFloodBytesMax))
        << caller.sent_bytes();
    EXPECT_TRUE(OthersAreServed());
  }

  const std::string folder_ = ::testing::TempDir() + "flood_certificates";
  ListenerSecurity security_;
  std::shared_ptr<grpc::ChannelCredentials> credentials_ =
      grpc::InsecureChannelCredentials();
  env::SystemClock clock_;
  env::ThreadEventLoop loop_;
  env::LogLevels levels_;
  NodeAdminService admin_;
  std::unique_ptr<Listener> listener_;
  std::shared_ptr<grpc::Channel> channel_;
};

TEST_P(FloodTest, DetectsStreamsThatAreResetWhenOpened) {
  StartListener();
  Http2Caller caller(listener_->port());
  Greet(&caller);
  uint32_t stream = 1;
  bool cut = false;
  while (!cut && stream < 400000) {
    std::string pairs;
    for (int i = 0; i < 100; ++i, stream += 2) {
      pairs += http2::Frame(http2::kHeaders, http2::kEndHeaders, stream,
                            http2::CallHeaders(kPath));
      pairs += http2::Frame(http2::kRstStream, 0, stream, http2::Number(8));
    }
    cut = !caller.Send(pairs);
  }
  EXPECT_TRUE(cut) << stream;
  EXPECT_EQ(listener_->offenders(), 1);
  EXPECT_TRUE(OthersAreServed());
}

TEST_P(FloodTest, DetectsEndlessHeaders) {
  StartListener();
  Http2Caller caller(listener_->port());
  Greet(&caller);
  SayLiteral(&caller);
  EXPECT_TRUE(caller.FloodsUntilCut(
      http2::Frame(http2::kContinuation, 0, 1, std::string(16 * kKiB, 'a')),
      kFloodBytesMax));
  EXPECT_TRUE(OthersAreServed());
}

// gRPC reads a flood on the thread that added the connection, without an end.
TEST_P(FloodTest, AFloodDoesNotBlockOtherClients) {
  ListenerOptions options;
  options.guard.unanswered_max = absl::InfiniteDuration();
  StartListener(options);
  std::atomic<bool> cut = false;
  std::thread flood([&] {
    Http2Caller caller(listener_->port());
    Greet(&caller);
    SayLiteral(&caller);
    caller.FloodsUntilCut(
        http2::Frame(http2::kContinuation, 0, 1, std::string(9, 'a')),
        kFloodBytesMax);
    cut = true;
  });
  for (int i = 0; i < 20 && !cut; ++i) {
    channel_ = NewChannel();
    EXPECT_TRUE(OthersAreServed());
  }
  listener_ = nullptr;
  flood.join();
}

TEST_P(FloodTest, DetectsEndlessSmallHeaders) {
  StartListener();
  Http2Caller caller(listener_->port());
  Greet(&caller);
  caller.Send(http2::Frame(http2::kHeaders, 0, 1, http2::Header("a", "b")));
  std::string block;
  while (block.size() < 8 * kKiB) block += http2::Header("name", "value");
  EXPECT_TRUE(caller.FloodsUntilCut(
      http2::Frame(http2::kContinuation, 0, 1, block), kFloodBytesMax));
  EXPECT_TRUE(OthersAreServed());
}

TEST_P(FloodTest, DetectsEmptyContinuations) {
  StartListener();
  Http2Caller caller(listener_->port());
  Greet(&caller);
  caller.Send(http2::Frame(http2::kHeaders, 0, 1, http2::Header("a", "b")));
  EXPECT_TRUE(caller.FloodsUntilCut(
      http2::Frame(http2::kContinuation, 0, 1, ""), kFloodBytesMax));
  EXPECT_TRUE(OthersAreServed());
}

TEST_P(FloodTest, DetectsSettings) {
  ExpectCut(http2::Frame(http2::kSettings, 0, 0, ""));
}

TEST_P(FloodTest, DetectsPings) {
  ExpectCut(http2::Frame(http2::kPing, 0, 0, "12345678"));
}

TEST_P(FloodTest, DetectsWindowUpdates) {
  ExpectCut(http2::Frame(http2::kWindowUpdate, 0, 0, http2::Number(1)));
}

TEST_P(FloodTest, DetectsPriorities) {
  ExpectCut(http2::Frame(http2::kPriority, 0, 1, std::string(5, '\0')));
}

TEST_P(FloodTest, DetectsEmptyData) {
  ExpectCut(http2::Frame(http2::kData, 0, 1, ""));
}

TEST_P(FloodTest, DetectsUnknownFrames) {
  ExpectCut(http2::Frame(static_cast<http2::FrameType>(77), 0, 0, "what?"));
}

TEST_P(FloodTest, ClosesAFloodBeforeTheFirstStreamEarly) {
  StartListener();
  Http2Caller caller(listener_->port());
  Greet(&caller);
  EXPECT_TRUE(caller.FloodsUntilCut(
      http2::Frame(http2::kWindowUpdate, 0, 0, http2::Number(1)),
      kFloodBytesMax));
  EXPECT_TRUE(OthersAreServed());
}

// Responses that are not read must not accumulate either.
TEST_P(FloodTest, ClosesAClientThatSendsSettingsAndReadsNothing) {
  StartListener();
  Http2Caller caller(listener_->port());
  Greet(&caller);
  caller.ReadNothing();
  caller.FloodsUntilCut(http2::Frame(http2::kSettings, 0, 0, ""),
                        kFloodBytesMax);
  EXPECT_TRUE(caller.WaitForCut(absl::Seconds(30)));
  EXPECT_TRUE(OthersAreServed());
}

TEST_P(FloodTest, ClosesOpenStreamsWhenMemoryIsLow) {
  ListenerOptions options;
  // Every process uses more.
  options.memory_bytes_max = 1;
  StartListener(options);
  Http2Caller caller(listener_->port());
  Greet(&caller);
  for (uint32_t stream = 1; stream < 1600; stream += 2) {
    if (!caller.Send(http2::Frame(http2::kHeaders, http2::kEndHeaders, stream,
                                  http2::CallHeaders(kPath)))) {
      break;
    }
  }
  EXPECT_TRUE(caller.WaitForCut(absl::Seconds(30)));
  EXPECT_EQ(listener_->offenders(), 1);
  EXPECT_TRUE(OthersAreServed());
}

TEST_P(FloodTest, ClosesClientsWithUnreadResponsesWhenMemoryIsLow) {
  PeerMemoryUsage held;
  ListenerOptions options;
  options.memory_bytes_max = 1;
  options.held = &held;
  StartListener(options);
  Http2Caller caller(listener_->port());
  Greet(&caller);
  caller.Send(http2::Frame(http2::kHeaders,
                           http2::kEndHeaders | http2::kEndStream, 1,
                           http2::CallHeaders(kPath)));
  ASSERT_TRUE(caller.IsAnswered(absl::Seconds(30)));
  const auto share =
      held.Open("ipv4:" + listener_->acceptor()->Connections().back().peer);
  share->Add(60 * kMiB);
  EXPECT_TRUE(caller.WaitForCut(absl::Seconds(30)));
  EXPECT_EQ(listener_->offenders(), 1);
  EXPECT_TRUE(OthersAreServed());
}

// Each kind of protocol violation once.
TEST_P(FloodTest, InvalidFramesAffectOnlyTheirSender) {
  StartListener();
  const std::string headers = http2::Frame(http2::kHeaders, http2::kEndHeaders,
                                           1, http2::CallHeaders(kPath));
  const std::string broken[] = {
      // For stream 0, for a stream that only a server may open, and for one
      // that was never opened.
      http2::Frame(http2::kData, 0, 0, "x"),
      http2::Frame(http2::kHeaders, http2::kEndHeaders, 2,
                   http2::CallHeaders(kPath)),
      http2::Frame(http2::kData, 0, 9, "x"),
      http2::Frame(http2::kRstStream, 0, 9, http2::Number(8)),
      // With a wrong size.
      http2::Frame(http2::kSettings, 0, 0, "12345"),
      http2::Frame(http2::kPing, 0, 0, "1234"),
      http2::Frame(http2::kWindowUpdate, 0, 0, "12"),
      http2::Frame(http2::kData, 0, 1, std::string(100 * 1024, 'x')),
      // A header block that is interrupted by another frame.
      headers + http2::Frame(http2::kHeaders, 0, 3, "") +
          http2::Frame(http2::kPing, 0, 0, "12345678"),
      http2::Frame(http2::kContinuation, http2::kEndHeaders, 1, ""),
      // A window overflow, an unknown index, and a string longer than its
      // block.
      http2::Frame(http2::kWindowUpdate, 0, 0, http2::Number(0x7fffffff)) +
          http2::Frame(http2::kWindowUpdate, 0, 0, http2::Number(0x7fffffff)),
      http2::Frame(http2::kHeaders, http2::kEndHeaders, 1, "\xff\xff\xff\x7f"),
      http2::Frame(http2::kHeaders, http2::kEndHeaders, 1,
                   std::string("\x10\x7e\x61", 3)),
      http2::Frame(http2::kGoAway, 0, 0, std::string(8, '\0')) + headers,
  };
  for (const std::string& frames : broken) {
    Http2Caller caller(listener_->port());
    Greet(&caller);
    caller.Send(frames);
    EXPECT_TRUE(OthersAreServed()) << absl::CEscape(frames.substr(0, 40));
  }
}

TEST_P(FloodTest, MessagesWithAWrongSizeAreHandledSafely) {
  StartListener();
  for (const uint32_t size : {0xffffffffu, 0x7fffffffu, 100u << 20}) {
    Http2Caller caller(listener_->port());
    Greet(&caller);
    caller.Send(
        http2::Frame(http2::kHeaders, http2::kEndHeaders, 1,
                     http2::CallHeaders(kPath)) +
        http2::Frame(http2::kData, 0, 1,
                     std::string(1, '\0') + http2::Number(size) + "rest"));
    EXPECT_TRUE(OthersAreServed());
    // The announced data is sent.
    EXPECT_TRUE(caller.FloodsUntilCut(
        http2::Frame(http2::kData, 0, 1, std::string(16 * kKiB, 'x')),
        kFloodBytesMax));
    EXPECT_TRUE(OthersAreServed());
  }
}

TEST_P(FloodTest, AStrangerGetsAStreamOnlyIfNoCertificateIsRequired) {
  StartListener();
  Http2Caller caller(listener_->port());
  if (!security_.plaintext) caller.StartTls("");
  caller.Greet();
  caller.Send(http2::Frame(http2::kHeaders,
                           http2::kEndHeaders | http2::kEndStream, 1,
                           http2::CallHeaders(kPath)));
  ASSERT_TRUE(caller.IsAnswered(absl::Seconds(30)));
  EXPECT_EQ(caller.got_answer(), !security_.client_certificates);
}

TEST_P(FloodTest, IdleConnectionsAreLimitedByMemory) {
  ListenerOptions options;
  options.connection_memory_share =
      250.0 * kKiB * 4 / static_cast<double>(env::MemoryLimitBytes());
  StartListener(options);
  // They have 16 KiB without TLS, and 100 KiB with it. One is open already.
  std::list<Http2Caller> callers;
  for (int i = 0; i < (security_.plaintext ? 15 : 2); ++i)
    callers.emplace_back(listener_->port());
  EXPECT_TRUE(callers.back().WaitForCut(absl::Seconds(30)));
  EXPECT_EQ(listener_->facts().over_limit, 1);
}

INSTANTIATE_TEST_SUITE_P(, FloodTest,
                         ::testing::Values("Plaintext", "Tls",
                                           "ClientCertificates"),
                         [](const auto& each) { return each.param; });

}  // namespace
}  // namespace barnabas::rpc
