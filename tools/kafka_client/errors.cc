#include "tools/kafka_client/errors.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::kafka_client {
namespace {

constexpr size_t kQuotedBytesMax = 400;
constexpr char kLogHint[] =
    "if this lasts, read the log of the source's broker";
constexpr char kRightHint[] =
    "grant the right at the source, or use another login in --source-config";
constexpr char kSizeHint[] =
    "raise max.message.bytes of the topic at the source";

struct KnownError {
  // The number and the name in Kafka's protocol guide.
  int16_t number;
  const char* name;
  ErrorCode code;
  const char* hint = kLogHint;
};

constexpr KnownError kKnownErrors[] = {
    {-1, "UNKNOWN_SERVER_ERROR", ErrorCode::kBrokerNotAvailable},
    {1, "OFFSET_OUT_OF_RANGE", ErrorCode::kOffsetOutOfRange},
    {2, "CORRUPT_MESSAGE", ErrorCode::kCorruptRecord},
    {3, "UNKNOWN_TOPIC_OR_PARTITION", ErrorCode::kUnknownTopic},
    {5, "LEADER_NOT_AVAILABLE", ErrorCode::kNotLeader},
    {6, "NOT_LEADER_OR_FOLLOWER", ErrorCode::kNotLeader},
    {7, "REQUEST_TIMED_OUT", ErrorCode::kRequestTimedOut},
    {8, "BROKER_NOT_AVAILABLE", ErrorCode::kBrokerNotAvailable},
    {9, "REPLICA_NOT_AVAILABLE", ErrorCode::kNotLeader},
    {10, "MESSAGE_TOO_LARGE", ErrorCode::kBatchTooLarge, kSizeHint},
    {12, "OFFSET_METADATA_TOO_LARGE", ErrorCode::kLimitExceeded,
     "raise offset.metadata.max.bytes at the source"},
    {13, "NETWORK_EXCEPTION", ErrorCode::kBrokerNotAvailable},
    {14, "COORDINATOR_LOAD_IN_PROGRESS", ErrorCode::kCoordinatorNotAvailable},
    {15, "COORDINATOR_NOT_AVAILABLE", ErrorCode::kCoordinatorNotAvailable},
    {16, "NOT_COORDINATOR", ErrorCode::kNotCoordinator},
    {17, "INVALID_TOPIC_EXCEPTION", ErrorCode::kInvalidTopicName},
    {18, "RECORD_LIST_TOO_LARGE", ErrorCode::kBatchTooLarge,
     "raise segment.bytes of the topic at the source"},
    {19, "NOT_ENOUGH_REPLICAS", ErrorCode::kNotEnoughReplicas},
    {20, "NOT_ENOUGH_REPLICAS_AFTER_APPEND", ErrorCode::kNotEnoughReplicas},
    {25, "UNKNOWN_MEMBER_ID", ErrorCode::kGroupNotEmpty,
     "stop the members of the group at the source"},
    {27, "REBALANCE_IN_PROGRESS", ErrorCode::kGroupNotEmpty,
     "stop the members of the group at the source"},
    {29, "TOPIC_AUTHORIZATION_FAILED", ErrorCode::kPermissionDenied,
     kRightHint},
    {30, "GROUP_AUTHORIZATION_FAILED", ErrorCode::kPermissionDenied,
     kRightHint},
    {31, "CLUSTER_AUTHORIZATION_FAILED", ErrorCode::kPermissionDenied,
     kRightHint},
    {32, "INVALID_TIMESTAMP", ErrorCode::kInvalidTimestamp,
     "raise the topic's limits for timestamps at the source"},
    {34, "ILLEGAL_SASL_STATE", ErrorCode::kUnauthenticated},
    {35, "UNSUPPORTED_VERSION", ErrorCode::kUnsupportedFeature},
    {41, "NOT_CONTROLLER", ErrorCode::kControllerNotAvailable},
    {42, "INVALID_REQUEST", ErrorCode::kInvalidRequest},
    {43, "UNSUPPORTED_FOR_MESSAGE_FORMAT", ErrorCode::kUnsupportedBatchFormat},
    {44, "POLICY_VIOLATION", ErrorCode::kInvalidRequest},
    {45, "OUT_OF_ORDER_SEQUENCE_NUMBER", ErrorCode::kOutOfOrderSequence},
    {46, "DUPLICATE_SEQUENCE_NUMBER", ErrorCode::kDuplicateSequence},
    {53, "TRANSACTIONAL_ID_AUTHORIZATION_FAILED", ErrorCode::kPermissionDenied,
     kRightHint},
    {54, "SECURITY_DISABLED", ErrorCode::kUnsupportedFeature,
     "configure an authorizer at the source"},
    {56, "KAFKA_STORAGE_ERROR", ErrorCode::kNotLeader},
    {58, "SASL_AUTHENTICATION_FAILED", ErrorCode::kUnauthenticated,
     "check the credentials in the file of --source-config"},
    {59, "UNKNOWN_PRODUCER_ID", ErrorCode::kUnknownProducerId},
    {61, "DELEGATION_TOKEN_AUTH_DISABLED", ErrorCode::kUnsupportedFeature},
    {64, "DELEGATION_TOKEN_REQUEST_NOT_ALLOWED",
     ErrorCode::kUnsupportedFeature},
    {65, "DELEGATION_TOKEN_AUTHORIZATION_FAILED", ErrorCode::kPermissionDenied,
     kRightHint},
    {69, "GROUP_ID_NOT_FOUND", ErrorCode::kUnknownGroup},
    {72, "LISTENER_NOT_FOUND", ErrorCode::kNotLeader},
    {74, "FENCED_LEADER_EPOCH", ErrorCode::kNotLeader},
    {75, "UNKNOWN_LEADER_EPOCH", ErrorCode::kNotLeader},
    {76, "UNSUPPORTED_COMPRESSION_TYPE", ErrorCode::kUnsupportedCompression},
    {78, "OFFSET_NOT_AVAILABLE", ErrorCode::kLeaderNotAvailable},
    {87, "INVALID_RECORD", ErrorCode::kInvalidRecord},
    {88, "UNSTABLE_OFFSET_COMMIT", ErrorCode::kUnstableOffset,
     "wait until the group's transaction has ended"},
    {89, "THROTTLING_QUOTA_EXCEEDED", ErrorCode::kQuotaExceeded},
    {100, "UNKNOWN_TOPIC_ID", ErrorCode::kUnknownTopic},
    {103, "INCONSISTENT_TOPIC_ID", ErrorCode::kUnknownTopic},
};

}  // namespace

