// TopicBackups: finds the points that have a topic, and keeps those open that
// `topic restore` reads.
//
// It uses only a store that the cluster owns or was restored from, and only
// points from the floor on. It runs on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_TOPIC_BACKUPS_H_
#define BARNABAS_BROKER_REMOTE_TOPIC_BACKUPS_H_

#include <functional>
#include <map>
#include <memory>
#include <string>

#include "barnabas/v1/remote.pb.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class SavedPoint;

class TopicBackups {
 public:
  static constexpr size_t kOpenPointsMax = 4;
  static constexpr absl::Duration kOpenPointLife = absl::Minutes(1);

  // The newest point that has all records of each topic.
  using PointsByTopic =
      std::shared_ptr<const std::map<TopicId, v1::RestorePoint>>;

  explicit TopicBackups(RemoteContext* context) : context_(context) {}

  // Closes the points that are not read any more.
  void Tick();
  void Describe(const v1::DescribeBackupRequest& request,
                const std::function<bool()>& is_cancelled,
                const archive::Result<v1::DescribeBackupResponse>& done);
  void Read(const v1::ReadBackupRequest& request,
            const archive::Result<v1::ReadBackupResponse>& done);
  // It examines `newest`, and the last complete point if that one is partial.
  void FindWholeTopics(const archive::PointName& newest,
                       const archive::Result<PointsByTopic>& done);

 private:
  struct Search;
  struct Opened {
    std::shared_ptr<SavedPoint> point;
    absl::Duration used_at;
  };

  // Lists the points from the floor on.
  void ReadCatalog(const archive::Result<archive::Catalog>& done);
  void Keep(const std::shared_ptr<SavedPoint>& saved);
  void Open(int64_t version,
            const archive::Result<std::shared_ptr<SavedPoint>>& done);
  void ContinueSearch(const std::shared_ptr<Search>& search);
  void DescribeFound(const std::shared_ptr<Search>& search,
                     const std::shared_ptr<SavedPoint>& saved);

  RemoteContext* const context_;

  std::map<int64_t, Opened> opened_;
  // The last result of FindWholeTopics, and the version of its point.
  PointsByTopic whole_;
  int64_t whole_version_ = -1;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_TOPIC_BACKUPS_H_
