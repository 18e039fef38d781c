// DescribeAcls, CreateAcls and DeleteAcls. The active controller checks the
// rights. It answers descriptions too, because tools read back what they have
// written, perhaps through another broker.
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "barnabas/v1/security.pb.h"
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "broker/kafka/api/forwarded_items.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::broker {
namespace {

// Kafka's enums have the numbers of ours, but ANY is 1, and 0 is UNKNOWN.
constexpr int8_t kAnyInFilter = 1;

absl::Status CheckAclLevel(const KafkaCall& call) {
  if (image::LevelOf(call.context().table->image(), image::kMetadataFeature) >=
      image::kAccessLevel)
    return absl::OkStatus();
  return MakeError(ErrorCode::kUnsupportedFeature,
                   absl::StrCat("ACLs require level ", image::kAccessLevel,
                                " of the feature \"metadata\""),
                   "upgrade all nodes, then run: barnabas cluster features "
                   "upgrade metadata");
}

// From a cluster without ACLs, MirrorMaker tolerates only SECURITY_DISABLED.
kafka::Error AclErrorOf(const KafkaCall& call, const absl::Status& status) {
  return CodeOf(status) == ErrorCode::kUnsupportedFeature
             ? call.Count(kafka::Error::kSecurityDisabled)
             : call.ErrorOf(status);
}

// DescribeAcls and DeleteAcls have filters with the same fields.
template <typename Filter>
absl::StatusOr<v1::AclFilter> AclFilterOf(const Filter& sent) {
  bool known = true;
  const auto number = [&known](int8_t value, bool (*is_valid)(int)) {
    if (value == kAnyInFilter) return int8_t{0};
    known = known && value != 0 && is_valid(value);
    return value;
  };
  v1::AclFilter filter;
  filter.set_kafka_resources_only(true);
  filter.set_resource_type(static_cast<v1::ResourceType>(
      number(sent.resource_type_filter, v1::ResourceType_IsValid)));
  filter.set_pattern(static_cast<v1::PatternType>(
      number(sent.pattern_type_filter, v1::PatternType_IsValid)));
  filter.set_operation(static_cast<v1::Operation>(
      number(sent.operation, v1::Operation_IsValid)));
  filter.set_permission(static_cast<v1::Permission>(
      number(sent.permission_type, v1::Permission_IsValid)));
  if (!known) {
    return MakeError(ErrorCode::kInvalidRequest,
                     "the filter has an unknown resource type, pattern type, "
                     "operation or permission",
                     "set all four; ANY matches everything");
  }
  if (sent.resource_name_filter) filter.set_name(*sent.resource_name_filter);
  if (sent.principal_filter) filter.set_principal(*sent.principal_filter);
  if (sent.host_filter) filter.set_host(*sent.host_filter);
  if (IsUtf8(filter.name()) && IsUtf8(filter.principal()) &&
      IsUtf8(filter.host()))
    return filter;
  return MakeError(ErrorCode::kInvalidRequest,
                   "a name in the filter is not valid UTF-8", "correct it");
}

// Collects the pages of the controller, on the threads of their answers.
class AclDescription : public std::enable_shared_from_this<AclDescription> {
 public:
  explicit AclDescription(KafkaCallPtr call) : call_(std::move(call)) {}

  void Start(const absl::StatusOr<v1::AclFilter>& filter) {
    absl::Status status = CheckAclLevel(*call_);
    status.Update(filter.status());
    if (!status.ok()) return Finish(status);
    *request_.mutable_acls() = *filter;
    AskForPage();
  }

 private:
  void AskForPage() {
    page_.Clear();
    call_->context().read_at_controller(
        call_->caller(), v1::DescribeAccessRequest(request_), &page_,
        AdminTimeoutOf(0),
        [self = shared_from_this()](const absl::Status& status) {
          self->OnPage(status);
        });
  }

  void OnPage(const absl::Status& status) {
    if (!status.ok()) return Finish(status);
    for (const v1::Acl& acl : page_.acls()) {
      by_resource_[{acl.resource_type(), acl.name(), acl.pattern()}].push_back(
          {acl.principal(), acl.host(), static_cast<int8_t>(acl.operation()),
           static_cast<int8_t>(acl.permission())});
    }
    if (!page_.more() || page_.acls().empty()) return Finish(status);
    *request_.mutable_after() = *page_.acls().rbegin();
    AskForPage();
  }

  void Finish(const absl::Status& status) {
    kafka::DescribeAclsResponse response;
    if (!status.ok()) {
      ItemErrors(call_.get()).Set(AclErrorOf(*call_, status), status, response);
      return call_->Reply(response);
    }
    for (auto& [resource, acls] : by_resource_) {
      const auto& [type, name, pattern] = resource;
      response.resources.push_back({static_cast<int8_t>(type), name,
                                    static_cast<int8_t>(pattern),
                                    std::move(acls)});
    }
    call_->Reply(response);
  }

  const KafkaCallPtr call_;

