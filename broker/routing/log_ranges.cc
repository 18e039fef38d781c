#include "broker/routing/log_ranges.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/consumer.grpc.pb.h"
#include "broker/requests/offsets_for_times.h"
#include "broker/requests/partition_offsets.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/group_router.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// The calls to one leader follow each other. Leaders are asked in parallel.
class RangeLookup : public std::enable_shared_from_this<RangeLookup> {
 public:
  RangeLookup(const RoutingContext* context, access::Caller caller,
              absl::Duration deadline,
              std::function<void(const LogRanges&)> done)
      : context_(context),
        caller_(std::move(caller)),
        deadline_(deadline),
        done_(std::move(done)) {}

  // Call it before Begin, to get `nothing_to_read`.
  void SetPosition(const v1::PartitionLag& partition) {
    (*requests_[partition.topic()].mutable_positions())[partition.partition()] =
        partition.committed_offset();
  }

  void Begin(const RangeQueries& queries) {
    const image::ClusterImage image = context_->table->image();
    for (const auto& [query, partitions] : queries) {
      for (const int32_t partition : partitions) {
        absl::Status added = Add(image, query, partition);
        added.Update(MakeError(ErrorCode::kProtocolError,
                               "the leader's response lacks the partition",
                               "try again"));
        ranges_[query].emplace(partition, added);
      }
    }
    if (leaders_.empty()) return done_(ranges_);
    for (const auto& leader : leaders_) AskRange(leader.first);
  }

 private:
  static constexpr absl::Duration kTimeout = absl::Seconds(3);

  struct Leader {
    BrokerRoute route;
    // The first one is being asked.
    RangeQueries queries;
  };

  absl::Status Add(const image::ClusterImage& image, const RangeQuery& query,
                   int32_t partition) {
    v1::TopicRef name;
    name.set_name(query.topic);
    ASSIGN_OR_RETURN(const image::TopicState* topic,
                     FindTopic(caller_, v1::OPERATION_DESCRIBE, image, name));
    if (partition < 0 || partition >= std::ssize(topic->partitions)) {
      return FindPartition(*context_->table, image, *topic, partition).status();
    }
    const image::PartitionState& state = topic->partitions[partition];
    if (!leaders_.contains(state.leader)) {
      const Leadership leadership = context_->table->LeadershipOf(image, state);
      if (!state.HasLeader())
        return NotLedHere(leadership, PartitionIndex(partition), topic->name);
      leaders_[state.leader].route = RouteTo(image, leadership.leader, caller_);
    }
    leaders_[state.leader].queries[query].insert(partition);
    return absl::OkStatus();
  }

  // Sends the first query of the leader. A broker does not connect to itself,
  // because it may be unable to reach its own advertised address.
  template <typename Response, typename Request, typename Result,
            typename Remote>
  void Ask(BrokerId id, Request request,
           Result (*local)(const BrokerContext&, const access::Caller&,
                           const Request&, Response*),
           Remote remote) {
    const Leader& leader = leaders_.at(id);
    const auto& [query, partitions] = *leader.queries.begin();
    request.mutable_topic()->set_name(query.topic);
    request.set_routing(v1::ROUTING_LEADER_ONLY);
    request.mutable_partitions()->Add(partitions.begin(), partitions.end());
    auto answer =
        [self = shared_from_this(), id,
         loop = context_->groups->loop()](absl::StatusOr<Response> response) {
          loop->PostAlways([self, id, response = std::move(response)] {
            if (!response.ok()) return self->OnFailure(id, response.status());
            self->OnResponse(id, *response);
          });
        };
    // The leader has answered the first call. A lookup by time may have to
    // download records, and must leave the caller time to use the result.
    const absl::Duration left = deadline_ - context_->clock->Monotonic();
    const absl::Duration timeout =
        std::is_same_v<Request, v1::OffsetsForTimesRequest>
            ? std::min(kDownloadTimeout, 0.8 * left)
            : std::min(kTimeout, left);
    if (id == context_->self) {
      const auto attempt = [context = context_, caller = caller_, local,
                            request, answer](bool may_wait) -> SharedDownload {
        Response response;
        const ReadStatus status = local(*context, caller, request, &response);
        const bool pending = status.download() != nullptr;
        if (pending && may_wait) return status.download();
        status.ok() || pending ? answer(std::move(response))
                               : answer(status.WithoutWaiting());
        return nullptr;
      };
      env::EventLoop* const loop =
          context_->reading->At(std::hash<std::string>()(query.topic));
      return loop->PostAlways([loop, timeout, attempt] {
        RunWithDownloads(loop, timeout, attempt);
      });
    }
    const auto stub =
        v1::Consumer::NewStub(context_->groups->channels().Get(leader.route));
    rpc::CallUnary<Response>(
        {.timeout = timeout}, std::move(request),
        [&](grpc::ClientContext* call, auto... arguments) {
          leader.route.AddHeaderTo(call);
          remote(stub->async(), call, arguments...);
        },
        answer);
  }

  void AskRange(BrokerId id) {
    const RangeQuery& query = leaders_.at(id).queries.begin()->first;
    v1::ListOffsetsRequest request = requests_[query.topic];
    request.set_include_epochs(query.with_epochs);
    Ask(id, request, &ListOffsets,
        [](auto* stub, auto... arguments) { stub->ListOffsets(arguments...); });
  }

