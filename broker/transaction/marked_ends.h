// MarkedEnds: how far each partition has acknowledged the markers of one
// coordinator.
//
// Markers and admissions carry that end, so a partition notices when it has
// lost markers (T18). A partition also gets a probe with its end when it or the
// coordinator has a new leader, so that an idle one notices too. There is one
// entry for each partition that took part in a transaction, until its topic is
// deleted. TransactionCore calls all methods.
#ifndef BARNABAS_BROKER_TRANSACTION_MARKED_ENDS_H_
#define BARNABAS_BROKER_TRANSACTION_MARKED_ENDS_H_

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "broker/table/round_table.h"
#include "broker/transaction/transaction_records.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::transaction {

class MarkedEnds {
 public:
  MarkedEnds(PartitionIndex coordinator, table::RoundTable* table)
      : coordinator_(coordinator), table_(table) {}

  void Load();
  // Adds the changes to the present round.
  void Store();

  // The offset is 0 if the partition has acknowledged nothing.
  internal::v1::MarkedEnd Of(const TopicPartition& partition) const;
  // A participant has answered a marker or a probe.
  void OnMarked(const image::ClusterImage& image, const Call& call,
                const Answer& answer);
  // Returns the probes that are due, and forgets deleted topics.
  std::vector<Call> TakeProbes(const image::ClusterImage& image);

 private:
  struct Entry {
    internal::v1::MarkedEnd end;
    // It needs a probe even if its leader stays.
    bool due = false;
    bool probing = false;
  };

  const PartitionIndex coordinator_;
  table::RoundTable* const table_;

  std::map<TopicPartition, Entry> entries_;
  std::set<TopicPartition> changed_;
  // No probe is due while the image has this version.
  std::optional<LogIndex> settled_;
};

}  // namespace barnabas::transaction

#endif  // BARNABAS_BROKER_TRANSACTION_MARKED_ENDS_H_
