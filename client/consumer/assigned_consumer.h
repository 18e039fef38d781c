// AssignedConsumer: the implementation of Consumer, on a given event loop.
//
// Consumer::Create gives it a loop of its own. A member of a group shares the
// loop, and adds and removes single partitions. The polling thread may be the
// loop itself if it does not wait: it then polls with a timeout of zero after
// `on_news`, and does not call Position.
#ifndef BARNABAS_CLIENT_CONSUMER_ASSIGNED_CONSUMER_H_
#define BARNABAS_CLIENT_CONSUMER_ASSIGNED_CONSUMER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/consumer/consumer.h"
#include "client/consumer/fetch_inbox.h"
#include "client/consumer/fetcher.h"
#include "client/consumer/first_turn.h"
#include "client/consumer/frame_cursor.h"

namespace barnabas::client {

// Returns INVALID_REQUEST for options that an AssignedConsumer must not get.
absl::Status CheckOptions(const ConsumerOptions& options);
// Passes the records of `outcome` through the interceptors.
void Intercept(const ConsumerOptions& options, PollOutcome* outcome);

class AssignedConsumer : public Consumer {
 public:
  struct Deps {
    std::shared_ptr<rpc::ChannelPool> channels;
    // Must run until Close.
    std::shared_ptr<env::EventLoop> loop;
    // Called on the loop after each attempt to reach the cluster. May be empty.
    std::function<void(const absl::Status&)> on_contact;
    // Called on any thread when Poll may return something new. It must neither
    // block nor call the consumer.
    std::function<void()> on_news;
    // See Fetcher::Deps.
    std::function<bool(const std::string&)> awaits_right = {};
  };
  struct ReadPosition {
    int64_t offset = 0;
    // The leader epoch of the record before it; -1 if unknown.
    int32_t epoch = -1;
  };

  AssignedConsumer(const ConsumerOptions& options, Deps deps);
  ~AssignedConsumer() override;

  absl::Status Assign(absl::Span<const ConsumerPartition> partitions,
                      StartAt from) override;
  absl::Status Seek(const ConsumerPartition& partition, StartAt to) override;
  absl::Status Pause(const ConsumerPartition& partition) override;
  absl::Status Resume(const ConsumerPartition& partition) override;
  absl::StatusOr<int64_t> Position(const ConsumerPartition& partition) override;
  absl::Status SkipCorrupt(const ConsumerPartition& partition) override;
  absl::StatusOr<PollOutcome> Poll(absl::Duration timeout,
                                   int64_t records_max) override;
  void Wakeup() override { inbox_.Wake(); }
  absl::Status Close() override;

  // Assigns one more partition, and reads it only from the topic with this id.
  // `last_epoch` is the leader epoch of the record before `from`, or -1.
  void Add(const ConsumerPartition& partition, const std::string& topic_id,
           StartAt from, int32_t last_epoch);
  void Remove(const ConsumerPartition& partition);
  // Poll skips a held partition. Unlike a paused one, it is still fetched.
  void Hold(const ConsumerPartition& partition, bool held) {
    places_.at(partition).held = held;
  }
  // The next records are those of the first of `order` that has any
  // (first_turn.h). Add the partitions in the same order, because a leader
  // serves them in that order.
  void BeginWith(std::deque<ConsumerPartition> order);
  // Like Position, but does not wait.
  std::optional<ReadPosition> KnownPosition(
      const ConsumerPartition& partition) const;
  // The leader epoch of the record before `offset`, if the consumer has been at
  // that offset; otherwise -1.
  int32_t EpochBefore(const ConsumerPartition& partition, int64_t offset) const;
  // Like Seek, but notices if the records before `offset` were replaced since
  // the consumer has read them.
  absl::Status ReturnTo(const ConsumerPartition& partition, int64_t offset) {
    return Seek(partition, StartAt::Offset(offset),
                EpochBefore(partition, offset));
  }
  // Use it on the loop only.
  ClusterView* view() { return fetcher_->view(); }

 private:
  // The state of an assigned partition on the polling thread.
  struct Place {
    // Unlike the other fields, these three outlast a seek.
    std::string topic_id;
    bool held = false;
    ReadEpochs epochs = {};
    // Events with another token are outdated.
    uint64_t token = 0;
    StartAt start;
    std::optional<int64_t> position;
    int64_t high_watermark = -1;
    // Whether the partition ends at high_watermark.
    bool end_known = false;
    // The leader epoch of the last returned record; -1 if unknown.
    int32_t last_epoch = -1;
    // The position at which the end was reported.
    std::optional<int64_t> end_reported;
    std::deque<FetchEvent> frames;
    // Reads the first of `frames`.
    std::unique_ptr<FrameCursor> cursor;
    // The position at which damage was found, and from which the broker was
    // asked to check the batches.
    std::optional<int64_t> suspect_at;
    bool paused = false;
    // An error was reported. Nothing more is returned until Seek.
    absl::Status stalled;
  };

  absl::StatusOr<Place*> Find(const ConsumerPartition& partition);
  // `last_epoch` is the leader epoch of the record before `from`, or -1.
  void Begin(const ConsumerPartition& partition, StartAt from, Place* place,
             int32_t last_epoch = -1, bool suspect = false);
  absl::Status Seek(const ConsumerPartition& partition, StartAt to,
                    int32_t last_epoch);
  void End(const ConsumerPartition& partition, Place* place);
  // Distributes events to the partitions. Waits at most `timeout` for the first
  // one.
  bool TakeNews(absl::Duration timeout);
  void TakeEvent(FetchEvent event);
  // Assigns another partition of an assigned topic.
  void Follow(const ConsumerPartition& partition);
  // Sets turn_ as BeginWith demands. Returns false while Poll must wait for
  // that.
  bool TryChooseFirst();
  FirstTurn::Records RecordsOf(const ConsumerPartition& partition) const;
  static bool IsAtEnd(const Place& place);
  void Collect(int64_t records_max, PollOutcome* outcome);
  // Reads the records of a frame of `place`, if there are any. Returns the
  // size of those that were compressed.
  size_t ReadPlace(const ConsumerPartition& partition, int64_t records_max,
                   Place* place, PollOutcome* outcome);
  void FinishFrame(Place* place);
  // Returns the errors for the application, and continues after truncations
  // that it does not want to know.
  std::vector<PartitionTrouble> TakeTroubles();
  void Stall(const ConsumerPartition& partition, const absl::Status& why,
             Place* place);
  static void DropFrames(Place* place);

  const ConsumerOptions options_;
  const std::shared_ptr<env::EventLoop> loop_;
  const env::Clock& clock_;
  FetchInbox inbox_;
  // Used on the loop only. Tasks refer to it weakly, as they may outlive it.
  std::shared_ptr<Fetcher> fetcher_;

  // Accessed by the polling thread only.
  std::map<ConsumerPartition, Place> places_;
  std::vector<PartitionTrouble> troubles_;
  std::map<ConsumerPartition, PartitionDelay> delays_;
  uint64_t last_token_ = 0;
  // The partition with which the next Poll begins.
  ConsumerPartition turn_;
  // Whether it has not had its turn yet.
  bool turn_is_new_ = false;
  FirstTurn first_;
  bool closed_ = false;
};

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_ASSIGNED_CONSUMER_H_
