// DescribeLogDirs: the data directory of this broker, and the sizes of its
// replicas. A replica whose log cannot be opened is left out.
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "broker/kafka/api/admin_apis.h"
#include "broker/kafka/rights.h"
#include "broker/requests/log_dirs.h"

namespace barnabas::broker {
namespace {

void AnswerDescribeLogDirs(KafkaCall& call,
                           const kafka::DescribeLogDirsRequest& request) {
  std::map<std::string_view, std::set<int32_t>> wanted;
  if (request.topics.has_value()) {
    for (const auto& [topic, partitions] : *request.topics) {
      wanted[topic].insert(partitions.begin(), partitions.end());
    }
  }
  const auto is_wanted = [&](const v1::PartitionSize& size) {
    if (!request.topics.has_value()) return true;
    const auto found = wanted.find(size.topic());
    return found != wanted.end() && found->second.contains(size.partition());
  };
  const v1::DescribeLogDirsResponse described =
      DescribeLogDirs(call.context(), v1::DescribeLogDirsRequest());
  kafka::DescribeLogDirsResponse response;
  for (const v1::LogDir& dir : described.dirs()) {
    response.results.push_back({.log_dir = dir.path(),
                                .total_bytes = dir.total_bytes(),
                                .usable_bytes = dir.free_bytes()});
    auto& topics = response.results.back().topics;
    // The partitions are ordered by topic.
    for (const v1::PartitionSize& size : dir.partitions()) {
      if (size.has_error() || !is_wanted(size)) continue;
      if (topics.empty() || topics.back().name != size.topic()) {
        topics.push_back({.name = size.topic()});
      }
      topics.back().partitions.push_back({.partition_index = size.partition(),
                                          .partition_size = size.size_bytes()});
    }
  }
  call.Reply(response);
}

}  // namespace

void ServeDescribeLogDirs(const KafkaCallPtr& call,
                          kafka::DescribeLogDirsRequest request) {
  if (RefusesCluster<kafka::DescribeLogDirsResponse>(*call,
                                                     v1::OPERATION_DESCRIBE))
    return;
  // The work grows with the size of the cluster, and would delay the other
  // connections of the network loop.
  call->reading_loop().PostAlways([call, request = std::move(request)] {
    AnswerDescribeLogDirs(*call, request);
  });
}

}  // namespace barnabas::broker
