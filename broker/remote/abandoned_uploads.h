// AbandonedUploads: bounds the objects of uploads that a leader has given up.
//
// A sweep deletes such objects only after the partition has committed a later
// manifest, which a lasting failure prevents. This class therefore deletes the
// uploads that can no longer be committed. Each upload that remains in the
// store doubles the delay before the next one. It runs on the loop of the
// context.
#ifndef BARNABAS_BROKER_REMOTE_ABANDONED_UPLOADS_H_
#define BARNABAS_BROKER_REMOTE_ABANDONED_UPLOADS_H_

#include <memory>
#include <string>
#include <vector>

#include "broker/remote/remote_context.h"
#include "broker/remote/work_schedule.h"

namespace barnabas::broker {

// Returns OK if a new attempt may write objects, although `count` failed
// attempts remain in the store. The last of them has ended `age` ago with
// `cause`. A failure that lasts for a day leaves 16 attempts, and one of a year
// leaves 24.
absl::Status CheckRemainingAttempts(int count, absl::Duration age,
                                    const absl::Status& cause);

class AbandonedUploads {
 public:
  // All uploads continue the manifest of `key` that has the metadata version
  // `predecessor`.
  AbandonedUploads(RemoteContext* context, const TopicPartition& key,
                   int64_t predecessor)
      : key_(key), predecessor_(predecessor), context_(context) {}

  int64_t predecessor() const { return predecessor_; }
  // Deletes the objects of an upload that nobody can commit.
  void Delete(std::vector<std::string> names);
  // Counts an upload whose commit is in doubt. Its objects stay.
  void Keep();
  // Repeats the deletions that are due.
  void Tick();
  // Returns OK if new objects may be written, and otherwise `cause` with the
  // reason for the delay.
  absl::Status CheckMayWrite(const absl::Status& cause) const;

 private:
  struct Deletion {
    std::vector<std::string> names;
    WorkSchedule schedule;
    int successes = 0;
  };

  const TopicPartition key_;
  const int64_t predecessor_;
  RemoteContext* const context_;

  std::vector<std::shared_ptr<Deletion>> deletions_;
  int kept_ = 0;
  absl::Duration abandoned_at_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_ABANDONED_UPLOADS_H_
