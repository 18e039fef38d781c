// TransactionCore: decides for all ids in one partition of __transaction_state.
//
// It works in rounds, as GroupCore does: Plan returns records, the caller
// stores them or confirms its leadership, and then calls Complete. After each
// method the caller carries out TakeEffects. If a step fails, it destroys the
// core. Only ids with unfinished transactions stay in memory, and a new core
// reads only those.
//
//   transaction  event                                      next state
//   none         `admit` with `add`; `init` of Write        open
//   open         `admit` with `add`                         open
//   open         `end`                                      decided
//   open         `init`, `abort`, the timeout               decided: abort
//   open         `compare` shows lost records               decided: abort
//   decided      the decision is stored; markers are sent   marking
//   marking      all participants have acknowledged         none
//
// From level 11 on, the transactions of an id finish in any order, so a marker
// that cannot be stored delays only its own participant.
//
// Each call gets one answer. An answer that depends on markers waits for them
// for up to kMarkerPatience.
#ifndef BARNABAS_BROKER_TRANSACTION_TRANSACTION_CORE_H_
#define BARNABAS_BROKER_TRANSACTION_TRANSACTION_CORE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "broker/table/round_table.h"
#include "broker/transaction/client_connections.h"
#include "broker/transaction/marked_ends.h"
#include "broker/transaction/transaction_records.h"
#include "metadata/image/cluster_image.h"

namespace barnabas::transaction {

using CallId = uint64_t;

// The number of ids that a response to `request` may have.
int32_t PageSizeOf(const v1::ListTransactionsRequest& request);

class TransactionCore {
 public:
  static constexpr absl::Duration kMarkerPatience = absl::Seconds(5);
  // The least time that a new coordinator leaves to an open transaction.
  static constexpr absl::Duration kTakeoverGrace = absl::Seconds(5);
  // A producer gets another id instead of a higher epoch. The epoch above is
  // left for its last markers.
  static constexpr int32_t kEpochMax = INT16_MAX - 1;

  struct Metadata {
    // It must be at least as new as the image of any earlier coordinator.
    image::ClusterImage image;
    int64_t timeout_ms_max = INT32_MAX;
    // Absent while nothing may expire by age.
    std::optional<int64_t> expiration_ms;
  };

  struct Decided {
    std::string id;
    bool commit = false;
    absl::Duration age;
    // Why it is aborted, unless its producer has asked for that.
    std::string cause;
  };

  struct Effects {
    std::vector<std::pair<CallId, absl::StatusOr<Answer>>> answers;
    // The caller repeats each until it succeeds, and then calls OnMarked.
    std::vector<Call> markers;
    std::vector<Decided> decided;
    // The ids of which a log has transactions that this coordinator has lost.
    // An empty one stands for ids that are lost altogether.
    std::vector<std::string> forgotten;
  };

  TransactionCore(BrokerId self, PartitionIndex index,
                  table::StoredRecords stored)
      : self_(self), index_(index), table_(std::move(stored)) {}

  void Enqueue(CallId id, std::shared_ptr<const Call> call,
               const table::Instant& now);
  void OnMarked(const Call& marker, const Answer& answer = {});
  bool HasEvents() const { return !loaded_ || !queue_.empty(); }

  // Returns the batches to append in order, or nullopt if no round is needed.
  // Call it every 100 ms also without events. Errors are those of the table.
  absl::StatusOr<std::optional<std::vector<table::Batch>>> Plan(
      const Metadata& metadata, const table::Instant& now);
  void Complete();
  // Ends the waits for markers that have lasted too long.
  void EndOverdueWaits(const table::Instant& now);
  Effects TakeEffects() { return std::exchange(effects_, {}); }

  // When the oldest unfinished transaction began, on the wall clock.
  std::optional<int64_t> OldestStartMs() const;

 private:
  // How far a participant is.
  enum class Progress { kPlanned, kStored, kMarking };

  struct Transaction {
    TransactionNumber number() const {
      return TransactionNumber(value.number());
    }
    bool IsOpen() const {
      return value.decision() ==
             internal::v1::TransactionValue::DECISION_UNSPECIFIED;
    }
    bool IsCommit() const {
      return value.decision() ==
             internal::v1::TransactionValue::DECISION_COMMIT;
    }

    std::string key;
    // Without its participants.
    internal::v1::TransactionValue value;
    // Those that have not acknowledged a marker.
    std::map<Participant, Progress> participants;
    absl::Duration deadline;
    // The connection of an old Kafka client; see CheckConnection.
    std::optional<internal::v1::ClientConnection> connection;
    // The participants whose leaders were admitted. Absent if another
    // coordinator has begun the transaction.
    std::optional<std::set<Participant>> admitted;
    bool changed = false;
    bool decision_stored = false;
  };

  // An answer, and the markers that it waits for.
  struct Reply {
    CallId call = 0;
    absl::StatusOr<Answer> answer = Answer();
    // Those of the transactions before this one. Absent for none.
    std::optional<TransactionNumber> before = std::nullopt;
    // Those of these participants, or of all if there are none.
    std::vector<Participant> participants = {};
    // When the wait is too long, the answer is sent instead of an error.
    bool optional = false;
    absl::Duration until = {};
  };

