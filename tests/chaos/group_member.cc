// A member of a consumer group that prints what it does, for group_history.py.
//
//   group_member GROUP TOPIC ENDPOINT...
//
// It commits each batch that it gets, and leaves when standard input ends.
// Before each round of commits it reads the committed offsets, so a loss is
// noticed before the next round hides it. Each line of the output is
//
//   KIND BEGAN_NS ENDED_NS PARTITION OFFSET COUNT
//
// The event took effect between the two times of the machine's monotonic clock.
#include <glog/logging.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <iostream>
#include <limits>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "client/group/group_consumer.h"

namespace barnabas {
namespace {

using client::ConsumerPartition;

int64_t NowNs() {
  return std::chrono::steady_clock::now().time_since_epoch() /
         std::chrono::nanoseconds(1);
}

void Print(const char* kind, int64_t began_ns, int32_t partition,
           int64_t offset = 0, size_t count = 0) {
  std::cout << kind << ' ' << began_ns << ' ' << NowNs() << ' ' << partition
            << ' ' << offset << ' ' << count << std::endl;
}

class Member {
 public:
  explicit Member(const std::vector<std::string>& words) {
    client::GroupConsumerOptions options;
    options.group = words[0];
    options.consumer.client.bootstrap = {words.begin() + 2, words.end()};
    options.session_timeout = absl::Seconds(5);
    options.auto_commit = false;
    options.listener.on_assigned = PrintAs("assigned");
    options.listener.on_revoked = PrintAs("revoked");
    options.listener.on_lost = PrintAs("lost");
    consumer_ = client::GroupConsumer::Create(options).value();
    CHECK_EQ(consumer_->Subscribe({words[1]}), absl::OkStatus());
    Print("started", NowNs(), /*partition=*/-1);
  }

  void Run(const std::atomic<bool>& over) {
    while (!over) {
      // A round takes all that has arrived, so a slow machine keeps up.
      if (!Poll() || handled_.size() >= kRoundBatchesMax) CommitRound();
    }
    CHECK_EQ(consumer_->Close(absl::Seconds(30)), absl::OkStatus());
  }

 private:
  static constexpr size_t kRoundBatchesMax = 100;

  client::GroupListener::Callback PrintAs(const char* kind) {
    return [this, kind](const std::vector<ConsumerPartition>& partitions,
                        const std::string& reason) {
      LOG(INFO) << partitions.size() << " partitions " << kind << ": "
                << reason;
      CommitRound();
      for (const auto& each : partitions)
        Print(kind, poll_began_ns_, each.partition);
    };
  }

  // Returns whether there were records.
  bool Poll() {
    poll_began_ns_ = NowNs();
    const auto polled =
        consumer_->Poll(absl::Milliseconds(handled_.empty() ? 50 : 0)).value();
    CHECK(polled.troubles.empty()) << polled.troubles[0].status;
    for (const auto& batch : polled.batches) {
      const auto records = batch->records();
      Print("records", poll_began_ns_, batch->partition(),
            records.front().offset.value(), records.size());
      handled_.push_back({.partition = {batch->topic(), batch->partition()},
                          .offset = records.back().offset.value() + 1});
    }
    return !polled.batches.empty();
  }

  void ReadCommitted(const ConsumerPartition& partition) {
    const int64_t began_ns = NowNs();
    const auto stored = consumer_->Committed(partition);
    LOG_IF(WARNING, !stored.ok()) << "A read failed: " << stored.status();
    if (!stored.ok()) return;
    Print("read", began_ns, partition.partition,
          stored->has_value() ? (*stored)->offset : -1);
  }

  void CommitRound() {
    const std::vector<client::CommitOffset> round = std::exchange(handled_, {});
    std::set<ConsumerPartition> partitions;
    for (const auto& each : round) partitions.insert(each.partition);
    for (const auto& partition : partitions) ReadCommitted(partition);
    for (const client::CommitOffset& each : round) {
      const auto print = [each,
                          began_ns = NowNs()](const absl::Status& status) {
        Print(status.ok() ? "committed" : "refused", began_ns,
              each.partition.partition, each.offset);
        LOG_IF(WARNING, !status.ok()) << "A commit failed: " << status;
      };
      if (&each == &round.back()) return print(consumer_->Commit({each}));
      const absl::Status sent = consumer_->CommitAsync(
          {each}, [print](const auto& outcome) { print(outcome.status); });
      if (!sent.ok()) print(sent);
    }
  }

  int64_t poll_began_ns_ = 0;
  // The ends of the batches of this round.
  std::vector<client::CommitOffset> handled_;
  std::unique_ptr<client::GroupConsumer> consumer_;
};

}  // namespace
}  // namespace barnabas

int main(int argc, char** argv) {
  if (argc < 4) {
    std::cerr << "group_member GROUP TOPIC ENDPOINT...\n";
    return 2;
  }
  std::atomic<bool> over = false;
  std::cin.tie(nullptr);
  const std::jthread input([&over] {
    std::cin.ignore(std::numeric_limits<std::streamsize>::max());
    over = true;
  });
  barnabas::Member(std::vector<std::string>(argv + 1, argv + argc)).Run(over);
  return 0;
}
