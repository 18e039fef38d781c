#include "tools/kafka_client/group_calls.h"

#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "proto/types/error.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::kafka_client {
namespace {

using ListedGroup = kafka::ListGroupsResponse::Group;
using FetchedGroups = std::vector<kafka::OffsetFetchResponse::Group>;

// KIP-709.
constexpr kafka::Version kFirstBatchedOffsetFetch = 8;
constexpr size_t kGroupsPerRequest = 16;
// Kafka stores a commit as one batch, which may have 1 MiB by default.
constexpr size_t kOffsetsPerCommit = 200;

absl::Status CoordinatorsChanging() {
  return MakeError(ErrorCode::kCoordinatorNotAvailable,
                   "some groups of the source have no coordinator, or are "
                   "moving to another one",
                   "if this lasts, check the leaders of __consumer_offsets");
}

bool IsShareGroup(const ListedGroup& group) {
  return absl::EqualsIgnoreCase(group.group_type, "share");
}

struct Coordinators {
  std::vector<int32_t> brokers;
  // Of the offsets topic. Empty if it is hidden or does not exist.
  std::vector<mirror::SourceLeader> leaders;

  bool operator==(const Coordinators&) const = default;
};

absl::StatusOr<Coordinators> FindCoordinators(BrokerPool& pool) {
  const std::vector<std::string> names = {kOffsetsTopic};
  ASSIGN_OR_RETURN(const auto metadata, pool.Metadata(kAnyBroker, names));
  ASSIGN_OR_RETURN(const auto topics, TopicsOf(metadata, names));
  const auto& leaders = topics.at(kOffsetsTopic).leaders;
  std::set<int32_t> brokers;
  for (const mirror::SourceLeader& leader : leaders)
    brokers.insert(leader.broker);
  if (brokers.contains(-1)) return CoordinatorsChanging();
  if (leaders.empty()) {
    for (const auto& broker : metadata.brokers) brokers.insert(broker.node_id);
  }
  return Coordinators{{brokers.begin(), brokers.end()}, leaders};
}

struct GroupListing {
  int32_t coordinator = 0;
  std::vector<ListedGroup> groups;
};

// A broker lists only the groups that it has at that moment. The result could
// therefore lack groups if a coordinator changed meanwhile.
absl::StatusOr<std::vector<GroupListing>> ListAllGroups(BrokerPool& pool) {
  ASSIGN_OR_RETURN(const Coordinators before, FindCoordinators(pool));
  ASSIGN_OR_RETURN(auto replies,
                   pool.CallAll(before.brokers, kafka::ListGroupsRequest()));
  ASSIGN_OR_RETURN(const Coordinators after, FindCoordinators(pool));
  if (before != after) return CoordinatorsChanging();
  std::vector<GroupListing> listings;
  for (size_t i = 0; i < replies.size(); ++i) {
    RETURN_IF_ERROR(StatusOf(replies[i].error_code, "the list of groups"));
    listings.push_back({before.brokers[i], std::move(replies[i].groups)});
  }
  return listings;
}

// Returns each group of `names` once, in any order.
absl::StatusOr<FetchedGroups> FetchGroups(BrokerPool& pool, int32_t coordinator,
                                          const std::set<std::string>& names,
                                          bool stable) {
  using Request = kafka::OffsetFetchRequest;
  FetchedGroups groups;
  if (names.empty()) return groups;
  const auto fetch = [&](BrokerConnection& connection) -> absl::Status {
    ASSIGN_OR_RETURN(const auto version, connection.VersionOf<Request>());
    const bool batched = version >= kFirstBatchedOffsetFetch;
    std::vector<Request> requests;
    for (const std::string& name : names) {
      if (!batched || requests.empty() ||
          requests.back().groups.size() == kGroupsPerRequest)
        requests.push_back({.group_id = name,
                            .topics = std::nullopt,
                            .require_stable = stable});
      requests.back().groups.push_back(
          {.group_id = name, .topics = std::nullopt});
    }
    ASSIGN_OR_RETURN(auto replies, connection.CallEach(requests));
    for (size_t i = 0; i < replies.size(); ++i) {
      if (!batched)
        groups.push_back({requests[i].group_id, std::move(replies[i].topics),
                          replies[i].error_code});
      for (auto& group : replies[i].groups) groups.push_back(std::move(group));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(pool.Use(coordinator, Traffic::kControl, fetch));
  std::set<std::string> answered;
  for (const auto& group : groups) answered.insert(group.group_id);
  if (answered != names || groups.size() != names.size())
    return WrongResponse("has other groups than the request");
  return groups;
}

absl::StatusOr<int32_t> CoordinatorOf(BrokerPool& pool,
                                      const std::string& group) {
  ASSIGN_OR_RETURN(const auto reply,
                   pool.Call(kAnyBroker, kafka::FindCoordinatorRequest{group}));
  RETURN_IF_ERROR(StatusOf(reply.error_code, "the group " + group));
  if (reply.node_id < 0)
    return WrongResponse("has no coordinator for " + group);
  return reply.node_id;
}

}  // namespace

absl::StatusOr<mirror::SourceGroups> ReadGroups(BrokerPool& pool,
                                                NameFilter wants_group,
                                                NameFilter wants_topic,
                                                bool stable) {
  ASSIGN_OR_RETURN(const auto listings, ListAllGroups(pool));
  mirror::SourceGroups groups;
  std::vector<std::set<std::string>> names(listings.size());
  for (size_t i = 0; i < listings.size(); ++i) {
    for (const ListedGroup& group : listings[i].groups) {
      if (IsShareGroup(group) || !wants_group(ToUtf8(group.group_id))) continue;
      if (!IsUtf8(group.group_id))
        return WrongResponse("has a group whose name is not UTF-8: " +
                             group.group_id);
      if (groups.contains(group.group_id)) return CoordinatorsChanging();
      groups[group.group_id].has_members =
          !absl::EqualsIgnoreCase(group.group_state, "Empty") &&
          !absl::EqualsIgnoreCase(group.group_state, "Dead");
      names[i].insert(group.group_id);
    }
  }
  Results<FetchedGroups> results(listings.size());
  InParallel(listings.size(), [&](size_t i) {
    results[i] = FetchGroups(pool, listings[i].coordinator, names[i], stable);
  });
  for (const auto& result : results) {
    RETURN_IF_ERROR(result.status());
    for (const auto& group : *result) {
      ASSIGN_OR_RETURN(groups[group.group_id].offsets,
                       OffsetsOf(group, wants_topic));
    }
  }
  return groups;
}

absl::StatusOr<std::vector<std::string>> ListShareGroups(BrokerPool& pool) {
  ASSIGN_OR_RETURN(const auto listings, ListAllGroups(pool));
  std::set<std::string> names;
  for (const GroupListing& listing : listings) {
    for (const ListedGroup& group : listing.groups) {
      if (IsShareGroup(group)) names.insert(Printable(group.group_id));
    }
  }
  return std::vector(names.begin(), names.end());
}

absl::StatusOr<mirror::CommittedOffsets> ReadGroupOffsets(
    BrokerPool& pool, const std::string& group) {
  ASSIGN_OR_RETURN(const int32_t coordinator, CoordinatorOf(pool, group));
  ASSIGN_OR_RETURN(const auto groups,
                   FetchGroups(pool, coordinator, {group}, /*stable=*/true));
  return OffsetsOf(groups.front(), [](const std::string&) { return true; });
}

absl::Status CommitGroupOffsets(BrokerPool& pool, const std::string& group,
                                const mirror::CommittedOffsets& offsets) {
  if (offsets.empty()) return absl::OkStatus();
  ASSIGN_OR_RETURN(const int32_t coordinator, CoordinatorOf(pool, group));
  for (auto next = offsets.begin(); next != offsets.end();) {
    kafka::OffsetCommitRequest request{.group_id = group};
    Positions positions;
    for (; next != offsets.end() && positions.size() < kOffsetsPerCommit;
         ++next) {
      const auto& [name, committed] = *next;
      if (request.topics.empty() || request.topics.back().name != name.topic)
        request.topics.push_back({name.topic});
      request.topics.back().partitions.push_back(
          {.partition_index = name.partition,
           .committed_offset = committed.offset,
           .committed_metadata = committed.metadata});
      positions.push_back({name});
    }
    ASSIGN_OR_RETURN(const auto reply, pool.Call(coordinator, request));
    if (const absl::Status status = CheckCommitted(reply, positions);
        !status.ok())
      return WithContext(status,
                         "committing for the group " + Printable(group));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::kafka_client
