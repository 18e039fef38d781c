#include "tools/cli/topic/restore_checks.h"

#include <algorithm>
#include <set>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "client/admin/merged_responses.h"
#include "client/admin/queue_admin.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::cli {

absl::StatusOr<std::vector<std::string>> FindQueuesOf(
    const client::ClientOptions& options, const std::string& topic) {
  ASSIGN_OR_RETURN(const auto all, client::QueueAdmin(options).ListAllQueues());
  std::vector<std::string> names;
  for (const v1::QueueSummary& each : all.queues()) {
    if (std::count(each.topics().begin(), each.topics().end(), topic) > 0)
      names.push_back(each.name());
  }
  return names;
}

absl::StatusOr<std::vector<std::string>> FindUnsavedGroups(
    client::GroupAdmin& groups, const std::string& topic,
    const v1::DescribeBackupResponse& backup) {
  std::set<std::string> saved;
  for (const v1::BackupGroup& each : backup.groups())
    saved.insert(each.group());
  std::vector<std::string> names;
  for (v1::ListGroupsRequest list;;) {
    ASSIGN_OR_RETURN(const auto page, groups.ListGroups(list));
    for (const v1::GroupSummary& each : page.groups()) {
      if (saved.contains(each.group())) continue;
      v1::GetOffsetsRequest request;
      request.set_group(each.group());
      request.add_topics()->set_topic(topic);
      const auto committed = groups.GetOffsets(request);
      if (client::IsAccessRefusal(committed.status()) ||
          CodeOf(committed.status()) == ErrorCode::kUnknownGroup)
        continue;
      RETURN_IF_ERROR(committed.status());
      if (!committed->offsets().empty()) names.push_back(each.group());
    }
    if (!page.more() || page.groups().empty() ||
        page.groups().rbegin()->group() <= list.after())
      return names;
    list.set_after(page.groups().rbegin()->group());
  }
}

absl::Status CheckRestoredTopic(
    client::Admin& admin, const std::string& topic,
    const std::vector<std::pair<std::string, std::string>>& settings) {
  v1::CreateTopicsRequest create;
  create.set_validate_only(true);
  // The number of replicas is set later.
  create.set_kafka_rules(true);
  v1::CreateTopic& wanted = *create.add_topics();
  wanted.set_name(topic);
  wanted.set_partitions(1);
  wanted.set_replication_factor(1);
  for (const auto& [key, value] : settings) {
    v1::SettingValue& setting = *wanted.add_settings();
    setting.set_key(key);
    setting.set_value(value);
  }
  const auto checked = admin.CreateTopics(create);
  absl::Status status = checked.status();
  if (checked.ok() && !checked->results().empty())
    status = FromProto(checked->results(0).error());
  return client::IsAccessRefusal(status) ||
                 CodeOf(status) == ErrorCode::kTopicAlreadyExists
             ? absl::OkStatus()
             : status;
}

absl::Status CheckRestoreCanEnd(client::Admin& admin, const std::string& topic,
                                const v1::MirrorTopicChange& wanted,
                                int32_t replicas) {
  // The restore ends with a look at the retention, which needs this right.
  v1::DescribeConfigRequest describe;
  describe.mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
  describe.mutable_scope()->set_name(topic);
  RETURN_IF_ERROR(admin.DescribeConfig(describe).status());
  const auto own = wanted.settings().find(config::kMinInSyncKey);
  int32_t needed = 0;
  if (own == wanted.settings().end() || !absl::SimpleAtoi(own->second, &needed))
    needed = replicas > 2 ? 2 : 1;
  needed = std::min(needed, replicas);
  ASSIGN_OR_RETURN(const auto cluster, admin.DescribeCluster());
  const auto running = std::ssize(client::RunningBrokers(cluster));
  if (running >= needed) return absl::OkStatus();
  return MakeError(
      ErrorCode::kNotEnoughReplicas,
      absl::StrCat("nothing was deleted: the restored topic needs ", needed,
                   " in-sync replicas, and the number of running brokers is ",
                   running),
      "start the other brokers, or add -c min.insync.replicas=N");
}

}  // namespace barnabas::cli
