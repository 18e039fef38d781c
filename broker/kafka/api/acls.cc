// DescribeAcls, CreateAcls and DeleteAcls. There is no access control, so they
// get SECURITY_DISABLED. MirrorMaker tolerates only this error.
#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/api/admin_items.h"
#include "proto/types/error.h"

namespace barnabas::broker {
namespace {

template <typename Entry>
std::vector<Entry> AclRefusals(const KafkaCall& call, size_t count) {
  const absl::Status reason = MakeError(
      ErrorCode::kUnsupportedFeature, "Barnabas has no access control lists",
      "limit the access with client certificates");
  std::vector<Entry> entries(count);
  ItemErrors errors(&call);
  for (Entry& entry : entries) {
    errors.Set(call.Count(kafka::Error::kSecurityDisabled), reason, entry);
  }
  return entries;
}

}  // namespace

void ServeDescribeAcls(const KafkaCallPtr& call, kafka::DescribeAclsRequest) {
  call->Reply(AclRefusals<kafka::DescribeAclsResponse>(*call, 1)[0]);
}

void ServeCreateAcls(const KafkaCallPtr& call,
                     kafka::CreateAclsRequest request) {
  call->Reply(kafka::CreateAclsResponse{
      .results = AclRefusals<kafka::CreateAclsResponse::Result>(
          *call, request.creations.size())});
}

void ServeDeleteAcls(const KafkaCallPtr& call,
                     kafka::DeleteAclsRequest request) {
  call->Reply(kafka::DeleteAclsResponse{
      .filter_results = AclRefusals<kafka::DeleteAclsResponse::Result>(
          *call, request.filters.size())});
}

}  // namespace barnabas::broker
