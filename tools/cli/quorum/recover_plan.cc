#include "tools/cli/quorum/recover_plan.h"

#include <algorithm>
#include <tuple>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "metadata/image/history.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {
namespace {

// Whether `node` has the metadata of `other`, or a recovery of it.
bool Covers(const NodeMetadata& node, const NodeMetadata& other) {
  if (!other.answer.has_history()) return true;
  return node.answer.has_history() &&
         image::Continues(node.answer.history(), other.answer.history());
}

bool IsSurpassed(const NodeMetadata& node, const NodeMetadataMap& nodes) {
  return std::any_of(nodes.begin(), nodes.end(), [&](const auto& other) {
    return Covers(other.second, node) && !Covers(node, other.second);
  });
}

int64_t BrokersNotCovered(const NodeMetadata& node,
                          const NodeMetadataMap& nodes) {
  return std::count_if(nodes.begin(), nodes.end(), [&](const auto& other) {
    return !other.second.answer.controller() && !Covers(node, other.second);
  });
}

}  // namespace

absl::StatusOr<int32_t> PlanRecoverySource(const NodeMetadataMap& nodes,
                                           std::optional<int32_t> wanted) {
  std::optional<std::tuple<int64_t, int64_t, int32_t>> best;
  for (const auto& [id, node] : nodes) {
    if (!node.answer.has_history()) continue;
    if (wanted.has_value() ? id != *wanted : IsSurpassed(node, nodes)) continue;
    const std::tuple rank(BrokersNotCovered(node, nodes), node.answer.time_ms(),
                          id);
    best = std::min(best.value_or(rank), rank);
  }
  if (best.has_value()) return std::get<2>(*best);
  if (wanted.has_value()) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("node ", *wanted, " does not answer or has no metadata"),
        "barnabas quorum recover --dry-run");
  }
  return MakeError(ErrorCode::kInvalidRequest,
                   "no node that answers has metadata",
                   "start the brokers, and name one with --broker HOST:PORT; "
                   "or restore a controller from a copy");
}

absl::Status CheckQuorumIsLost(const NodeMetadataMap& nodes) {
  ASSIGN_OR_RETURN(const int32_t id, PlanRecoverySource(nodes, std::nullopt));
  const NodeMetadata& newest = nodes.at(id);
  std::vector<int32_t> usable;
  bool current = false;
  for (const internal::v1::Voter& voter : newest.answer.voters()) {
    const auto found = nodes.find(voter.node_id());
    if (found == nodes.end()) continue;
    const internal::v1::DescribeMetadataResponse& answer = found->second.answer;
    if (answer.directory_id() != voter.directory_id() ||
        !answer.has_history() || !answer.outdated().empty() ||
        answer.history().recovered_at() !=
            newest.answer.history().recovered_at() ||
        !Covers(newest, found->second)) {
      continue;
    }
    if (answer.awaits_nodes()) return absl::OkStatus();
    usable.push_back(voter.node_id());
    current = current || BrokersNotCovered(found->second, nodes) == 0;
  }
  if (!current ||
      2 * static_cast<int>(usable.size()) <= newest.answer.voters_size()) {
    return absl::OkStatus();
  }
  std::string hint =
      "after a restore, start the brokers first; for a single lost disk: "
      "barnabas quorum replace ID";
  for (const auto& [other, node] : nodes) {
    if (!HasForked(node, newest)) continue;
    hint = absl::StrCat("controller ", other,
                        " has another history: start it with an empty "
                        "directory, then: barnabas quorum replace ",
                        other);
  }
  return MakeError(
      ErrorCode::kNothingToChange,
      absl::StrCat("nothing was changed: a majority of the controllers (",
                   absl::StrJoin(usable, ", "),
                   ") answers, and no broker that answers has newer metadata"),
      hint);
}

absl::Status CheckSourceIsClear(const NodeMetadataMap& nodes, int32_t source) {
  const int64_t against = BrokersNotCovered(nodes.at(source), nodes);
  for (const auto& [id, node] : nodes) {
    if (against == 0 || !HasForked(node, nodes.at(source)) ||
        BrokersNotCovered(node, nodes) > against)
      continue;
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("nothing was changed: nodes ", source, " and ", id,
                     " have different histories, and as many brokers have "
                     "followed each"),
        absl::StrCat("compare what is lost, and choose one: barnabas quorum "
                     "recover --dry-run --from ",
                     source, ", or --from ", id));
  }
  return absl::OkStatus();
}

std::optional<internal::v1::MetadataHistory> PlanAppliedHistory(
    const NodeMetadataMap& nodes, const NodeMetadata& source) {
  if (BrokersNotCovered(source, nodes) > 0) return std::nullopt;
  bool awaits = false;
  internal::v1::MetadataHistory newest;
  for (const auto& [id, node] : nodes) {
    awaits |= node.answer.awaits_nodes() && !HasForked(node, source);
    if (!node.answer.controller() &&
        node.answer.history().version() > newest.version())
      newest = node.answer.history();
  }
  if (!awaits) return std::nullopt;
  return newest;
}

bool HasForked(const NodeMetadata& node, const NodeMetadata& source) {
  return !Covers(source, node) && !Covers(node, source);
}

std::string RelationToSource(const NodeMetadata& node,
                             const NodeMetadata& source) {
  if (node.answer.node_id() == source.answer.node_id()) return "SOURCE";
  if (!node.answer.has_history()) return "EMPTY";
  if (!Covers(source, node)) return "DIFFERENT";
  return Covers(node, source) ? "SAME" : "OLDER";
}

}  // namespace barnabas::cli
