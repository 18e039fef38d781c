// MirrorWorkload: the producers, groups, administrators and faults of a source.
//
// Topic t1 is compacted. Group g0 processes t0 into t1 in transactions, and
// group g1 processes t1 into t2 without them. Topic t2 may be created late.
#ifndef BARNABAS_TESTS_SIM_MIRROR_WORKLOAD_H_
#define BARNABAS_TESTS_SIM_MIRROR_WORKLOAD_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "tests/sim/decisions.h"
#include "tests/sim/mirror_scheduler.h"
#include "tests/sim/mirror_source.h"

namespace barnabas::sim {

class MirrorWorkload {
 public:
  // Creates the first topics.
  MirrorWorkload(MirrorScheduler* scheduler, Decisions* decisions,
                 MirrorSource* source);

  void Step();
  // Starts or stops the members of both groups.
  void SetMembers(bool present);
  // The producer, from 0 to 2, leaves its transaction as it is for a while.
  void Hang(int64_t producer);
  // Ends all transactions and faults, and writes to each partition once more.
  void Heal();

 private:
  static constexpr int64_t kTopics = 3;

  struct Place {
    MirrorSource::Topic* topic = nullptr;
    int32_t partition = 0;

    MirrorSourceLog& log() const { return topic->logs[partition]; }
  };
  struct Transaction {
    // Those that still lack the marker.
    std::vector<MirrorSourceLog*> logs;
    std::optional<Place> input;
    int64_t input_offset = 0;
    std::optional<bool> commit;
    absl::Duration hangs_until;
  };

  // Returns nullopt if the topic does not exist.
  std::optional<Place> Choose(int64_t topic);
  bool TryProduce(const std::optional<Place>& place, int64_t producer);
  void Process();
  void Transact(int64_t producer);
  // Writes one marker, to a partition or to the offsets.
  void WriteMarker(int64_t producer);
  void ChangeTopic(int64_t topic);
  void ChangeLog(int64_t topic, const Place& place);

  MirrorScheduler* const scheduler_;
  Decisions* const decisions_;
  MirrorSource* const source_;
  // The faults that stop topics occur only in some runs.
  const bool truncates_ = decisions_->Chance(0.25);
  const bool deletes_ = decisions_->Chance(0.15);
  const bool damages_ = decisions_->Chance(0.15);
  const bool elects_ = truncates_ || decisions_->Chance(0.6);
  const bool trims_ = decisions_->Chance(0.5);
  // Rare writes can fall between the checks of a promotion.
  const bool slow_ = decisions_->Chance(0.25);

  // By producer id. Producer 0 is the member of g0.
  std::array<Transaction, 3> transactions_;
  absl::Duration idle_until_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_MIRROR_WORKLOAD_H_
