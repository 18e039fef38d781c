// StagedOffsets: the offsets of unfinished transactions, for all groups in one
// partition of __consumer_offsets.
//
// The offsets of one transaction for one group are one record. Its commit
// marker turns them into ordinary offsets and deletes that record, in one
// batch. Of several offsets for a partition, staged or plain, the one that
// arrived last wins, whatever the order of the decisions. All staged offsets
// are kept in memory.
#ifndef BARNABAS_BROKER_GROUP_STAGED_OFFSETS_H_
#define BARNABAS_BROKER_GROUP_STAGED_OFFSETS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "barnabas/internal/v1/transaction_state.pb.h"
#include "broker/group/group_table.h"
#include "proto/types/transactions.h"

namespace barnabas::group {

class StagedOffsets {
 public:
  // A topic name and a partition.
  using Place = std::pair<std::string, int32_t>;

  // Who has staged offsets. It is not stored.
  struct Origin {
    // The session of the gRPC member, or 0.
    uint64_t session = 0;
    // The connection of an old Kafka client, or 0.
    uint64_t connection = 0;
  };

  struct Staged {
    TransactionNumber number;
    std::map<Place, internal::v1::StagedOffsetsValue::Entry> entries;
    Origin origin;
  };
  using Groups = std::map<std::string, std::map<ProducerId, Staged>>;

  explicit StagedOffsets(GroupTable* table) : table_(table) {}

  void Load();

  // Each of `offsets` has its topic id.
  void Stage(const std::string& group, ProducerId producer,
             TransactionNumber number, const Origin& origin,
             const std::vector<v1::GroupOffset>& offsets);
  // Ends the transaction with `number`, and returns the offsets that the caller
  // must commit in the same batch. A marker of an earlier one changes nothing.
  std::vector<v1::GroupOffset> End(const std::string& group,
                                   ProducerId producer,
                                   TransactionNumber number, bool commit);
  // A plain commit replaces what is staged for these partitions.
  void OnCommitted(const std::string& group, const std::set<Place>& places);
  // The table has the records of the round.
  void EndRound() { committing_.clear(); }

  // Returns null if there is none.
  const Staged* Find(const std::string& group, ProducerId producer) const;
  bool Has(const std::string& group) const {
    return groups_.contains(group) || committing_.contains(group);
  }
  // The partitions whose offsets in the table may be about to change, except by
  // the member with `own_session`.
  std::set<Place> Unstable(const std::string& group,
                           uint64_t own_session = 0) const;
  const Groups& groups() const { return groups_; }

 private:
  // Removes the entries for `places` that arrived before their order.
  void Supersede(const std::string& group,
                 const std::map<Place, int64_t>& places);
  void Store(const std::string& group, ProducerId producer,
             const Staged& staged);

  GroupTable* const table_;
  Groups groups_;
  int64_t last_order_ = 0;
  // What the present round commits.
  std::map<std::string, std::set<Place>> committing_;
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_STAGED_OFFSETS_H_
