// ServedApi: one row of the table of Kafka's APIs that a listener serves.
//
// A connection finds the row by the key of a request, and ApiVersions lists the
// rows.
#ifndef BARNABAS_BROKER_KAFKA_SERVED_API_H_
#define BARNABAS_BROKER_KAFKA_SERVED_API_H_

#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/kafka/call.h"
#include "proto/kafka/codec.h"
#include "proto/types/text.h"

namespace barnabas::broker {

// Whether a request may begin before the earlier ones of its connection have
// been answered. It may if all of them are in its class, except for kNone.
enum class Overlap { kNone, kProduce, kMember };

struct ServedApi {
  const kafka::Api* api = nullptr;
  Overlap overlap = Overlap::kNone;
  // Decodes the request and calls its handler.
  void (*serve)(const KafkaCallPtr& call, kafka::Decoder& body) = nullptr;
};

// The handler takes the call and the request, by value if it keeps a part of
// it.
template <typename Request, auto kHandler>
ServedApi RowOf(Overlap overlap = Overlap::kNone) {
  return {
      &Request::kApi, overlap,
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
