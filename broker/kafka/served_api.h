// ServedApi: one row of the table of Kafka's APIs that a listener serves.
//
// A connection finds the row by the key of a request, and ApiVersions lists the
// rows.
#ifndef BARNABAS_BROKER_KAFKA_SERVED_API_H_
#define BARNABAS_BROKER_KAFKA_SERVED_API_H_

#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/access.pb.h"
#include "broker/kafka/call.h"
#include "proto/kafka/codec.h"
#include "proto/types/text.h"

namespace barnabas::broker {

// Whether a request may begin before the earlier ones of its connection have
// been answered. It may if all of them are in its class, except for kNone.
enum class Overlap { kNone, kProduce, kMember };

// What the caller of an API needs. The connection checks the credential. The
// handler or the controller checks the operation, and also the topics, groups
// and transactional ids that a request names besides the main resource.
struct ApiRight {
  bool needs_credential = true;
  v1::Operation operation = v1::OPERATION_UNSPECIFIED;
  v1::ResourceType resource = v1::RESOURCE_TYPE_UNSPECIFIED;
};

struct ApiTraits {
  Overlap overlap = Overlap::kNone;
  QuotaUse quota_use = QuotaUse::kRequest;
  // It changes something outside the metadata, so each call is audited.
  bool audited = false;
};

struct ServedApi {
  const kafka::Api* api = nullptr;
  ApiRight right;
  ApiTraits traits;
  // Decodes the request and calls its handler.
  void (*serve)(const KafkaCallPtr& call, kafka::Decoder& body) = nullptr;
};

// The handler takes the call and the request, by value if it keeps a part of
// it.
template <typename Request, auto kHandler>
ServedApi RowOf(ApiRight right, ApiTraits traits = {}) {
  return {
      &Request::kApi, right, traits,
      [](const KafkaCallPtr& call, kafka::Decoder& body) {
        Request request;
        if (body.Decode(request)) return kHandler(call, std::move(request));
        call->Close(absl::StrCat("the request is malformed, or has more than ",
                                 kKafkaElementsMax, " elements, at the field ",
                                 AsAbsl(body.field())));
      }};
}

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_SERVED_API_H_
