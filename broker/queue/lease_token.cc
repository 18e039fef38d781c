#include "broker/queue/lease_token.h"

#include <array>
#include <bit>
#include <cstring>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/split_mix.h"
#include "proto/types/text.h"

namespace barnabas::queue {
namespace {

static_assert(std::endian::native == std::endian::little);

constexpr char kTokenVersion = 1;
// The positions of the fields.
constexpr size_t kQueueIdAt = 1;
constexpr size_t kTopicAt = 9;
constexpr size_t kPartitionAt = 25;
constexpr size_t kOffsetAt = 29;
constexpr size_t kLeaseAt = 37;
constexpr size_t kCheckAt = 45;
constexpr size_t kTokenBytes = 48;

using TokenBytes = std::array<char, kTokenBytes>;

template <typename Value>
void PutField(TokenBytes& bytes, size_t at, const Value& value) {
  std::memcpy(&bytes[at], &value, sizeof(value));
}

template <typename Value>
Value FieldAt(const TokenBytes& bytes, size_t at) {
  Value value{};
  std::memcpy(&value, &bytes[at], sizeof(value));
  return value;
}

TokenBytes WithCheck(TokenBytes bytes) {
  std::memset(&bytes[kCheckAt], 0, kTokenBytes - kCheckAt);
  uint64_t check = 0;
  for (size_t at = 0; at < kTokenBytes; at += sizeof(check))
    check = SplitMix64(check ^ FieldAt<uint64_t>(bytes, at));
  std::memcpy(&bytes[kCheckAt], &check, kTokenBytes - kCheckAt);
  return bytes;
}

absl::Status NoToken(const std::string& why) {
  return MakeError(ErrorCode::kInvalidRequest, "the token is not valid: " + why,
                   "pass the token of a delivery unchanged");
}

}  // namespace

absl::StatusOr<LeaseToken> LeaseToken::Parse(std::string_view text) {
  if (text.size() != kTextBytes) {
    return NoToken(
        absl::StrCat("it has ", text.size(), " bytes instead of ", kTextBytes));
  }
  std::string decoded;
  TokenBytes bytes{};
  if (absl::WebSafeBase64Unescape(AsAbsl(text), &decoded) &&
      decoded.size() == kTokenBytes)
    std::memcpy(bytes.data(), decoded.data(), kTokenBytes);
  if (bytes[0] != kTokenVersion || WithCheck(bytes) != bytes)
    return NoToken("no broker has made this text");
  return LeaseToken{
      .queue_id = FieldAt<uint64_t>(bytes, kQueueIdAt),
      .partition = {TopicId(FieldAt<std::array<uint8_t, 16>>(bytes, kTopicAt)),
                    PartitionIndex(FieldAt<int32_t>(bytes, kPartitionAt))},
      .offset = Offset(FieldAt<int64_t>(bytes, kOffsetAt)),
      .lease = FieldAt<LeaseId>(bytes, kLeaseAt)};
}

std::string LeaseToken::ToString() const {
  TokenBytes bytes{kTokenVersion};
  PutField(bytes, kQueueIdAt, queue_id);
  PutField(bytes, kTopicAt, partition.topic.bytes());
  PutField(bytes, kPartitionAt, partition.partition.value());
  PutField(bytes, kOffsetAt, offset.value());
  PutField(bytes, kLeaseAt, lease);
  bytes = WithCheck(bytes);
  return absl::WebSafeBase64Escape({bytes.data(), bytes.size()});
}

}  // namespace barnabas::queue