absl::Status StatusOf(kafka::Error error, std::string_view subject,
                      const std::optional<std::string>& detail) {
  if (error == kafka::Error::kNone) return absl::OkStatus();
  const auto number = static_cast<int16_t>(error);
  const std::string unnamed = absl::StrCat("error ", number);
  KnownError known{number, unnamed.c_str(), ErrorCode::kProtocolError};
  for (const KnownError& each : kKnownErrors) {
    if (each.number == number) known = each;
  }
  std::string message = absl::StrCat("the source answers ", known.name, " for ",
                                     Printable(subject));
  if (detail && !detail->empty())
    absl::StrAppend(&message, ": ", Printable(*detail));
  return MakeError(known.code, message, known.hint);
}

absl::Status WrongResponse(const std::string& what) {
  return MakeError(ErrorCode::kProtocolError,
                   "the source's response " + Printable(what),
                   "check the source's broker, and any proxy in front of it");
}

std::string Printable(std::string_view text) {
  std::string result = ToUtf8(text.substr(0, kQuotedBytesMax));
  std::replace_if(result.begin(), result.end(), absl::ascii_iscntrl, ' ');
  return result;
}

std::string WithoutSecret(const std::string& text, const std::string& secret) {
  return absl::StrReplaceAll(text, {{secret, "[hidden]"}});
}

}  // namespace barnabas::kafka_client
