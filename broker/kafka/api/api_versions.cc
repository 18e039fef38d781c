// ApiVersions: lists the APIs and their versions.
#include <algorithm>
#include <string_view>

#include "absl/strings/ascii.h"
#include "broker/kafka/api/apis.h"
#include "broker/kafka/api/record_apis.h"
#include "broker/kafka/context.h"
#include "metadata/image/features.h"

namespace barnabas::broker {
namespace {

// KIP-511: letters and digits, with dots and hyphens between them.
bool IsSoftwareName(std::string_view name) {
  return !name.empty() && absl::ascii_isalnum(name.front()) &&
         absl::ascii_isalnum(name.back()) &&
         std::all_of(name.begin(), name.end(), [](char each) {
           return absl::ascii_isalnum(each) || each == '.' || each == '-';
         });
}

}  // namespace

void ServeApiVersions(const KafkaCallPtr& call,
                      const kafka::ApiVersionsRequest& request) {
  kafka::ApiVersionsResponse response;
  if (call->version() >= 3 &&
      !(IsSoftwareName(request.client_software_name) &&
        IsSoftwareName(request.client_software_version))) {
    response.error_code = call->Count(kafka::Error::kInvalidRequest);
    return call->Reply(response);
  }
  for (const ServedApi& served : KafkaApis()) {
    const kafka::Api& api = *served.api;
    // librdkafka 2.0 compresses only if Produce is listed from version 0.
    const bool produce = api.key == kafka::ProduceRequest::kApi.key;
    response.api_keys.push_back(
        {api.key, produce ? kafka::Version{0} : api.oldest, api.newest});
  }
  const image::ClusterImage image = call->context().table->image();
  const int32_t level = image::LevelOf(image, image::kMetadataFeature);
  // With this feature, clients get a new epoch for each transaction (KIP-890).
  if (call->version() >= 3 && level >= image::kTransactionsLevel) {
    response.supported_features = {{"transaction.version", 1, 2}};
    response.finalized_features = {{"transaction.version", 2, 2}};
    response.finalized_features_epoch = image.version().value();
    if (level >= image::kQueuesLevel) {
      response.supported_features->push_back({"share.version", 1, 1});
      response.finalized_features->push_back({"share.version", 1, 1});
    }
  }
  call->Reply(response);
}

}  // namespace barnabas::broker
