#include "client/consumer/leader_offsets.h"

#include <map>
#include <utility>

#include "barnabas/v1/consumer.grpc.pb.h"
#include "client/rpc/unary_call.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::client {
namespace {

constexpr absl::Duration kOffsetsTimeout = absl::Seconds(3);

}  // namespace

LeaderOffsets::LeaderOffsets(Deps deps) : deps_(std::move(deps)) {}

void LeaderOffsets::Ask(absl::Span<const ConsumerPartition> partitions) {
  // By leader and topic.
  std::map<std::pair<std::string, std::string>, std::vector<int32_t>> calls;
  for (const ConsumerPartition& partition : partitions) {
    const std::string* leader =
        deps_.cluster->EndpointOf(partition.topic, partition.partition);
    if (leader != nullptr) {
      calls[{*leader, partition.topic}].push_back(partition.partition);
      continue;
    }
    deps_.loop->PostAlways([this, self = lifetime_.Watch(), partition] {
      if (!self.alive()) return;
      deps_.on_answer(partition,
                      NoLeader(partition.topic, partition.partition));
    });
  }
  for (auto& [call, indexes] : calls) {
    AskLeader(call.first, call.second, std::move(indexes));
  }
}

void LeaderOffsets::AskLeader(const std::string& endpoint,
                              const std::string& topic,
                              std::vector<int32_t> partitions) {
  v1::ListOffsetsRequest request;
  request.mutable_topic()->set_name(topic);
  request.set_routing(v1::ROUTING_LEADER_ONLY);
  request.mutable_partitions()->Assign(partitions.begin(), partitions.end());
  auto stub =
      std::make_shared<v1::Consumer::Stub>(deps_.channels->Get(endpoint));
  rpc::CallUnary<v1::ListOffsetsResponse>(
      {kOffsetsTimeout, /*wait_for_ready=*/false,
       deps_.channels->HeaderFor(endpoint)},
      std::move(request),
      [stub](auto... arguments) { stub->async()->ListOffsets(arguments...); },
      [this, self = lifetime_.Watch(), loop = deps_.loop, stub, topic,
       partitions = std::move(partitions)](
          absl::StatusOr<v1::ListOffsetsResponse> response) mutable {
        loop->PostAlways([this, self, topic, partitions = std::move(partitions),
                          response = std::move(response)] {
          if (!self.alive()) return;
          OnResponse(topic, partitions, response);
        });
      });
}

void LeaderOffsets::OnResponse(
    const std::string& topic, const std::vector<int32_t>& partitions,
    const absl::StatusOr<v1::ListOffsetsResponse>& response) const {
  std::map<int32_t, absl::StatusOr<LeaderOffset>> results;
  for (const int32_t partition : partitions) {
    results.emplace(partition, response.ok()
                                   ? MakeError(ErrorCode::kUnknownPartition,
                                               "the leader does not know it")
                                   : response.status());
  }
  if (response.ok()) {
    for (const v1::PartitionOffsets& offsets : response->partitions()) {
      const auto found = results.find(offsets.partition());
      if (found == results.end()) continue;
      if (offsets.has_error()) {
        found->second = FromProto(offsets.error());
      } else {
        found->second = LeaderOffset{
            offsets.high_watermark(), offsets.leader_epoch(),
            offsets.has_last_stable_offset() ? offsets.last_stable_offset()
                                             : offsets.high_watermark()};
      }
    }
  }
  for (const auto& [partition, result] : results) {
    deps_.on_answer({topic, partition}, result);
  }
}

}  // namespace barnabas::client
