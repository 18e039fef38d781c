#include "metadata/access/quota.h"

#include <algorithm>
#include <cmath>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "metadata/access/principal.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::access {

absl::StatusOr<QuotaKey> QuotaKeyFrom(const v1::QuotaEntity& entity,
                                      const std::string& key) {
  using Match = QuotaKey::Match;
  const auto match = [](bool named, bool by_default) {
    return named ? Match::kNamed : by_default ? Match::kDefault : Match::kAny;
  };
  const auto* const known =
      std::find(kQuotaKeys.begin(), kQuotaKeys.end(), key);
  if (known == kQuotaKeys.end()) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        "there is no quota " + ToUtf8(key.substr(0, kNameBytesMax)),
        "use producer_byte_rate, consumer_byte_rate or request_percentage");
  }
  QuotaKey result{
      match(entity.has_user(), entity.default_user()), entity.user(),
      match(entity.has_client_id(), entity.default_client()),
      entity.client_id(), static_cast<QuotaKind>(known - kQuotaKeys.begin())};
  if (result.user_match == Match::kAny && result.client_match == Match::kAny) {
    return MakeError(ErrorCode::kInvalidRequest, "the quota names no entity",
                     "name a user, a client id, or both");
  }
  if (entity.has_user()) RETURN_IF_ERROR(CheckName("the user", result.user));
  if (result.user.starts_with(kUserKind)) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the user of a quota is a name, not a principal",
                     "leave \"User:\" out");
  }
  if (entity.has_client_id())
    RETURN_IF_ERROR(CheckName("the client id", result.client));
  return result;
}

absl::Status CheckQuotaValue(QuotaKind kind, double value) {
  const bool bytes = kind != QuotaKind::kRequests;
  if (std::isfinite(value) && value >= 0.01 &&
      (!bytes || value == std::floor(value)))
    return absl::OkStatus();
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat(KeyOf(kind), " cannot be ", value),
                   bytes ? "use a positive whole number" : "use 0.01 or more");
}

v1::QuotaEntity EntityOf(const QuotaKey& key) {
  using Match = QuotaKey::Match;
  v1::QuotaEntity entity;
  if (key.user_match == Match::kNamed) entity.set_user(key.user);
  if (key.user_match == Match::kDefault) entity.set_default_user(true);
  if (key.client_match == Match::kNamed) entity.set_client_id(key.client);
  if (key.client_match == Match::kDefault) entity.set_default_client(true);
  return entity;
}

std::string EntityTextOf(const QuotaKey& key) {
  std::string text;
  const auto add = [&](const char* label, QuotaKey::Match match,
                       const std::string& name) {
    if (match == QuotaKey::Match::kAny) return;
    absl::StrAppend(&text, text.empty() ? "" : ",", label,
                    match == QuotaKey::Match::kNamed ? name : "<default>");
  };
  add("user=", key.user_match, key.user);
  add("client-id=", key.client_match, key.client);
  return text;
}

}  // namespace barnabas::access
