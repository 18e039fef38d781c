// Sender: sends batches to brokers and returns the results to callers.
//
// It fills frames with one batch per partition in turn, sends them on the links
// to the leaders (LeaderLinks), and handles all results: stored, refused,
// stream ended, leader changed, timeout, sequence lost. While a frame waits for
// its response, records accumulate for up to five milliseconds, so frames get
// larger under load.
//
// All methods run on the loop, and so do callbacks, only from events when the
// state is consistent. A partition is in at most one ready list, has batches in
// flight on one stream only, and every batch is completed exactly once.
#ifndef BARNABAS_CLIENT_PRODUCER_SENDER_H_
#define BARNABAS_CLIENT_PRODUCER_SENDER_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/cluster_view.h"
#include "client/producer/identity_source.h"
#include "client/producer/leader_links.h"
#include "client/producer/memory_budget.h"
#include "client/producer/produce_link.h"
#include "client/producer/producer_options.h"
#include "client/producer/topic_table.h"

namespace barnabas::client {

// Counters for facts().
struct SenderCounts {
  std::atomic<int64_t> batches_sent = 0;
  std::atomic<int64_t> retries = 0;
};

class Sender final : public ProduceLinkEvents {
 public:
  // How long to wait for the answers of a silent broker after the metadata has
  // named another leader.
  static constexpr absl::Duration kLateAnswers = absl::Milliseconds(200);

  struct Deps {
    ProducerOptions options;
    std::shared_ptr<rpc::ChannelPool> channels;
    std::shared_ptr<env::EventLoop> loop;
    uint64_t seed = 0;
    TopicTable* topics = nullptr;
    MemoryBudget* memory = nullptr;
    FlushTracker* ledger = nullptr;
    SenderCounts* counts = nullptr;
    // Called after each attempt to reach the cluster.
    std::function<void(const absl::Status&)> on_contact;
  };

  explicit Sender(Deps deps);
  ~Sender() override;

  // Connects to the cluster. on_contact may be called several times.
  void Start();
  // Send has added a record to `partition`.
  void OnQueued(ProducerPartition* partition);
  // A caller waits for the metadata of `topic`.
  void WatchTopic(const std::string& topic);
  // If true, batches are sent without lingering.
  void SetUrgent(bool urgent);
  // The next transaction begins. No batch may be unanswered.
  void SetIdentity(const ProducerIdentity& identity);
  // Fails all remaining batches and ends the streams.
  void Stop(const absl::Status& why);
  // Waits, on another thread, until the brokers have ended these streams.
  void AwaitStreams(absl::Duration timeout) const {
    streams_ended_.WaitForNotificationWithTimeout(timeout);
  }

 private:
  void OnLinkWritable(ProduceLink* link) override;
  void OnLinkStored(ProduceLink* link, const v1::PartitionAck& ack) override;
  void OnLinkRefused(ProduceLink* link,
                     const v1::ProduceFailure& failure) override;
  void OnLinkSent(ProduceLink* link, uint64_t frame) override;
  void OnLinkSilent(ProduceLink* link) override;
  void OnLinkClosed(ProduceLink* link, const absl::Status& status) override;

  void OnViewRound();
  // Sends the batches of partitions whose leader is silent to the new leader,
  // if there is one, after kLateAnswers.
  void LeaveSilentLeaders();
  void OnIdentityAttempt();
  void ReportFirstContact();

  // Determines the next step for `partition`. Can be called at any time. The
  // caller sends on `pumped` itself after it has processed several partitions.
  void Consider(ProducerPartition* partition,
                const ProduceLink* pumped = nullptr);
  void AwaitLeaderOrId(ProducerPartition* partition);
  void ConsiderWaiting();
  void ConsiderAt(ProducerPartition* partition, absl::Duration moment);
  // How long a batch may stay open before it is sent.
  absl::Duration LingerOn(const ProduceLink& link) const;
  // Lets the partition wait for the link, together with the others.
  void Gather(ProducerPartition* partition);
  void ArmGatherTimer(ProduceLink* link);
  // All partitions that wait for the link may send what they have.
  void ReleaseGathered(ProduceLink* link);

  // Sends frames while the link has space and there are batches.
  void Pump(ProduceLink* link);
  bool WriteFrame(ProduceLink* link, int64_t room);
  enum class Pick { kTaken, kNothing, kNoRoom };
  Pick PickBatch(ProducerPartition* partition, int64_t bytes_max,
                 PendingBatchPtr* batch);

  // Replaces a refused batch with smaller ones, or with one without the refused
  // records, which fail. Returns false if neither helps.
  bool TryRecut(ProduceLink* link, ProducerPartition* partition,
                const v1::ProduceFailure& failure);
  void OnRetriable(ProducerPartition* partition, const std::string& endpoint,
                   const absl::Status& status);
  void Complete(PendingBatchPtr batch, const absl::StatusOr<Delivery>& outcome);
  void RunCallbacks();
  void NotifyIfStreamsEnded();
  // Completes a batch that was not acknowledged because of `why`.
  void Fail(PendingBatchPtr batch, const absl::Status& why);
  // Takes all batches of `partition`, sent or not.
  static std::vector<PendingBatchPtr> TakeAll(ProducerPartition* partition);
  void FailAll(ProducerPartition* partition, const absl::Status& why);
  // Fails the batches of deleted topics.
  void FailDeleted();
  // Fails the batches that wait for a leader or a producer id, if the client
  // has been refused access to it.
  void FailUnauthorized();
  void ArmSweep();
  // Fails expired batches.
  void Sweep();
  // Fails the batches of a partition that has lost its sequence in a
  // transaction. Another epoch would tear the transaction.
  void FailTransaction(ProducerPartition* partition);
  bool Transactional() const { return !deps_.options.transactional_id.empty(); }
  bool Idempotent() const;
  absl::Duration Now() const { return deps_.loop->clock().Monotonic(); }

  const Deps deps_;
  ClusterView view_;
  LeaderLinks links_;
  IdentitySource identities_;

  std::vector<ProducerPartition*> partitions_;
  // Those that wait for a leader or a producer id.
  std::set<ProducerPartition*> waiting_;
  // Without acknowledgements: the partitions of each frame, by link, in order.
  absl::flat_hash_map<
      ProduceLink*,
      std::deque<std::pair<uint64_t, std::vector<ProducerPartition*>>>>
      unacknowledged_;
  // Results whose callbacks have not run yet.
  std::vector<std::pair<PendingBatchPtr, absl::StatusOr<Delivery>>> completed_;
  bool urgent_ = false;
  bool stopped_ = false;
  absl::Notification streams_ended_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_PRODUCER_SENDER_H_
