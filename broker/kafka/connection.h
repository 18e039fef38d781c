// KafkaConnection: one connection of a Kafka client.
//
// It reads requests, passes them to their handlers, and sends the responses in
// the order of the requests. A request begins when all earlier ones have been
// answered, unless they may overlap (served_api.h), and when its quotas permit
// it (request_charge.h). While a request waits, the connection reads no further
// one.
//
// A malformed request, one of an API or version that is not served, or one
// without a valid credential (login.h) closes the connection after the earlier
// responses. The limits below and a revoked credential close it at once.
//
// Complete and the accessors are thread-safe. Everything else runs on the loop.
#ifndef BARNABAS_BROKER_KAFKA_CONNECTION_H_
#define BARNABAS_BROKER_KAFKA_CONNECTION_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "broker/kafka/login.h"
#include "broker/kafka/request_charge.h"
#include "broker/kafka/request_reader.h"
#include "broker/kafka/response_writer.h"
#include "broker/kafka/server.h"
#include "storage/env/event_loop.h"
#include "storage/env/net/socket.h"

namespace barnabas::broker {

class KafkaConnection final
    : public std::enable_shared_from_this<KafkaConnection>,
      private env::SocketEvents {
 public:
  // Requests without a response. There may always be one.
  static constexpr size_t kOpenRequestsMax = 256;
  static constexpr int64_t kOpenRequestBytesMax = 16 * kMiB;
  // The time without an open request, for a TLS handshake, for a login, for a
  // large request to arrive, and in which the client reads nothing of a
  // response.
  static constexpr int kIdleSecondsMax = 600;
  static constexpr int kHandshakeSecondsMax = 10;
  static constexpr int kLoginSecondsMax = 10;
  static constexpr int kArrivalSecondsMax = 30;
  static constexpr int kUnreadSecondsMax = 60;

  // The end of a call.
  struct Completion {
    uint64_t number = 0;
    EncodedResponse response = {};
    // If it is set, the connection is closed instead, for this reason.
    std::optional<std::string> close = std::nullopt;
    // The monotonic time of Complete.
    absl::Duration time = {};
  };

  // `peer` is "host:port". `on_closed` runs once, on the loop.
  KafkaConnection(KafkaServer* server, env::EventLoop* loop,
                  std::unique_ptr<env::Socket> socket, std::string peer,
                  std::function<void()> on_closed);
  ~KafkaConnection() override;

  void Start();
  // Call it every second.
  void Tick();
  // Begins no further request, and closes when the others are answered.
  void Drain();
  // A `reason` is logged.
  void Close(std::string_view reason = "");
  int64_t held_bytes() const { return held_bytes_; }

  // For KafkaCall.
  void Complete(Completion completion);
  void OnInterrupt(uint64_t number, absl::AnyInvocable<void()> end);
  void Pause() { deferred_ = true; }
  void Resume(env::Task rest);
  FetchState& fetch_state();
  ShareSession& share_session();
  KafkaServer& server() const { return *server_; }
  env::EventLoop& loop() const { return *loop_; }
  const std::string& peer() const { return peer_; }

  // For the handlers of SASL, on the loop.
  using SaslReply =
      absl::AnyInvocable<void(const absl::StatusOr<std::string>&)>;
  KafkaLogin& login() { return login_; }
  // Passes a message to the exchange. `reply` runs on the loop, unless the
  // connection is closed before. After an error, no further request begins.
  void ContinueLogin(const std::string& message, SaslReply reply);
  // Begins no further request, and closes after the responses to the open ones.
  void EndAfterResponses(std::string reason = "");

 private:
  // A request whose response is not in the writer yet.
  struct Slot {
    int64_t request_bytes = 0;
    std::optional<Completion> completion = std::nullopt;
    bool produces = false;
  };

  void OnReady(env::Readiness readiness) override;
  // Handles requests and responses as far as possible. `readable` says that the
  // socket has bytes.
  void Advance(bool readable);
  void PostAdvance();
  // Returns whether the next request has begun.
  bool TryBegin();
  // Checks the credential of the next request and charges it, once. Returns
  // whether it may go on. `head` is its beginning, and `bytes` its size.
  bool TryAdmit(std::string_view head, int64_t bytes);
  // Returns the number of the request.
  uint64_t AddSlot(const KafkaServer::Row* row, int64_t bytes);
  void Begin(const KafkaServer::Row* row, std::string_view request);
  void BeginBareSasl(std::string_view message);
  void OnSaslStep(absl::StatusOr<SaslExchange::Step> step);
  // Passes the certificate to the login, once it is known.
  void Identify();
  bool WantsInput() const;
  // Returns whether the socket may have more bytes.
  bool Receive();
  void Reserve(int64_t bytes);
  // Moves completed responses to the writer. Returns whether there were any.
  bool Collect();
  void Send();
  // Sends the responses that were completed outside of Advance.
  void OnCompleted();
  // Returns false if further completions have arrived, which the caller
  // collects.
  bool EndCollecting();
  void Settle();
  void Interrupt();

  KafkaServer* const server_;
  env::EventLoop* const loop_;
  const std::string peer_;

  // Null after Close.
  std::unique_ptr<env::Socket> socket_;
  std::function<void()> on_closed_;
  RequestReader reader_;
  ResponseWriter writer_;
  env::Interest interest_;
  bool reserving_ = false;
  bool deferred_ = false;
  bool draining_ = false;
  bool advance_posted_ = false;
  int64_t held_bytes_ = 0;

  // Who the client is. `sasl_reply_` is set while a message is being verified.
  KafkaLogin login_;
  bool identified_ = false;
  SaslReply sasl_reply_;

  // The next request once it is admitted, and the timer of its wait, or 0.
  std::optional<RequestCharge> charge_;
  env::TimerId quota_timer_ = 0;

  // The open requests, the number of the first one, and what the last one is.
  std::deque<Slot> slots_;
  uint64_t first_slot_ = 0;
  int64_t open_bytes_ = 0;
  const KafkaServer::Row* last_row_ = nullptr;
  absl::AnyInvocable<void()> interrupt_;
  std::shared_ptr<FetchState> fetch_state_;
  std::unique_ptr<ShareSession> share_session_;

  // Seconds since the last request, the beginning of a large one, the last
  // progress of a response, and the beginning of a login.
  int idle_seconds_ = 0;
  int arrival_seconds_ = 0;
  int unread_seconds_ = 0;
  int login_seconds_ = 0;

  absl::Mutex mutex_;
  std::vector<Completion> completed_ ABSL_GUARDED_BY(mutex_);
  // The loop will look at `completed_` without being asked.
  bool collecting_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_CONNECTION_H_
