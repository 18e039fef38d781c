#include "tests/sim/topic_restore.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "broker/remote/remote_admin.h"
#include "broker/requests/mirror_append.h"
#include "metadata/config/effective.h"
#include "metadata/view/mirror_board.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/mirror/backup_appends.h"

namespace barnabas::sim {
namespace {

v1::AlterMirrorRequest RestoreMirrorRequest() {
  v1::AlterMirrorRequest request;
  request.set_name(absl::StrCat(view::kRestoreMirrorPrefix, kRestoredTopic));
  return request;
}

class TopicRestoreSteps {
 public:
  TopicRestoreSteps(RestoreCluster* cluster, int64_t point, std::string topic)
      : cluster_(*cluster), point_(point), topic_(std::move(topic)) {}

  v1::DescribeBackupResponse Run() {
    Repeat("the description of a backup", [this] { return Describe(); });
    Change(v1::MIRROR_ACTION_COPY, WantedTopic());
    v1::MirrorTopicChange promotion;
    for (int32_t i = 0; i < backup_.partitions_size(); ++i) {
      Repeat("the copy of a backup", [&] { return Copy(i); });
      promotion.add_final_ends(backup_.partitions(i).end());
    }
    cluster_.SetStoreFaults(0);
    Change(v1::MIRROR_ACTION_CLOSE, {});
    Change(v1::MIRROR_ACTION_PROMOTE, promotion);
    v1::AlterMirrorRequest removal = RestoreMirrorRequest();
    removal.set_remove(true);
    cluster_.Alter(removal);
    return backup_;
  }

 private:
  void Repeat(const char* what, absl::FunctionRef<absl::Status()> attempt) {
    cluster_.Await([&]() -> std::string {
      const absl::Status status = attempt();
      return status.ok() ? ""
                         : absl::StrCat(what, " fails: ", status.message());
    });
  }

  // Runs the cluster until the call has its answer.
  template <typename Response, typename Begin>
  absl::StatusOr<Response> Call(Begin begin) {
    const auto answer =
        std::make_shared<std::optional<absl::StatusOr<Response>>>();
    begin(
        [answer](absl::StatusOr<Response> each) { *answer = std::move(each); });
    cluster_.Await(
        [&] { return answer->has_value() ? "" : "a call has no answer"; });
    return answer->value_or(absl::AbortedError("the run has a violation"));
  }

  broker::RemoteAdmin& AnyAdmin() {
    const auto& brokers = cluster_.brokers();
    return brokers[cluster_.Draw(static_cast<int32_t>(brokers.size()))]
        ->remote_admin();
  }

  absl::Status Describe() {
    v1::DescribeBackupRequest request;
    request.set_topic(topic_);
    request.set_version(point_);
    request.set_partial(true);
    ASSIGN_OR_RETURN(backup_,
                     Call<v1::DescribeBackupResponse>([&](const auto& done) {
                       AnyAdmin().DescribeBackup(
                           request, [] { return false; }, done);
                     }));
    return absl::OkStatus();
  }

  v1::MirrorTopicChange WantedTopic() const {
    v1::MirrorTopicChange change;
    change.set_source_topic_id(backup_.topic_id());
    change.set_partitions(backup_.partitions_size());
    auto& settings = *change.mutable_settings() = backup_.inherited_settings();
    for (const auto& [key, value] : backup_.own_settings())
      settings[key] = value;
    // The cluster may have fewer brokers than it had.
    settings.erase(config::kMinInSyncKey);
    return change;
  }

  void Change(v1::MirrorAction action, v1::MirrorTopicChange change) {
    change.set_action(action);
    change.set_topic(kRestoredTopic);
    if (const auto* const copy = cluster_.image().FindTopic(kRestoredTopic))
      change.set_topic_id(copy->id.ToString());
    v1::AlterMirrorRequest request = RestoreMirrorRequest();
    *request.add_topics() = std::move(change);
    cluster_.Alter(request);
  }

  absl::StatusOr<v1::ReadBackupResponse> Read(int32_t index, int64_t offset) {
    const v1::BackupPartition& partition = backup_.partitions(index);
    v1::ReadBackupRequest request;
    request.set_topic(topic_);
    request.set_version(point_);
    request.set_partition(index);
    request.set_offset(std::max(offset, partition.start()));
    v1::ReadBackupResponse gap;
    gap.set_next_offset(partition.end());
    if (request.offset() >= partition.end()) return gap;
    return Call<v1::ReadBackupResponse>(
        [&](const auto& done) { AnyAdmin().ReadBackup(request, done); });
  }

  absl::StatusOr<v1::MirrorEnd> Append(v1::MirrorBatches entry) {
    const BrokerId leader = cluster_.image()
                                .FindTopic(kRestoredTopic)
                                ->partitions[entry.partition()]
                                .leader;
    const auto& brokers = cluster_.brokers();
    const auto node = std::ranges::find(brokers, leader, &BrokerNode::id);
    if (node == brokers.end()) return absl::UnavailableError("no leader");
    const auto request = std::make_shared<v1::MirrorAppendRequest>();
    const auto response = std::make_shared<v1::MirrorAppendResponse>();
    *request->add_partitions() = std::move(entry);
    ASSIGN_OR_RETURN(
        const v1::MirrorEnd log, Call<v1::MirrorEnd>([&](const auto& done) {
          broker::MirrorAppend(
              &(*node)->context(), request.get(), response.get(),
              [request, response, done](const absl::Status& status) {
                status.ok() ? done(response->partitions(0)) : done(status);
              });
        }));
    RETURN_IF_ERROR(FromProto(log.error()));
    return log;
  }

  // Continues at the end of the log, as a repeated command does.
  absl::Status Copy(int32_t index) {
    const v1::BackupPartition& partition = backup_.partitions(index);
    v1::MirrorBatches question;
    question.set_topic_id(
        cluster_.image().FindTopic(kRestoredTopic)->id.ToString());
    question.set_partition(index);
    ASSIGN_OR_RETURN(v1::MirrorEnd log, Append(question));
    while (!mirror::IsRestored(partition, log)) {
      cluster_.SetStoreFaults(5 * cluster_.Draw(2));
      ASSIGN_OR_RETURN(const auto read, Read(index, log.end()));
      v1::MirrorBatches entry = question;
      RETURN_IF_ERROR(
          mirror::FillAppend(partition, log, read, &entry).status());
      if (!crashed_ && cluster_.Draw(3) == 0) {
        crashed_ = true;
        cluster_.CrashBroker();
      }
      ASSIGN_OR_RETURN(log, Append(std::move(entry)));
    }
    return absl::OkStatus();
  }

  RestoreCluster& cluster_;
  const int64_t point_;
  const std::string topic_;

  v1::DescribeBackupResponse backup_;
  bool crashed_ = false;
};

}  // namespace

void BeginTopicRestore(RestoreCluster& cluster, int64_t point) {
  v1::AlterMirrorRequest request = RestoreMirrorRequest();
  v1::Mirror& mirror = *request.mutable_create();
  mirror.set_source(absl::StrCat(view::kRestoreSourcePrefix, point));
  mirror.set_source_cluster_id(view::kRestoreSourcePrefix);
  cluster.Alter(request);
}

v1::DescribeBackupResponse RestoreTopic(RestoreCluster& cluster, int64_t point,
                                        const std::string& topic) {
  return TopicRestoreSteps(&cluster, point, topic).Run();
}

}  // namespace barnabas::sim