  struct Producer {
    Transaction* Open() {
      return transactions.empty() || !transactions.back().IsOpen()
                 ? nullptr
                 : &transactions.back();
    }
    TransactionNumber NextFreeNumber() const {
      return NextNumber(TransactionNumber(value.last_number()));
    }

    std::string id;
    bool exists = false;
    bool changed = false;
    internal::v1::TransactionalIdValue value;
    // The unfinished ones, oldest first. Only the last one may be open.
    std::deque<Transaction> transactions;
    std::vector<Reply> waiting;
  };

  bool HasSafeguards() const;
  void Load();
  // Returns the id, and makes it a part of this round.
  Producer& Use(const std::string& id);
  // Returns the id that the call names, or null.
  Producer* Find(const Call& call);
  absl::StatusOr<Reply> Handle(const Call& call);
  // Fences a producer from before a restore of the cluster. It could commit a
  // transaction whose later records are lost.
  void FenceIfRestored(Producer& producer);
  void AbortOverdue();
  void ExpireIds();
  void AddRecords();
  // Sends the markers and the answers that are due, and forgets an idle id.
  void Advance(Producer& producer);
  void SendMarker(const Producer& producer, Transaction& transaction,
                  const Participant& participant);
  static bool IsMarked(const Producer& producer, const Reply& reply);

  // In producer_calls.cc.
  absl::StatusOr<Reply> Init(Producer& producer, const Call& call);
  absl::StatusOr<Reply> BeginWrite(Producer& producer, const Call& call);
  absl::StatusOr<Reply> Admit(Producer& producer, const Call& call);
  absl::StatusOr<Reply> End(Producer& producer, const Call& call);
  static absl::StatusOr<Answer> RepeatEnd(const Producer& producer,
                                          const Call& call);
  // Returns the reply to an `admit` that needs no round.
  std::optional<Reply> AdmitStored(Producer& producer, const Call& call) const;
  // Returns nullopt unless the client keeps its epoch for many transactions.
  std::optional<RequestOrigin> OriginOf(const Producer& producer,
                                        const Call& call) const;
  static absl::Status CheckConnection(Transaction& transaction,
                                      const Call& call);
  absl::Status CheckJoining(
      const Transaction* open,
      const google::protobuf::RepeatedPtrField<internal::v1::Participant>&
          participants) const;
  absl::Status CheckRoom(const Producer& producer) const;
  Transaction& Begin(Producer& producer);
  // How the epoch of a producer continues after a decision.
  enum class Successor { kSameEpoch, kNextEpoch, kNextId, kOtherProducer };
  // Decides the open transaction, if there is one.
  void Decide(Producer& producer, bool commit, Successor successor,
              const std::string& cause = "");
  Incarnation NewProducer();

  // In loss_checks.cc.
  void Compare(const internal::v1::CompareCall& call);
  // Returns the id that has this producer id, or null. It may miss producers
  // that this core has created.
  Producer* FindStored(int64_t producer_id);
  static bool IsFirstAdmission(Producer& producer, const Call& call);
  // Call it for each `admit` that succeeds.
  void NoteAdmission(Producer& producer, const Call& call, Reply& reply) const;
  absl::StatusOr<Reply> AdmitInRound(Producer& producer, const Call& call);

  // In operator_calls.cc.
  Answer List(const v1::ListTransactionsRequest& request);
  Answer Describe(const Producer& producer) const;
  Reply Abort(Producer& producer, const Call& call);
  v1::TransactionSummary SummaryOf(const Producer& producer) const;

  const BrokerId self_;
  const PartitionIndex index_;
  table::RoundTable table_;

  bool loaded_ = false;
  std::deque<std::pair<CallId, std::shared_ptr<const Call>>> queue_;
  std::map<std::string, Producer> producers_;
  int32_t unfinished_ = 0;
  int64_t last_serial_ = 0;
  // The serial numbers between these two are not known to be given out.
  int64_t earlier_serial_ = 0;
  int64_t first_own_serial_ = INT64_MAX;
  MarkedEnds ends_{index_, &table_};
  // The ids by producer id, while FindStored is in use.
  std::optional<std::map<int64_t, std::string>> ids_;
  absl::Duration ids_until_;
  // The keys of finished transactions. A later round deletes them.
  std::set<std::string> finished_;
  absl::Duration last_tick_ = -absl::InfiniteDuration();
  // When the last pass over all ids ended, and the next key of the present one.
  absl::Duration swept_at_ = -absl::InfiniteDuration();
  std::string sweep_key_;
  Effects effects_;

  // The present round.
  Metadata metadata_;
  table::Instant now_;
  std::set<std::string> used_;
  std::vector<std::pair<std::string, Reply>> replies_;
  std::vector<Decided> decided_;
  std::vector<std::string> forgotten_;
};

}  // namespace barnabas::transaction

#endif  // BARNABAS_BROKER_TRANSACTION_TRANSACTION_CORE_H_
