#include "broker/kafka/call.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "broker/kafka/connection.h"
#include "broker/kafka/errors.h"
#include "broker/kafka/request_charge.h"
#include "proto/kafka/discovery_messages.h"
#include "proto/types/error.h"
#include "proto/types/text.h"
#include "storage/record/byte_order.h"

namespace barnabas::broker {
namespace {

constexpr size_t kLoggedNameBytesMax = 100;
constexpr size_t kLoggedMessageBytesMax = 1000;
// A client pauses for the time in a response, also if the quota is raised
// meanwhile. The connection waits for the rest of a longer debt.
constexpr absl::Duration kThrottleTimeMax = absl::Minutes(1);

}  // namespace

std::string DescribeClient(std::string_view client_id) {
  return absl::StrCat("client \"",
                      absl::Utf8SafeCHexEscape(
                          ToUtf8(client_id.substr(0, kLoggedNameBytesMax))),
                      "\"");
}

KafkaCall::KafkaCall(std::shared_ptr<KafkaConnection> connection,
                     uint64_t number, Header header,
                     std::shared_ptr<const void> keeper, int64_t keeper_bytes)
    : connection_(std::move(connection)),
      number_(number),
      header_(std::move(header)),
      keeper_(std::move(keeper)),
      keeper_bytes_(keeper_bytes) {}

// NOLINTNEXTLINE(bugprone-exception-escape): nothing here throws.
KafkaCall::~KafkaCall() {
  // Only a broker that stops drops calls, so nothing is logged.
  if (!ended_) connection_->Complete({.number = number_, .close = ""});
}

const KafkaContext& KafkaCall::context() const {
  return connection_->server().context();
}
env::EventLoop& KafkaCall::loop() const { return connection_->loop(); }
env::EventLoop& KafkaCall::reading_loop() const {
  return *context().reading->At(std::hash<std::string>()(connection_->peer()));
}
FetchState& KafkaCall::fetch_state() { return connection_->fetch_state(); }
ShareSession& KafkaCall::share_session() {
  return connection_->share_session();
}

void KafkaCall::Pause() { connection_->Pause(); }

void KafkaCall::Resume(env::Task rest) { connection_->Resume(std::move(rest)); }

void KafkaCall::OnInterrupt(absl::AnyInvocable<void()> end) {
  connection_->OnInterrupt(number_, std::move(end));
}

kafka::Error KafkaCall::ErrorOf(const absl::Status& status, bool by_id) const {
  if (status.ok()) return kafka::Error::kNone;
  const kafka::Error error = KafkaErrorOf(status, api(), version(), by_id);
  if (error == kafka::Error::kUnknownServerError) Log(status);
  return Count(error);
}

kafka::Error KafkaCall::Count(kafka::Error error) const {
  if (error != kafka::Error::kNone)
    connection_->server().CountError(api(), error);
  return error;
}

void KafkaCall::Log(const absl::Status& status) const {
  const std::string message =
      KafkaMessageOf(status).value_or("").substr(0, kLoggedMessageBytesMax);
  connection_->server().refused_log().Add(
      connection_->peer(),
      absl::StrCat(AsAbsl(api().name), " of ", DescribeClient(client_id()),
                   ": ", absl::Utf8SafeCHexEscape(message)));
}

void KafkaCall::ChargeFetched(int64_t bytes) {
  if (header_.quota_use != QuotaUse::kNone)
    Charge(context(), caller(), access::QuotaKind::kConsumerBytes, bytes);
}

int32_t KafkaCall::ThrottleTimeMs() const {
  if (header_.quota_use == QuotaUse::kNone) return 0;
  return static_cast<int32_t>(absl::ToInt64Milliseconds(std::min(
      DebtOf(context(), caller(), header_.quota_use), kThrottleTimeMax)));
}

kafka::Encoder KafkaCall::BeginResponse() const {
  const kafka::Format format = api().FormatOf(version());
  kafka::Encoder encoder(format);
  // Send sets the size.
  encoder.out().Int<int32_t>(0);
  encoder.out().Int(header_.correlation_id);
  // A client reads ApiVersions before it knows the versions of the broker.
  if (format.flexible && api().key != kafka::ApiVersionsRequest::kApi.key)
    encoder.out().EndStructure({});
  return encoder;
}

void KafkaCall::Send(kafka::Encoder& encoder, bool encoded,
                     std::vector<OutgoingRecords>* records) {
  if (!encoded)
    return Close(absl::StrCat("the field ", AsAbsl(encoder.field()),
                              " of the response does not fit this version"));
  EncodedResponse response{encoder.out().Take(), encoder.insertions()};
  if (records != nullptr) response.records = std::move(*records);
  CHECK_EQ(response.records.size(), response.insertions.size())
      << "every insertion has its records";
  int64_t size =
      std::ssize(response.bytes) - static_cast<int64_t>(sizeof(int32_t));
  for (const OutgoingRecords& each : response.records) size += each.size;
  record::StoreBigEndian(static_cast<int32_t>(size), response.bytes.data());
  CHECK(!std::exchange(ended_, true)) << "a call ends once";
  connection_->Complete({number_, std::move(response)});
}

void KafkaCall::Skip() {
  CHECK(!std::exchange(ended_, true)) << "a call ends once";
  connection_->Complete({number_});
}

void KafkaCall::Close(std::string_view reason) {
  CHECK(!std::exchange(ended_, true)) << "a call ends once";
  connection_->Complete(
      {.number = number_,
       .close = absl::StrCat(AsAbsl(api().name), " version ", version(), " of ",
                             DescribeClient(client_id()), ": ",
                             absl::Utf8SafeCHexEscape(AsAbsl(
                                 reason.substr(0, kLoggedMessageBytesMax))))});
}

}  // namespace barnabas::broker
