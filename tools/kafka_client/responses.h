// Checks decoded responses against their requests, and converts them.
//
// A partition that a response lacks has an error of its own. A response with a
// repeated or foreign partition is refused as a whole. Both are PROTOCOL_ERROR,
// so a wrong answer never looks like a deleted topic. The functions are pure.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_RESPONSES_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_RESPONSES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "tools/kafka_client/messages.h"
#include "tools/mirror/source.h"

namespace barnabas::kafka_client {

using Positions = std::vector<mirror::SourcePosition>;
using NameFilter = absl::FunctionRef<bool(const std::string&)>;
// One result for each position, in order.
template <typename T>
using Results = std::vector<absl::StatusOr<T>>;

// Without `names`, the request was for all topics.
absl::StatusOr<mirror::SourceTopics> TopicsOf(
    const kafka::MetadataResponse& response,
    const std::vector<std::string>& names);
absl::StatusOr<Results<int64_t>> BoundsOf(
    const kafka::ListOffsetsResponse& response, const Positions& positions);
absl::StatusOr<Results<mirror::EpochEnd>> EpochEndsOf(
    const kafka::OffsetForLeaderEpochResponse& response,
    const Positions& positions);
absl::StatusOr<mirror::Fetched> FetchedOf(
    const Reply<kafka::FetchRequest>& response, const Positions& positions,
    bool by_name);
absl::StatusOr<Results<int64_t>> BaseOffsetsOf(
    const kafka::ProduceResponse& response, const Positions& positions);
absl::Status CheckCommitted(const kafka::OffsetCommitResponse& response,
                            const Positions& positions);
absl::StatusOr<mirror::CommittedOffsets> OffsetsOf(
    const kafka::OffsetFetchResponse::Group& group, NameFilter wants_topic);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_RESPONSES_H_
