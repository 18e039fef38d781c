#include "broker/routing/routed_lookup.h"

#include <memory>
#include <utility>
#include <vector>

#include "broker/requests/listener_addresses.h"
#include "broker/requests/topic_lookup.h"
#include "proto/types/error_proto.h"

namespace barnabas::broker {
namespace {

// The response has one entry for each item.
template <typename Request, typename Response>
class RoutedLookup final : public TypedRoutedCall<Request, Response> {
 public:
  using Indexes = RoutedCall::Indexes;

  RoutedLookup(const RoutingContext* context, const access::Caller& caller,
               const std::vector<RoutedCall::Item>& items,
               absl::Duration deadline, LocalCall<Request, Response> local,
               Request request, Response response,
               ResultCallback<Response> done)
      : TypedRoutedCall<Request, Response>(context, caller, items, deadline,
                                           std::move(local)),
        request_(std::move(request)),
        response_(std::move(response)),
        done_(std::move(done)) {}

 private:
  Request RequestFor(const Indexes& items, absl::Duration) override {
    Request request = request_;
    for (const size_t index : items)
      request.add_partitions(Entry(index)->partition());
    return request;
  }

  RoutedCall::Outcome TakeResponse(const Indexes& items, Response& response,
                                   bool) override {
    RoutedCall::Outcome outcome;
    if (response.partitions_size() != std::ssize(items)) return outcome;
    for (auto& entry : *response.mutable_partitions()) {
      const size_t index = items[outcome.results.size()];
      outcome.results.push_back(FromProto(entry.error()));
      *Entry(index) = std::move(entry);
    }
    return outcome;
  }

  void Finish(std::vector<absl::Status> results) override {
    for (size_t index = 0; index < results.size(); ++index) {
      if (results[index].ok()) continue;
      *Entry(index)->mutable_error() =
          ToProto(ForCaller(this->context(), results[index]));
    }
    done_(std::move(response_));
  }

  auto* Entry(size_t index) {
    return response_.mutable_partitions(static_cast<int>(index));
  }

  // It names no partitions.
  const Request request_;
  Response response_;
  const ResultCallback<Response> done_;
};

template <typename Request, typename Response>
class RoutedProducerLookup final : public TypedRoutedCall<Request, Response> {
 public:
  using Indexes = RoutedCall::Indexes;

  RoutedProducerLookup(const RoutingContext* context,
                       const access::Caller& caller,
                       const RoutedCall::Item& item, absl::Duration deadline,
                       LocalCall<Request, Response> local, Request request,
                       ResultCallback<Response> done)
      : TypedRoutedCall<Request, Response>(context, caller, {item}, deadline,
                                           std::move(local)),
        request_(std::move(request)),
        done_(std::move(done)) {}

 private:
  Request RequestFor(const Indexes&, absl::Duration) override {
    return request_;
  }
  RoutedCall::Outcome TakeResponse(const Indexes&, Response& response,
                                   bool) override {
    response_ = std::move(response);
    return {.results = {absl::OkStatus()}};
  }
  void Finish(std::vector<absl::Status> results) override {
    if (!results[0].ok()) return done_(results[0]);
    done_(std::move(response_));
  }

  const Request request_;
  Response response_;
  const ResultCallback<Response> done_;
};

template <typename Request>
Request WithTopicId(Request request, const image::TopicState& topic) {
  request.clear_topic();
  request.mutable_topic()->set_id(topic.id.ToString());
  return request;
}

}  // namespace

template <typename Request, typename Response>
void RouteLookup(const RoutingContext* context, const access::Caller& caller,
                 const Request& request, absl::Duration deadline,
                 LocalCall<Request, Response> local,
                 ResultCallback<Response> done) {
  if (!IsRelayed(request.routing())) {
    local(request, std::move(done));
    return;
  }
  const image::ClusterImage image = context->table->image();
  const auto topic =
      FindTopic(caller, v1::OPERATION_DESCRIBE, image, request.topic());
  if (!topic.ok()) return done(topic.status());
  const auto wanted = NamedPartitions(request.partitions(), **topic);
  if (!wanted.ok()) return done(wanted.status());
  Response response;
  response.set_topic((*topic)->name);
  std::vector<RoutedCall::Item> items;
  for (const int32_t partition : *wanted) {
    response.add_partitions()->set_partition(partition);
    items.push_back(ReadItem(**topic, partition));
  }
  Request common = WithTopicId(request, **topic);
  common.clear_partitions();
  std::make_shared<RoutedLookup<Request, Response>>(
      context, caller, items, deadline, std::move(local), std::move(common),
      std::move(response), std::move(done))
      ->Start();
}

template void RouteLookup(
    const RoutingContext*, const access::Caller&, const v1::ListOffsetsRequest&,
    absl::Duration, LocalCall<v1::ListOffsetsRequest, v1::ListOffsetsResponse>,
    ResultCallback<v1::ListOffsetsResponse>);
template void RouteLookup(
    const RoutingContext*, const access::Caller&,
    const v1::OffsetsForTimesRequest&, absl::Duration,
    LocalCall<v1::OffsetsForTimesRequest, v1::OffsetsForTimesResponse>,
    ResultCallback<v1::OffsetsForTimesResponse>);

template <typename Request, typename Response>
void RouteProducerLookup(const RoutingContext* context,
                         const access::Caller& caller, const Request& request,
                         absl::Duration deadline,
                         LocalCall<Request, Response> local,
                         ResultCallback<Response> done) {
  const image::ClusterImage image = context->table->image();
  const auto topic =
      FindTopic(caller, DeclaredOperation<Request>(), image, request.topic());
  if (!topic.ok() || !IsRelayed(request.routing())) {
    local(request, std::move(done));
    return;
  }
  std::make_shared<RoutedProducerLookup<Request, Response>>(
      context, caller, ReadItem(**topic, request.partition()), deadline,
      std::move(local), WithTopicId(request, **topic), std::move(done))
      ->Start();
}

template void RouteProducerLookup(
    const RoutingContext*, const access::Caller&,
    const v1::DescribeProducerRequest&, absl::Duration,
    LocalCall<v1::DescribeProducerRequest, v1::DescribeProducerResponse>,
    ResultCallback<v1::DescribeProducerResponse>);
template void RouteProducerLookup(
    const RoutingContext*, const access::Caller&,
    const v1::ListProducersRequest&, absl::Duration,
    LocalCall<v1::ListProducersRequest, v1::ListProducersResponse>,
    ResultCallback<v1::ListProducersResponse>);

}  // namespace barnabas::broker
