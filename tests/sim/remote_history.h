// RemoteHistory: the committed batches of a simulated partition, and the
// answers that the store must give for them.
//
// It computes these from its list of batches, without the code of
// storage/remote.
#ifndef BARNABAS_TESTS_SIM_REMOTE_HISTORY_H_
#define BARNABAS_TESTS_SIM_REMOTE_HISTORY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "storage/log/producer_window.h"
#include "storage/remote/remote_reader.h"
#include "tests/support/batches.h"

namespace barnabas::sim {

class RemoteHistory {
 public:
  struct Batch {
    std::string bytes;
    record::BatchHeader header;
    std::vector<int64_t> times_ms;
    std::optional<record::Marker> marker;
    // Both concern the transaction of a batch with records.
    bool open = false;
    bool aborted = false;
  };

  explicit RemoteHistory(uint64_t seed) : random_(seed) {}

  // Appends a random batch or marker, sometimes after a gap.
  void Produce(LeaderEpoch epoch);
  void EndTransactions(LeaderEpoch epoch);

  const std::vector<Batch>& batches() const { return batches_; }
  Offset end() const {
    return batches_.empty() ? Offset(0) : batches_.back().header.NextOffset();
  }
  // Returns the index of the first batch that ends above `offset`.
  size_t IndexOf(Offset offset) const;

  // These return a violation or an empty text.
  std::string CheckRead(Offset from, int64_t bytes_max,
                        const remote::BlockSlice& read) const;
  // Without a timestamp, the lookup was for the largest one.
  std::string CheckTime(
      OffsetRange range, std::optional<int64_t> timestamp_ms,
      const std::optional<log::PartitionLog::TimeMatch>& found) const;
  // All batches from `since` on have been uploaded.
  std::string CheckState(const remote::Manifest& manifest, Offset since) const;

 private:
  Batch& Append(const std::string& bytes, LeaderEpoch epoch);
  void EndTransaction(ProducerId producer, LeaderEpoch epoch);

  std::mt19937_64 random_;
  std::vector<Batch> batches_;
  std::map<ProducerId, int32_t> sequences_;
  // The batches of each open transaction.
  std::map<ProducerId, std::vector<size_t>> open_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_REMOTE_HISTORY_H_
