// CutCollector: collects a consistent cut through all partitions for the
// keeper.
//
//   1. It collects the ends of __transaction_state, whose coordinators pause.
//   2. It collects the ends of __consumer_offsets, and then all others.
//   3. It repeats step 1. Different ends show that the pause had expired.
//
// The limit of the pause doubles after it has expired, and halves after a fast
// cut. The partitions of a broker that does not answer are missing from the
// result. One cut is collected at a time, on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_CUT_COLLECTOR_H_
#define BARNABAS_BROKER_REMOTE_CUT_COLLECTOR_H_

#include <map>
#include <optional>
#include <vector>

#include "broker/remote/cut_server.h"
#include "broker/remote/remote_context.h"

namespace barnabas::broker {

class CutCollector {
 public:
  using Cuts = std::map<TopicPartition, archive::Cut>;
  struct Collected {
    Cuts cuts;
    // It is an error if even the longest pause has expired. The partitions that
    // have changed meanwhile are then missing.
    absl::Status lack;
  };

  explicit CutCollector(RemoteContext* context) : context_(context) {}

  // Returns true if the next cut may begin. Transactions then spend at most a
  // fifth of the time in pauses.
  bool IsReady() const { return context_->Now() >= ready_at_; }
  // Asks `brokers` for the partitions that they lead in `image`. It fails if
  // the caller should try again with the longer pause.
  void Collect(uint64_t attempt, const image::ClusterImage& image,
               std::vector<BrokerId> brokers, archive::Result<Collected> done);

 private:
  using Step = internal::v1::CutCall::Step;
  struct Run {
    uint64_t attempt;
    image::ClusterImage image;
    std::vector<BrokerId> brokers;
    archive::Result<Collected> done;
    absl::Duration began;
    // The answers to the last step are in `resumed`, and all others in `cuts`.
    Cuts cuts = {};
    Cuts resumed = {};
  };

  void Ask(Step step);
  void OnAnswer(Step step, const RemoteAnswer& answer);
  void End();

  RemoteContext* const context_;

  absl::Duration pause_ = CutServer::kPauseMin;
  absl::Duration ready_at_;
  std::optional<Run> run_;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_CUT_COLLECTOR_H_
