// QuotaKey: the callers and the kind of a quota, as in Kafka.
#ifndef BARNABAS_METADATA_ACCESS_QUOTA_H_
#define BARNABAS_METADATA_ACCESS_QUOTA_H_

#include <array>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/access.pb.h"

namespace barnabas::access {

enum class QuotaKind { kProducerBytes, kConsumerBytes, kRequests };

inline constexpr std::array kQuotaKeys = {
    "producer_byte_rate", "consumer_byte_rate", "request_percentage"};

inline const char* KeyOf(QuotaKind kind) {
  return kQuotaKeys[static_cast<size_t>(kind)];
}

// One limit of one entity.
struct QuotaKey {
  // In the order of their precedence.
  enum class Match { kNamed, kDefault, kAny };

  Match user_match = Match::kAny;
  std::string user = {};
  Match client_match = Match::kAny;
  std::string client = {};
  QuotaKind kind = QuotaKind::kProducerBytes;

  auto operator<=>(const QuotaKey&) const = default;
};

// Errors of both: INVALID_REQUEST.
absl::StatusOr<QuotaKey> QuotaKeyFrom(const v1::QuotaEntity& entity,
                                      const std::string& key);
absl::Status CheckQuotaValue(QuotaKind kind, double value);

v1::QuotaEntity EntityOf(const QuotaKey& key);
// "user=alice,client-id=<default>"
std::string EntityTextOf(const QuotaKey& key);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_QUOTA_H_
