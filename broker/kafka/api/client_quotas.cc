// DescribeClientQuotas and AlterClientQuotas (KIP-546). The active controller
// checks the rights and answers both.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/security.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/api/forwarded_items.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

using KafkaEntity = std::vector<kafka::QuotaEntityPart>;

constexpr char kUserEntity[] = "user";
constexpr char kClientEntity[] = "client-id";
// It has no quotas, but tools ask for them.
constexpr char kAddressEntity[] = "ip";

constexpr int8_t kMatchName = 0;
constexpr int8_t kMatchDefault = 1;
constexpr int8_t kMatchAny = 2;

KafkaEntity KafkaEntityOf(const v1::QuotaEntity& entity) {
  KafkaEntity parts;
  if (entity.has_user()) parts.push_back({kUserEntity, entity.user()});
  if (entity.default_user()) parts.push_back({kUserEntity, std::nullopt});
  if (entity.has_client_id())
    parts.push_back({kClientEntity, entity.client_id()});
  if (entity.default_client()) parts.push_back({kClientEntity, std::nullopt});
  return parts;
}

absl::StatusOr<v1::QuotaEntity> QuotaEntityOf(const KafkaEntity& parts) {
  v1::QuotaEntity entity;
  std::set<std::string> types;
  for (const auto& [type, name] : parts) {
    if (!types.insert(type).second) return RepeatedItemError();
    if (!IsUtf8(name.value_or(""))) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "the name of the entity is not valid UTF-8",
                       "correct it");
    }
    if (type == kUserEntity) {
      name ? entity.set_user(*name) : entity.set_default_user(true);
    } else if (type == kClientEntity) {
      name ? entity.set_client_id(*name) : entity.set_default_client(true);
    } else {
      return MakeError(ErrorCode::kInvalidRequest,
                       "there are no quotas for this type of entity",
                       "use the type user, client-id, or both");
    }
  }
  return entity;
}

absl::Status CheckQuotaFilter(
    const kafka::DescribeClientQuotasRequest& filter) {
  std::set<std::string> types;
  for (const auto& [type, match_type, name] : filter.components) {
    if (!types.insert(type).second) return RepeatedItemError();
    if (type != kUserEntity && type != kClientEntity &&
        type != kAddressEntity) {
      return MakeError(ErrorCode::kUnsupportedFeature,
                       "the filter has an unknown type of entity",
                       "use the type user, client-id, or both");
    }
    if (match_type < kMatchName || match_type > kMatchAny ||
        (match_type == kMatchName ? !name : !name.value_or("").empty())) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "the match type does not fit the name in the filter",
                       "use 0 with a name, or 1 or 2 without one");
    }
  }
  return absl::OkStatus();
}

bool MatchesQuotaFilter(const kafka::DescribeClientQuotasRequest& filter,
                        const KafkaEntity& entity) {
  for (const auto& wanted : filter.components) {
    const auto part =
        std::find_if(entity.begin(), entity.end(), [&](const auto& each) {
          return each.entity_type == wanted.entity_type;
        });
    if (part == entity.end() ||
        (wanted.match_type == kMatchName &&
         part->entity_name != wanted.match) ||
        (wanted.match_type == kMatchDefault && part->entity_name.has_value()))
      return false;
  }
  return !filter.strict || entity.size() == filter.components.size();
}

void RefuseQuotaDescription(KafkaCall& call, const absl::Status& status) {
  kafka::DescribeClientQuotasResponse response{.entries = std::nullopt};
  ItemErrors(&call).Set(status, response);
  call.Reply(response);
}

class QuotaAlteration final
    : public ForwardedItems<v1::AlterQuotasRequest, v1::AlterQuotasResponse> {
 public:
  QuotaAlteration(KafkaCallPtr call, kafka::AlterClientQuotasRequest request)
      : ForwardedItems(std::move(call), /*timeout_ms=*/0),
        request_(std::move(request)),
        repeated_(RemoveRepeatedItems(request_.entries, [](const auto& entry) {
          std::set<std::pair<std::string, std::optional<std::string>>> key;
          for (const auto& [type, name] : entry.entity) key.emplace(type, name);
          return key;
        })) {
    for (const auto& entry : request_.entries)
      response_.entries.push_back({.entity = entry.entity});
  }

 private:
  size_t CountItems() const override { return request_.entries.size(); }

  absl::StatusOr<v1::AlterQuotasRequest> Convert(size_t index) override {
    if (repeated_[index]) return RepeatedItemError();
    const auto& sent = request_.entries[index];
    v1::AlterQuotasRequest item;
    item.set_validate_only(request_.validate_only);
    v1::Quota& quota = *item.add_changes();
    ASSIGN_OR_RETURN(*quota.mutable_entity(), QuotaEntityOf(sent.entity));
    std::set<std::string> keys;
    for (const auto& [key, value, remove] : sent.ops) {
      if (!keys.insert(key).second) return RepeatedItemError();
      v1::QuotaValue& change = *quota.add_values();
      change.set_key(ToUtf8(key));
      if (!remove) change.set_value(value);
    }
    return item;
  }

  int64_t RecordsMax(const v1::AlterQuotasRequest& item) const override {
    return item.changes(0).values_size();
  }

  void OnResult(size_t index, const absl::Status& status,
                const Result&) override {
    errors_.Set(status, response_.entries[index]);
  }

  void Finish() override { call_->Reply(response_); }

  kafka::AlterClientQuotasRequest request_;
  const std::vector<bool> repeated_;
  kafka::AlterClientQuotasResponse response_;
};

}  // namespace

void ServeDescribeClientQuotas(const KafkaCallPtr& call,
                               kafka::DescribeClientQuotasRequest request) {
  if (const absl::Status valid = CheckQuotaFilter(request); !valid.ok())
    return RefuseQuotaDescription(*call, valid);
  const auto all = std::make_shared<v1::DescribeQuotasResponse>();
  call->context().read_at_controller(
      call->caller(), v1::DescribeQuotasRequest(), all.get(), AdminTimeoutOf(0),
      [call, all, filter = std::move(request)](const absl::Status& status) {
        if (!status.ok()) return RefuseQuotaDescription(*call, status);
        kafka::DescribeClientQuotasResponse response;
        for (const v1::Quota& quota : all->quotas()) {
          KafkaEntity entity = KafkaEntityOf(quota.entity());
          if (!MatchesQuotaFilter(filter, entity)) continue;
          auto& entry = response.entries->emplace_back();
          entry.entity = std::move(entity);
          for (const v1::QuotaValue& each : quota.values())
            entry.values.push_back({each.key(), each.value()});
        }
        call->Reply(response);
      });
}

void ServeAlterClientQuotas(const KafkaCallPtr& call,
                            kafka::AlterClientQuotasRequest request) {
  std::make_shared<QuotaAlteration>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