  void OnResponse(BrokerId id, const v1::ListOffsetsResponse& response) {
    const RangeQuery& query = leaders_.at(id).queries.begin()->first;
    for (const v1::PartitionOffsets& found : response.partitions()) {
      auto& range = ranges_[query][found.partition()];
      range = LogRange{found.log_start(), found.high_watermark(),
                       found.high_watermark()};
      range->nothing_to_read = found.nothing_to_read();
      if (found.has_last_stable_offset())
        range->stable_end = found.last_stable_offset();
      if (found.has_blocking_producer_id())
        range->blocking_producer = found.blocking_producer_id();
      for (const auto& start : found.epoch_starts())
        range->epochs[start.second] = start.first;
      if (found.has_error()) range = FromProto(found.error());
    }
    if (!query.time_ms.has_value()) return Continue(id);
    v1::OffsetsForTimesRequest request;
    request.set_timestamp_ms(*query.time_ms);
    Ask(id, request, &OffsetsForTimes, [](auto* stub, auto... arguments) {
      stub->OffsetsForTimes(arguments...);
    });
  }

  void OnResponse(BrokerId id, const v1::OffsetsForTimesResponse& response) {
    const RangeQuery& query = leaders_.at(id).queries.begin()->first;
    for (const v1::PartitionTimeOffset& found : response.partitions()) {
      auto& range = ranges_[query][found.partition()];
      if (found.has_error()) range = FromProto(found.error());
      if (range.ok() && found.has_offset()) range->at_time = found.offset();
    }
    Continue(id);
  }

  void OnFailure(BrokerId id, const absl::Status& why) {
    RangeQueries& queries = leaders_.at(id).queries;
    const absl::Status error = WithContext(why, "broker " + id.ToString());
    // The other calls to a leader that cannot be reached would fail as well.
    const bool all = CodeOf(why) != ErrorCode::kUnknownTopic;
    while (true) {
      const auto& [query, partitions] = *queries.begin();
      for (const int32_t partition : partitions)
        ranges_[query][partition] = error;
      if (!all || queries.size() == 1) return Continue(id);
      queries.erase(queries.begin());
    }
  }

  void Continue(BrokerId id) {
    RangeQueries& queries = leaders_.at(id).queries;
    queries.erase(queries.begin());
    if (!queries.empty()) return AskRange(id);
    leaders_.erase(id);
    if (leaders_.empty()) done_(ranges_);
  }

  const RoutingContext* const context_;
  const access::Caller caller_;
  const absl::Duration deadline_;
  const std::function<void(const LogRanges&)> done_;

  // By topic.
  std::map<std::string, v1::ListOffsetsRequest> requests_;
  std::map<BrokerId, Leader> leaders_;
  LogRanges ranges_;
};

void SetLag(const absl::StatusOr<LogRange>& range,
            v1::PartitionLag& partition) {
  if (!range.ok()) {
    *partition.mutable_error() = ToProto(range.status());
    return;
  }
  partition.set_log_start(range->log_start);
  partition.set_high_watermark(range->high_watermark);
  partition.set_last_stable_offset(range->stable_end);
  if (range->blocking_producer.has_value())
    partition.set_blocking_producer_id(*range->blocking_producer);
  if (partition.committed_offset() > range->high_watermark) {
    *partition.mutable_error() = ToProto(MakeError(
        ErrorCode::kOffsetOutOfRange,
        absl::StrCat("the committed offset ", partition.committed_offset(),
                     " is beyond the end, ", range->high_watermark,
                     ", so the partition may have lost records"),
        "start a member, or move the offset with `barnabas group seek`"));
    return;
  }
  const int64_t next = std::max(partition.committed_offset(), range->log_start);
  partition.set_lag(range->nothing_to_read
                        ? 0
                        : std::max<int64_t>(0, range->high_watermark - next));
}

}  // namespace

void AskLogRanges(const RoutingContext* context, const access::Caller& caller,
                  const RangeQueries& queries, absl::Duration deadline,
                  std::function<void(const LogRanges&)> done) {
  std::make_shared<RangeLookup>(context, caller, deadline, std::move(done))
      ->Begin(queries);
}

void DescribeGroupWithLag(const RoutingContext* context,
                          const access::Caller& caller,
                          const v1::DescribeGroupRequest& request,
                          absl::Duration deadline,
                          ResultCallback<v1::DescribeGroupResponse> done) {
  context->groups->Call<v1::DescribeGroupResponse>(
      caller, request, deadline,
      [=, done = std::move(done)](
          absl::StatusOr<v1::DescribeGroupResponse> described) {
        if (!described.ok()) return done(described.status());
        RangeQueries queries;
        for (const v1::PartitionLag& partition : described->partitions()) {
          queries[{.topic = partition.topic()}].insert(partition.partition());
        }
        const auto lookup = std::make_shared<RangeLookup>(
            context, caller, deadline,
            [done, group = *described](const LogRanges& ranges) mutable {
              for (v1::PartitionLag& partition : *group.mutable_partitions()) {
                SetLag(ranges.at({.topic = partition.topic()})
                           .at(partition.partition()),
                       partition);
              }
              done(std::move(group));
            });
        for (const v1::PartitionLag& partition : described->partitions())
          lookup->SetPosition(partition);
        lookup->Begin(queries);
      });
}

}  // namespace barnabas::broker
