#include "broker/kafka/server.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"

namespace barnabas::broker {
namespace {

env::Counter* ErrorCounterOf(env::Registry* registry, const kafka::Api& api,
                             kafka::Error error) {
  return registry->AddCounter(
      "barnabas_kafka_errors_total",
      "Errors in responses of Kafka's protocol, by API and Kafka's number.",
      {{"api", std::string(api.name)},
       {"code", absl::StrCat(static_cast<int>(error))}});
}

}  // namespace

KafkaServer::KafkaServer(KafkaContext context,
                         const std::vector<ServedApi>& apis,
                         BufferBudget* budget, env::Registry* registry)
    : context_(std::move(context)),
      budget_(budget),
      registry_(registry),
      stages_(registry),
      closed_log_(context_.listener, "closed the connection of"),
      refused_log_(context_.listener, "refused a request from") {
  // The metric exists before the first error, so that queries find it.
  ErrorCounterOf(registry, *apis.front().api,
                 kafka::Error::kUnknownServerError);
  for (const ServedApi& served : apis) {
    const auto key = static_cast<size_t>(served.api->key);
    rows_.resize(std::max(rows_.size(), key + 1));
    rows_[key] = {
        served, registry->AddCounter("barnabas_kafka_requests_total",
                                     "Requests of Kafka's protocol, by API.",
                                     {{"api", std::string(served.api->name)}})};
  }
}

const KafkaServer::Row* KafkaServer::Find(int16_t key) const {
  return key >= 0 && key < std::ssize(rows_) && rows_[key].api != nullptr
             ? &rows_[key]
             : nullptr;
}

void KafkaServer::CountError(const kafka::Api& api, kafka::Error error) const {
  ErrorCounterOf(registry_, api, error)->Increment();
}

}  // namespace barnabas::broker
