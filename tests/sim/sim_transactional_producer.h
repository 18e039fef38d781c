// SimTransactionalProducer: one process with a transactional id.
//
// It commits and aborts transactions until it is fenced or ends. A new client
// gets an epoch for each transaction and commits an offset too. An old one
// keeps its epoch and adds its partitions itself, as Kafka's clients before 4.0
// do. It repeats a request after a timeout, on a new connection, and some
// requests arrive seconds late.
//
// A member is a new client that handles the inputs of kSimWorkers, one in each
// transaction. It replaces the earlier member, which continues until its
// offsets are refused.
#ifndef BARNABAS_TESTS_SIM_SIM_TRANSACTIONAL_PRODUCER_H_
#define BARNABAS_TESTS_SIM_SIM_TRANSACTIONAL_PRODUCER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tests/sim/transaction_checker.h"

namespace barnabas::sim {

inline constexpr char kSimWorkers[] = "workers";

class SimTransactionalProducer
    : public std::enable_shared_from_this<SimTransactionalProducer> {
 public:
  // With kOrphan, it aborts one transaction and ends.
  enum class Kind { kNew, kOld, kMember, kOrphan };

  // What the producers with one id share.
  struct Id {
    std::string name;
    Kind kind = Kind::kNew;
    // The calls of InitProducer that have arrived, and the last one of them
    // that was answered.
    int64_t inits_arrived = 0;
    int64_t init_answered = 0;
    // A producer pauses before it repeats its commit.
    bool paused = false;
  };

  // What all producers share.
  struct Shared {
    // The number of the newest connection of any client.
    uint64_t connections = 0;
    // The newest epoch in which a member has got the input.
    int32_t owner_epoch = 0;
  };

  // All must outlive the producer.
  struct Deps {
    support::SimScheduler* scheduler = nullptr;
    env::EventLoop* loop = nullptr;
    SimLinks* links = nullptr;
    const std::vector<std::unique_ptr<BrokerNode>>* brokers = nullptr;
    const std::vector<SimPartition>* partitions = nullptr;
    TransactionChecker* checker = nullptr;
    Shared* shared = nullptr;
  };

  SimTransactionalProducer(const Deps& deps, Id* id)
      : deps_(deps), id_(id), old_client_(id->kind == Kind::kOld) {}

  void Start();
  // The process dies. Its requests may still arrive.
  void End() { ended_ = true; }
  bool ended() const { return ended_; }

 private:
  using Result = absl::StatusOr<transaction::Answer>;
  using Reply = std::function<void(Result)>;
  // Returns the leader in `image`, and carries out a request on a broker.
  using FindLeader = std::function<BrokerId(const image::ClusterImage& image)>;
  using Deliver = std::function<void(BrokerNode&, uint64_t connection, Reply)>;

  int64_t Draw(uint64_t end) const {
    return static_cast<int64_t>(deps_.scheduler->Draw() % end);
  }
  void Later(absl::Duration delay, std::function<void()> task);
  // Repeats a request until it succeeds or fails for good.
  void Request(const FindLeader& find, const Deliver& deliver,
               const Reply& done);
  // Runs `work` at once on the broker that seems to coordinate `group`.
  void OnCoordinatorOf(const std::string& group,
                       const std::function<void(BrokerNode&)>& work);
  void Call(transaction::Call call, const Reply& done);

  void Init(bool resumes);
  void Join();
  void OnAssigned(const v1::MemberAssignment& assignment);
  void Begin();
  void Produce(size_t index);
  void AddOffset();
  // Commits a higher offset than the staged one, outside of the transaction.
  void CommitPlainly();
  void Finish(bool commit);
  void OnFinished(bool commit, const Result& result);
  void OnFailed(const absl::Status& why);

  const Deps deps_;
  Id* const id_;
  const bool old_client_;

  bool ended_ = false;
  // It ends after the present transaction.
  bool is_last_ = id_->kind == Kind::kOrphan;
  // After an abort, a faulty client sends a batch without adding its partition.
  bool is_stray_ = false;
  uint64_t connection_ = 0;
  uint64_t attempt_ = 0;
  // Its own place among the arrived calls of InitProducer.
  int64_t init_ = 0;
  transaction::Incarnation producer_;
  std::map<TopicPartition, int32_t> sequences_;
  SentTransaction* transaction_ = nullptr;
  // Of a member.
  std::string member_id_;
  int32_t member_epoch_ = 0;
  std::optional<int64_t> position_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_SIM_TRANSACTIONAL_PRODUCER_H_