  v1::DescribeAccessRequest request_;
  v1::DescribeAccessResponse page_;
  std::map<std::tuple<v1::ResourceType, std::string, v1::PatternType>,
           std::vector<kafka::DescribeAclsResponse::Acl>>
      by_resource_;
};

class AclCreation final
    : public ForwardedItems<v1::CreateAclsRequest, v1::CreateAclsResponse> {
 public:
  AclCreation(KafkaCallPtr call, kafka::CreateAclsRequest request)
      : ForwardedItems(std::move(call), /*timeout_ms=*/0),
        request_(std::move(request)) {
    response_.results.resize(request_.creations.size());
  }

 private:
  size_t CountItems() const override { return request_.creations.size(); }

  absl::StatusOr<v1::CreateAclsRequest> Convert(size_t index) override {
    RETURN_IF_ERROR(CheckAclLevel(*call_));
    const kafka::CreateAclsRequest::Creation& sent = request_.creations[index];
    if (!IsUtf8(sent.resource_name) || !IsUtf8(sent.principal) ||
        !IsUtf8(sent.host)) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "a name in the ACL is not valid UTF-8", "correct it");
    }
    // The gRPC API has defaults for these, which could allow more than meant.
    if (sent.host.empty() || sent.resource_name.empty() ||
        sent.resource_pattern_type == 0) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "the ACL lacks its host, resource name or pattern type",
                       "set all three; the host * matches every address");
    }
    if (sent.resource_type == v1::RESOURCE_TYPE_SUBJECT) {
      return MakeError(ErrorCode::kInvalidRequest,
                       "Kafka's protocol has no ACLs for schemas",
                       "use barnabas security acl create --subject");
    }
    v1::CreateAclsRequest item;
    v1::Acl& acl = *item.add_acls();
    acl.set_principal(sent.principal);
    acl.set_host(sent.host);
    acl.set_permission(static_cast<v1::Permission>(sent.permission_type));
    acl.set_operation(static_cast<v1::Operation>(sent.operation));
    acl.set_resource_type(static_cast<v1::ResourceType>(sent.resource_type));
    acl.set_name(sent.resource_name);
    acl.set_pattern(static_cast<v1::PatternType>(sent.resource_pattern_type));
    return item;
  }

  void OnResult(size_t index, const absl::Status& status,
                const Result&) override {
    errors_.Set(AclErrorOf(*call_, status), status, response_.results[index]);
  }

  void Finish() override { call_->Reply(response_); }

  const kafka::CreateAclsRequest request_;
  kafka::CreateAclsResponse response_;
};

class AclDeletion final
    : public ForwardedItems<v1::DeleteAclsRequest, v1::DeleteAclsResponse> {
 public:
  AclDeletion(KafkaCallPtr call, kafka::DeleteAclsRequest request)
      : ForwardedItems(std::move(call), /*timeout_ms=*/0),
        request_(std::move(request)) {
    response_.filter_results.resize(request_.filters.size());
  }

 private:
  size_t CountItems() const override { return request_.filters.size(); }

  absl::StatusOr<v1::DeleteAclsRequest> Convert(size_t index) override {
    RETURN_IF_ERROR(CheckAclLevel(*call_));
    v1::DeleteAclsRequest item;
    ASSIGN_OR_RETURN(*item.add_filters(), AclFilterOf(request_.filters[index]));
    return item;
  }

  void OnResult(size_t index, const absl::Status& status,
                const Result& result) override {
    kafka::DeleteAclsResponse::Result& entry = response_.filter_results[index];
    errors_.Set(AclErrorOf(*call_, status), status, entry);
    if (!status.ok()) return;
    for (const v1::Acl& acl : result.acls()) {
      entry.matching_acls.push_back(
          {.error_message = std::nullopt,
           .resource_type = static_cast<int8_t>(acl.resource_type()),
           .resource_name = acl.name(),
           .pattern_type = static_cast<int8_t>(acl.pattern()),
           .principal = acl.principal(),
           .host = acl.host(),
           .operation = static_cast<int8_t>(acl.operation()),
           .permission_type = static_cast<int8_t>(acl.permission())});
    }
  }

  void Finish() override { call_->Reply(response_); }

  const kafka::DeleteAclsRequest request_;
  kafka::DeleteAclsResponse response_;
};

}  // namespace

void ServeDescribeAcls(const KafkaCallPtr& call,
                       const kafka::DescribeAclsRequest& request) {
  std::make_shared<AclDescription>(call)->Start(AclFilterOf(request));
}

void ServeCreateAcls(const KafkaCallPtr& call,
                     kafka::CreateAclsRequest request) {
  std::make_shared<AclCreation>(call, std::move(request))->Start();
}

void ServeDeleteAcls(const KafkaCallPtr& call,
                     kafka::DeleteAclsRequest request) {
  std::make_shared<AclDeletion>(call, std::move(request))->Start();
}

}  // namespace barnabas::broker
