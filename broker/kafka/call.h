// KafkaCall: one request of Kafka's protocol, as its handler sees it.
//
// A handler is called on the loop of the connection, and must not block. It
// ends the call once, with Reply, Skip or Close, at any time and on any thread.
// The connection sends the responses in the order of the requests. If the last
// reference to a call goes before it has ended, the connection is closed.
#ifndef BARNABAS_BROKER_KAFKA_CALL_H_
#define BARNABAS_BROKER_KAFKA_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "broker/kafka/context.h"
#include "metadata/access/caller.h"
#include "proto/kafka/codec.h"
#include "proto/kafka/error_code.h"
#include "storage/env/event_loop.h"

namespace barnabas::broker {

class FetchState;
class KafkaConnection;
class ShareSession;
struct OutgoingRecords;

// What a request uses of its caller's quotas. Produced and fetched bytes count
// in addition to the request.
enum class QuotaUse { kNone, kRequest, kProducedBytes, kFetchedBytes };

class KafkaCall {
 public:
  struct Header {
    const kafka::Api* api = nullptr;
    kafka::Version version = 0;
    int32_t correlation_id = 0;
    // Valid UTF-8.
    std::string client_id = {};
    std::shared_ptr<const access::Caller> caller = nullptr;
    // kNone while the cluster has no quota.
    QuotaUse quota_use = QuotaUse::kNone;
  };

  // `number` counts the requests of the connection.
  KafkaCall(std::shared_ptr<KafkaConnection> connection, uint64_t number,
            Header header, std::shared_ptr<const void> keeper,
            int64_t keeper_bytes = 0);
  ~KafkaCall();
  KafkaCall(const KafkaCall&) = delete;
  KafkaCall& operator=(const KafkaCall&) = delete;

  const KafkaContext& context() const;
  // It does not change during the call.
  const access::Caller& caller() const { return *header_.caller; }
  const kafka::Api& api() const { return *header_.api; }
  kafka::Version version() const { return header_.version; }
  const std::string& client_id() const { return header_.client_id; }
  // The loop of the connection.
  env::EventLoop& loop() const;
  // The loop on which the calls of the connection may wait for the disk.
  env::EventLoop& reading_loop() const;
  // Returns the owner of the memory of the Records in the request, once.
  std::shared_ptr<const void> TakeKeeper() { return std::move(keeper_); }
  // See ProducedBatch.
  int64_t keeper_bytes() const { return keeper_bytes_; }

  // Returns Kafka's code for `status` in the response to this call, and counts
  // it. `by_id` says that the request has named the topic by its id.
  kafka::Error ErrorOf(const absl::Status& status, bool by_id = false) const;
  // Counts a code that the handler has chosen itself, and returns it.
  kafka::Error Count(kafka::Error error) const;
  // Logs a permanent error whose message the response has no field for. The
  // number of such lines is limited.
  void Log(const absl::Status& status) const;

  // Charges the records of a response to the caller. Call it before Reply.
  void ChargeFetched(int64_t bytes);

  // Sets `throttle_time_ms`. `records` has one element for each
  // Records::inserted in the response.
  template <typename Response>
  void Reply(const Response& response,
             std::vector<OutgoingRecords>* records = nullptr) {
    kafka::Encoder encoder = BeginResponse();
    if constexpr (requires { response.throttle_time_ms; }) {
      if (const int32_t time_ms = ThrottleTimeMs(); time_ms > 0) {
        Response throttled = response;
        throttled.throttle_time_ms = time_ms;
        return Send(encoder, encoder.Encode(throttled), records);
      }
    }
    Send(encoder, encoder.Encode(response), records);
  }
  // Ends a call that has no response.
  void Skip();
  // Closes the connection after the earlier responses, and logs the reason.
  void Close(std::string_view reason);

  // Call these on the loop. The fetches of a connection share one state.
  FetchState& fetch_state();
  ShareSession& share_session();
  // For SASL, which changes the state of the connection.
  KafkaConnection& connection() const { return *connection_; }
  // No further request of this connection begins until Resume.
  void Pause();
  // Call it on any thread. It runs `rest` on the loop, unless the connection is
  // closed, and then ends the pause.
  void Resume(env::Task rest);
  // `end` runs when a call that waits should be answered now: another request
  // waits behind it, the broker stops, or the connection is closed.
  void OnInterrupt(absl::AnyInvocable<void()> end);

 private:
  int32_t ThrottleTimeMs() const;
  kafka::Encoder BeginResponse() const;
  void Send(kafka::Encoder& encoder, bool encoded,
            std::vector<OutgoingRecords>* records);

  const std::shared_ptr<KafkaConnection> connection_;
  const uint64_t number_;
  const Header header_;
  std::shared_ptr<const void> keeper_;
  const int64_t keeper_bytes_;
  bool ended_ = false;
};

// Names a client for the log.
std::string DescribeClient(std::string_view client_id);

using KafkaCallPtr = std::shared_ptr<KafkaCall>;

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_CALL_H_
