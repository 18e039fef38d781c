// SavedPoint: reads the committed records and offsets of topics from one point.
//
// They are those that a restore of the cluster would yield. A transaction
// without a marker is committed if the point is complete and has its decision.
// If damage hides its outcome, its records count as damaged.
// Pieces list no aborts, so the first read of a transaction scans all pieces of
// its partition. It runs on the loop of the context, and its calls keep it
// alive.
#ifndef BARNABAS_BROKER_REMOTE_SAVED_POINT_H_
#define BARNABAS_BROKER_REMOTE_SAVED_POINT_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "barnabas/v1/remote.pb.h"
#include "broker/remote/piece_replay.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class SavedPoint : public std::enable_shared_from_this<SavedPoint> {
 public:
  static constexpr int64_t kReadBytes = 4 * kMiB;
  // The results of so many scans are kept.
  static constexpr size_t kScansMax = 64;

  SavedPoint(RemoteContext* context, archive::PointName name,
             std::shared_ptr<const archive::Point> point,
             image::ClusterImage image);

  const archive::PointName& name() const { return name_; }
  const image::ClusterImage& image() const { return image_; }
  // Returns the cuts in the order of the partitions, or none for an unknown
  // topic.
  std::vector<const archive::Cut*> CutsOf(const std::string& topic) const;

  // Sets all fields except `damage`. The point must have the topic.
  void Describe(const std::string& topic,
                const archive::Result<v1::DescribeBackupResponse>& done);
  void Read(const v1::ReadBackupRequest& request,
            const archive::Result<v1::ReadBackupResponse>& done);

 private:
  struct Reading;
  using SharedReading = std::shared_ptr<Reading>;
  // A result that several calls wait for.
  template <typename Value>
  struct Shared {
    std::shared_ptr<const Value> value;
    std::vector<archive::Result<std::shared_ptr<const Value>>> waiting;
  };
  using Uncommitted = std::shared_ptr<const UncommittedBatches>;

  struct Replayed {
    // It is false after damage, and if a cut lacks its last records.
    bool whole = true;
    absl::Status damage;
  };

  // Passes the pieces of each cut to `take`, up to its first damaged one.
  void Replay(const std::vector<const archive::Cut*>& cuts,
              const std::function<absl::Status(std::string_view)>& take,
              const archive::Result<Replayed>& done);
  void LoadDecisions(
      const archive::Result<std::shared_ptr<const SavedDecisions>>& done);
  void LoadManifest(const archive::Cut& cut,
                    const archive::Result<remote::Manifest>& done);
  void LoadUncommitted(const archive::Cut& cut,
                       const archive::Result<Uncommitted>& done);
  void Scan(const archive::Cut& cut,
            const absl::StatusOr<remote::Manifest>& manifest,
            const archive::Result<Uncommitted>& done);

  void Continue(const SharedReading& reading);
  void ReadChunk(const SharedReading& reading);
  void ReadPiece(const SharedReading& reading, int index);
  void Append(const SharedReading& reading, const std::string& batches,
              const UncommittedBatches& uncommitted);

  RemoteContext* const context_;
  const archive::PointName name_;
  const std::shared_ptr<const archive::Point> point_;
  const image::ClusterImage image_;
  const std::map<TopicPartition, const archive::Cut*> cuts_;

  Shared<SavedDecisions> decisions_;
  Replayed decisions_read_;
  std::map<TopicPartition, Shared<UncommittedBatches>> scans_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_SAVED_POINT_H_
