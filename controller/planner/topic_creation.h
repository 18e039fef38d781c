// TopicCreation: plans one CreateTopics request.
//
// Topics are checked one after the other, each against the image and the topics
// planned before it. Defaults: num.partitions partitions;
// default.replication.factor replicas, but at most the number of brokers
// and of replicas that can be in sync. Until the default of
// min.insync.replicas follows the number of replicas, a topic with more than
// two in-sync replicas records the value 2, unless the cluster has a value. A
// replication factor above the number of replicas that can be in sync is
// accepted with a warning. A topic that fails leaves no records.
//
// Errors: INVALID_TOPIC_NAME, TOPIC_ALREADY_EXISTS, INVALID_PARTITION_COUNT,
// INVALID_REPLICATION_FACTOR, INVALID_REPLICA_ASSIGNMENT, INVALID_SETTING,
// LIMIT_EXCEEDED, BROKER_NOT_AVAILABLE, INVALID_REQUEST, UNSUPPORTED_FEATURE.
#ifndef BARNABAS_CONTROLLER_PLANNER_TOPIC_CREATION_H_
#define BARNABAS_CONTROLLER_PLANNER_TOPIC_CREATION_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "barnabas/v1/config.pb.h"
#include "barnabas/v1/topic_admin.pb.h"
#include "controller/planner/partition_planner.h"
#include "controller/planner/plan_context.h"
#include "metadata/command/seeded_random.h"
#include "metadata/config/validate.h"
#include "metadata/placement/replica_placer.h"
#include "proto/types/uuid.h"

namespace barnabas::planner {

internal::v1::ClusterRecord TopicSettingRecord(
    const TopicId& topic, const config::SettingChange& change);

class TopicCreation {
 public:
  // `kafka_rules` is the field of CreateTopicsRequest.
  explicit TopicCreation(const PlanContext& context, bool kafka_rules = false);

  // Finds names that occur more than once in the request. All of these topics
  // fail.
  void NoteNames(const v1::CreateTopicsRequest& request);
  // Sets id, counts and brokers in `result`.
  absl::Status Add(const v1::CreateTopic& topic, v1::TopicResult& result);
  // The same for an internal topic, which must not exist yet.
  absl::Status AddWithAnyName(const v1::CreateTopic& topic,
                              v1::TopicResult& result);

  Records TakeRecords() { return std::move(records_); }

 private:
  absl::Status CheckName(const std::string& name) const;
  absl::StatusOr<placement::Assignment> Assign(const v1::CreateTopic& topic);
  absl::StatusOr<std::vector<config::SettingChange>> CheckSettings(
      const v1::CreateTopic& topic, int32_t factor) const;
  // Returns a warning for the caller, or an empty string.
  std::string Warning(const std::vector<config::SettingChange>& settings,
                      int32_t factor) const;
  absl::Status CheckRoom(int64_t partitions, int64_t records) const;
  TopicId NewId();

  const PlanContext context_;
  const bool kafka_rules_;
  const v1::ClusterConfig cluster_;

  command::SeededRandom draw_;
  NewReplicas replicas_;
  std::set<std::string> repeated_;
  std::set<std::string> planned_;
  int64_t partitions_;
  Records records_;
};

}  // namespace barnabas::planner

#endif  // BARNABAS_CONTROLLER_PLANNER_TOPIC_CREATION_H_
