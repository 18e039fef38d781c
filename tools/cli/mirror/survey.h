// MirrorSurvey: what `mirror check` reads from both clusters.
//
// Reading changes nothing. A part that cannot be read keeps its error, so that
// one missing right does not hide the other findings.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_SURVEY_H_
#define BARNABAS_TOOLS_CLI_MIRROR_SURVEY_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "barnabas/v1/mirrors.pb.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/mirror/access_plan.h"
#include "tools/kafka_client/kafka_source.h"

namespace barnabas::cli {

struct SurveyedSource {
  // The topics and groups that the patterns select.
  mirror::SourceTopics topics;
  std::map<std::string, absl::StatusOr<mirror::Settings>> settings;
  absl::StatusOr<mirror::SourceGroups> groups;
  // Selected topics that are on the disks, but that the login may not describe.
  std::vector<std::string> hidden_topics;
  bool has_schemas = false;

  // The sum over the selected partitions.
  int64_t offsets = 0;
  // Why a runner could not copy a partition.
  std::map<mirror::PartitionName, absl::Status> unreadable;
  // The stable ends that an open transaction held during the whole survey.
  std::map<mirror::PartitionName, int64_t> held_back;

  absl::StatusOr<std::vector<v1::Acl>> acls;
  absl::StatusOr<std::vector<v1::Quota>> quotas;
  kafka_client::SourceInventory inventory;
};

struct SurveyedTarget {
  std::set<std::string> topics;
  int64_t partitions = 0;
  int64_t brokers = 0;
  std::vector<v1::Mirror> mirrors;
  absl::StatusOr<std::set<std::string>> groups;
  // The users with a password.
  std::set<std::string> users;
  absl::StatusOr<mirror::Settings> settings;
  // The sum over the brokers, without their reserves.
  absl::StatusOr<int64_t> free_bytes;
  // Read only for a mirror with `access`.
  absl::StatusOr<LocalAccess> access;
};

struct MirrorSurvey {
  v1::Mirror mirror;
  SurveyedSource source;
  SurveyedTarget target;

  int64_t Partitions() const;
  // The size of one replica of each selected partition.
  absl::StatusOr<int64_t> Bytes() const;
};

// It reads the first batches of each partition, and with `scan` all of them.
absl::StatusOr<MirrorSurvey> SurveyMirror(Session& session,
                                          kafka_client::KafkaSource& source,
                                          const v1::Mirror& mirror, bool scan);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_SURVEY_H_
