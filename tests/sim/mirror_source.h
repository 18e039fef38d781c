// MirrorSource: a model of a Kafka cluster, as the source of a mirror.
//
// Each call takes effect at once; MirrorProcess adds the network. Metadata and
// ACLs may be outdated, but a deposed leader answers no request.
#ifndef BARNABAS_TESTS_SIM_MIRROR_SOURCE_H_
#define BARNABAS_TESTS_SIM_MIRROR_SOURCE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/mirror_scheduler.h"
#include "tests/sim/mirror_source_log.h"
#include "tools/mirror/source.h"

namespace barnabas::sim {

class MirrorSource : public mirror::Source {
 public:
  static constexpr int32_t kBrokers = 2;
  // The brokers know each change of the metadata and the ACLs after this time.
  static constexpr absl::Duration kDelayMax = absl::Seconds(2);

  struct Options {
    // As Kafka 2.8 does.
    bool fetches_by_name = false;
    // Outdated metadata, late ACLs and short answers.
    bool unsteady = false;
  };
  struct Topic {
    std::string name;
    std::string id;
    bool compacted = false;
    bool deleted = false;
    std::deque<MirrorSourceLog> logs = {};
    mirror::Settings own_settings = {};
  };
  // The metadata of a committed offset is its index in commits().
  struct Commit {
    absl::Duration at;
    // The size of the history at that time.
    int64_t records = 0;
    int64_t offset = 0;
  };
  struct Group : mirror::SourceGroup {
    // The topic of which an unfinished transaction has an offset.
    std::string unstable_topic;
    // The last time at which a member has sent an offset.
    absl::Duration active_at;
  };

  MirrorSource(MirrorScheduler* scheduler, Options options)
      : scheduler_(scheduler), options_(options) {}

  const SourceHistory& history() const { return history_; }
  const std::vector<Commit>& commits() const { return commits_; }
  std::map<std::string, Group>& groups() { return groups_; }
  bool restored() const { return restored_; }
  // Also the deleted ones.
  std::deque<Topic>& topics() { return topics_; }
  // Returns nullptr if the topic does not exist.
  Topic* Find(const std::string& name);
  Topic& WithId(const std::string& id);
  // Whether all brokers refuse its producers.
  bool Denies(const std::string& topic) const;

  // Replaces a topic of that name. The new one has one partition.
  Topic& Create(const std::string& name, bool compacted, int64_t start = 0);
  void Delete(const std::string& name);
  void AddPartition(Topic* topic, int64_t start = 0);
  // Call it after an election.
  void PublishMetadata();
  // Call it after restoring all logs. No broker keeps older metadata.
  void PublishRestore();
  void CommitOffset(const std::string& group, const mirror::PartitionName& name,
                    int64_t offset);

  absl::StatusOr<mirror::SourceTopics> Topics(
      const std::vector<std::string>& names, int32_t broker) override;
  std::vector<absl::StatusOr<mirror::SourceSettings>> TopicSettings(
      const std::vector<std::string>& names, int32_t broker) override;
  std::vector<absl::StatusOr<int64_t>> Bounds(
      const std::vector<mirror::SourcePosition>& positions,
      mirror::Bound bound) override;
  std::vector<absl::StatusOr<mirror::EpochEnd>> EndsOfEpochs(
      const std::vector<mirror::SourcePosition>& positions) override;
  absl::StatusOr<mirror::Fetched> Fetch(
      const std::vector<mirror::SourcePosition>& positions,
      const mirror::FetchLimits& limits) override;
  absl::StatusOr<mirror::SourceGroups> Groups(
      absl::FunctionRef<bool(const std::string&)> wants_group,
      absl::FunctionRef<bool(const std::string&)> wants_topic,
      bool stable) override;
  absl::StatusOr<std::vector<v1::Acl>> Acls() override;
  absl::StatusOr<std::vector<v1::Quota>> Quotas() override;
  absl::StatusOr<mirror::Settings> BrokerSettings() override;
  absl::Status CreateAcls(const std::vector<v1::Acl>& acls) override;
  absl::Status DeleteAcls(const std::vector<v1::Acl>& acls) override;

 private:
  absl::StatusOr<MirrorSourceLog*> LogAt(const mirror::SourcePosition& position,
                                         bool by_name);
  void ChangeAcls(const std::vector<v1::Acl>& acls, bool create);

  MirrorScheduler* const scheduler_;
  const Options options_;

  SourceHistory history_;
  bool restored_ = false;
  std::deque<Topic> topics_;
  // By the time of each change.
  std::map<absl::Duration, mirror::SourceTopics> metadata_ = {
      {-absl::InfiniteDuration(), {}}};
  std::map<std::string, Group> groups_;
  std::vector<Commit> commits_;
  // Those in effect, by their bytes, and when the last change takes effect.
  std::map<std::string, v1::Acl> acls_;
  absl::Duration acls_due_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_SOURCE_H_
