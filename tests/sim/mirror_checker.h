// MirrorChecker: checks M1 to M8 for each change of the target.
//
// It compares decoded records with the history of the source, and uses none of
// the product's conversions. It reports violations to the scheduler.
#ifndef BARNABAS_TESTS_SIM_MIRROR_CHECKER_H_
#define BARNABAS_TESTS_SIM_MIRROR_CHECKER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "barnabas/v1/mirrors.pb.h"
#include "barnabas/v1/transactions.pb.h"
#include "storage/record/batch_reader.h"
#include "tests/sim/mirror_scheduler.h"
#include "tests/sim/mirror_source.h"

namespace barnabas::sim {

struct CopyLog {
  int64_t start = 0;
  int64_t end = 0;
  int32_t source_epoch = -1;
  // Those from `start` on. The copy is never compacted, which could hide bugs.
  std::deque<const SourceRecord*> records;
  std::map<std::string, int64_t> group_offsets;
  // What its leader knows.
  v1::MirrorTopic known;
  int64_t known_version = -1;
};

struct TopicCopy {
  const MirrorSource::Topic* original = nullptr;
  v1::MirrorTopic stored;
  std::deque<CopyLog> logs;
  // From this time on, it has been copying and has had the flag `caught_up`.
  absl::Duration awaited_since = absl::InfiniteDuration();
  absl::Duration closed_at;
  // A command has reported its promotion or failover to the operator.
  bool released = false;
  // The timestamps of the records that it had when a restore removed them from
  // the source, until the operator accepts this loss.
  std::set<int64_t> last_copies;
};
// By the topic id in the target.
using TopicCopies = std::map<std::string, TopicCopy>;

class MirrorChecker {
 public:
  MirrorChecker(MirrorScheduler* scheduler, MirrorSource* source)
      : scheduler_(scheduler), source_(source) {}

  // Call it before the end moves. It adds the records to the log.
  void OnBatch(const record::BatchView& batch, bool failover, int32_t partition,
               TopicCopy* copy);
  void OnTrim(const TopicCopy& copy, int32_t partition);
  // Call it for each record that a trim removes.
  void OnDeletion(const TopicCopies& copies, const TopicCopy& copy,
                  const SourceRecord& record, bool needs_checkpoint);
  void OnOffset(const TopicCopies& copies, const v1::GroupOffset& offset,
                bool by_runner);
  // Stores the new metadata in `copy`.
  void OnChange(const v1::MirrorTopic& next, TopicCopy* copy);
  // A promoted copy must have all committed records of its original.
  void CheckComplete(const TopicCopy& copy);

  // Does what `mirror verify` does for a compacted topic. It uses only the
  // records that both logs still have.
  static bool HasExtraKey(const TopicCopy& copy);

 private:
  // Checks that `log` lacks nothing up to `last`.
  void CheckContinues(const std::string& name, const CopyLog& log,
                      const SourceRecord* last);
  // Checks that the awaited copies have the records from before `moment`.
  void CheckReached(const TopicCopies& copies, MirrorSourceLog::Moment moment,
                    const std::string& what);
  void CheckStop(const TopicCopy& copy);
  void CheckPromotion(const TopicCopy& copy);

  MirrorScheduler* const scheduler_;
  MirrorSource* const source_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_CHECKER_H_
