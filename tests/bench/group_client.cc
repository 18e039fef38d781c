// The clients of tests/bench/groups. Each prints lines of JSON.
//
//   group_client MODE ENDPOINT,... TOPIC NUMBER...
//
//   tail RECORDS     reads structured records with Consumer.Tail
//   consume RECORDS  the same with Consumer.Consume, in a new group
//   commit SECONDS   commits in a loop as a member, and prints the time of the
//                    first answer of each coordinator
//   members PARTITIONS MEMBERS ROUNDS
//                    in each round, nothing happens, a member joins, and the
//                    oldest member leaves
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <list>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "barnabas/v1/consumer.grpc.pb.h"
#include "client/group/group_consumer.h"
#include "client/producer/producer.h"
#include "client/rpc/channel_pool.h"
#include "client/rpc/unary_call.h"
#include "storage/env/allocator.h"
#include "storage/env/lock_checks.h"
#include "storage/env/system_clock.h"

namespace barnabas {
namespace {

constexpr absl::Duration kPatience = absl::Minutes(2);
// Each member gets a record at this interval, which is the smallest gap.
constexpr absl::Duration kRecordInterval = absl::Milliseconds(40);
// Gaps count until this time after the group is stable.
constexpr absl::Duration kAftermath = absl::Seconds(1);

struct Target {
  std::vector<std::string> endpoints;
  std::string topic;
  std::string group = absl::StrCat("bench-", getpid());
};

absl::Duration Now() {
  static const env::SystemClock kClock;
  return kClock.Monotonic();
}

void Pause(absl::Duration time) {
  absl::Notification().WaitForNotificationWithTimeout(time);
}

void Require(const absl::Status& status) {
  if (status.ok()) return;
  std::cerr << status.message() << "\n";
  _exit(EXIT_FAILURE);
}

void ReadStream(const Target& target, bool in_group, int64_t wanted) {
  rpc::ChannelPool channels("group_client");
  v1::Consumer::Stub stub(channels.Get(target.endpoints.front()));
  grpc::ClientContext context;
  rpc::SetUp({.timeout = kPatience}, &context);
  const absl::Duration begin = Now();
  int64_t records = 0;
  const auto finish = [&](auto& stream) {
    const double seconds = absl::ToDoubleSeconds(Now() - begin);
    if (records < wanted) {
      Require(absl::UnknownError("the stream ended early: " +
                                 stream.Finish().error_message()));
    }
    absl::PrintF("{\"recordsPerSecond\": %f}\n",
                 static_cast<double>(records) / seconds);
    context.TryCancel();
  };
  if (!in_group) {
    v1::TailRequest request;
    request.mutable_topic()->set_name(target.topic);
    request.mutable_begin()->set_start(true);
    request.set_lane(v1::LANE_STRUCTURED);
    const auto stream = stub.Tail(&context, request);
    for (v1::TailResponse frame; records < wanted && stream->Read(&frame);) {
      records += frame.records().structured().records_size();
    }
    return finish(*stream);
  }
  v1::ConsumeRequest request;
  request.mutable_open()->set_group(target.group);
  request.mutable_open()->add_topics(target.topic);
  const auto stream = stub.Consume(&context);
  // After a failed write, the next read fails too.
  stream->Write(request);
  for (v1::ConsumeResponse frame; records < wanted && stream->Read(&frame);) {
    records += frame.records().structured().records_size();
    request.mutable_done()->set_sequence(frame.sequence());
    if (frame.sequence() > 0) stream->Write(request);
  }
  finish(*stream);
}

std::unique_ptr<client::GroupConsumer> Join(
    const Target& target, client::GroupConsumerOptions options) {
  options.consumer.client.bootstrap = target.endpoints;
  options.group = target.group;
  auto consumer = client::GroupConsumer::Create(options);
  Require(consumer.status());
  Require((*consumer)->Subscribe({target.topic}));
  return *std::move(consumer);
}

void CommitInLoop(const Target& target, int64_t seconds) {
  client::GroupConsumerOptions options;
  options.auto_commit = false;
  const auto consumer = Join(target, options);
  int32_t coordinator = -1;
  const absl::Duration deadline = Now() + absl::Seconds(seconds);
  for (int64_t number = 0; Now() < deadline; ++number) {
    Require(consumer->Poll(absl::Milliseconds(5)).status());
    if (consumer->Assignment().empty()) continue;
    Require(
        consumer->Commit({{{target.topic, 0}, 0, -1, absl::StrCat(number)}}));
    if (consumer->facts().coordinator_id == coordinator) continue;
    coordinator = consumer->facts().coordinator_id;
    std::cout << absl::StrFormat(R"({"coordinator": %d, "unixMicros": %d})",
                                 coordinator,
                                 absl::ToUnixMicros(env::SystemClock().Wall()))
              << std::endl;
  }
}

// A group whose members are threads, and a producer that sends to all of them.
class LargeGroup {
 public:
  LargeGroup(const Target* target, size_t partitions)
      : target_(*target), partitions_(partitions) {}

  void Run(int64_t members, int64_t rounds) {
    for (int64_t i = 0; i < members; ++i) AddMember();
    AwaitStable();
    std::thread sender([this] { Send(); });
    Measure("warm-up", [] { Pause(3 * kAftermath); });
    for (int64_t round = 0; round < rounds; ++round) {
      Measure("idle", [] {});
      Measure("join", [this] { AddMember(); });
      Measure("leave", [this] { RemoveOldest(); });
    }
    // Leaving one by one would take as many rebalances as there are members.
    _exit(EXIT_SUCCESS);
  }

 private:
  struct Member {
    std::thread thread;
    std::unique_ptr<client::GroupConsumer> consumer;
    absl::Notification stop;
    // These are guarded by `mutex_`.
    std::set<int32_t> partitions;
    bool changed = true;
    absl::Duration record_at = Now();
    absl::Duration gap_max;
  };

  void AddMember() {
    std::list<Member> added(1);
    Member* const member = &added.front();
    const auto on_change = [this, member](bool assigned) {
      return
          [this, member, assigned](const auto& partitions, const std::string&) {
            absl::MutexLock lock(&mutex_);
            for (const client::ConsumerPartition& one : partitions) {
              member->changed = true;
              changed_at_ = Now();
              if (assigned) {
                member->partitions.insert(one.partition);
                ++moved_;
              } else {
                member->partitions.erase(one.partition);
              }
            }
          };
    };
    client::GroupConsumerOptions options;
    options.listener.on_assigned = on_change(true);
    options.listener.on_revoked = options.listener.on_lost = on_change(false);
    member->consumer = Join(target_, options);
    member->thread = std::thread([this, member] { Read(member); });
    absl::MutexLock lock(&mutex_);
    members_.splice(members_.end(), added);
  }

  void Read(Member* member) {
    while (!member->stop.HasBeenNotified()) {
      const auto polled = member->consumer->Poll(absl::Seconds(1));
      Require(polled.status());
      for (const auto& trouble : polled->troubles) Require(trouble.status);
      if (polled->batches.empty()) continue;
      absl::MutexLock lock(&mutex_);
      member->gap_max = std::max(member->gap_max, Now() - member->record_at);
      member->record_at = Now();
    }
    Require(member->consumer->Close());
  }

  void RemoveOldest() {
    std::list<Member> removed;
    {
      absl::MutexLock lock(&mutex_);
      removed.splice(removed.end(), members_, members_.begin());
    }
    removed.front().stop.Notify();
    removed.front().consumer->Wakeup();
    removed.front().thread.join();
  }

  void Send() {
    client::ProducerOptions options;
    options.client.bootstrap = target_.endpoints;
    const auto producer = client::Producer::Create(options);
    Require(producer.status());
    client::ProducerRecord record;
    record.topic = target_.topic;
    record.value = "x";
    for (absl::Duration due = Now();; Pause((due += kRecordInterval) - Now())) {
      absl::MutexLock lock(&mutex_);
      for (const Member& member : members_) {
        if (member.partitions.empty()) continue;
        record.partition = *member.partitions.begin();
        Require((*producer)->Send(record));
      }
    }
  }

  // Whether every partition has an owner, and all have an even share.
  bool IsStable() {
    absl::MutexLock lock(&mutex_);
    const size_t share = partitions_ / members_.size();
    size_t owned = 0;
    for (const Member& member : members_) {
      const size_t count = member.partitions.size();
      if (count < share || count > share + 1) return false;
      owned += count;
    }
    return owned == partitions_;
  }

  void AwaitStable() {
    const absl::Duration deadline = Now() + kPatience;
    while (!IsStable()) {
      if (Now() > deadline) {
        Require(absl::DeadlineExceededError("the group is not stable"));
      }
      Pause(absl::Milliseconds(20));
    }
  }

  template <typename Change>
  void Measure(const char* event, Change change) {
    const absl::Duration begin = Now();
    {
      absl::MutexLock lock(&mutex_);
      moved_ = 0;
      changed_at_ = begin;
      for (Member& member : members_) {
        member.changed = false;
        member.gap_max = absl::ZeroDuration();
      }
    }
    change();
    AwaitStable();
    Pause(kAftermath);
    absl::MutexLock lock(&mutex_);
    absl::Duration gap;
    for (const Member& member : members_) {
      if (member.changed) continue;
      gap = std::max({gap, member.gap_max, Now() - member.record_at});
    }
    std::cout << absl::StrFormat(
                     R"({"event": "%s", "stable": %f, "gap": %f, )"
                     R"("moved": %d})",
                     event, absl::ToDoubleMilliseconds(changed_at_ - begin),
                     absl::ToDoubleMilliseconds(gap), moved_)
              << std::endl;
  }

  const Target& target_;
  const size_t partitions_;

  absl::Mutex mutex_;
  std::list<Member> members_ ABSL_GUARDED_BY(mutex_);
  int64_t moved_ ABSL_GUARDED_BY(mutex_) = 0;
  absl::Duration changed_at_ ABSL_GUARDED_BY(mutex_);
};

int Run(const std::vector<std::string>& words) {
  std::vector<int64_t> numbers;
  for (size_t i = 3; i < words.size(); ++i) {
    numbers.push_back(std::max<int64_t>(1, std::atoll(words[i].c_str())));
  }
  if (numbers.empty()) return 2;
  const std::string& mode = words[0];
  const Target target{absl::StrSplit(words[1], ','), words[2]};
  if (mode == "tail" || mode == "consume") {
    ReadStream(target, mode == "consume", numbers[0]);
  } else if (mode == "commit") {
    CommitInLoop(target, numbers[0]);
  } else if (mode == "members" && numbers.size() == 3) {
    LargeGroup(&target, numbers[0]).Run(numbers[1], numbers[2]);
  } else {
    return 2;
  }
  return EXIT_SUCCESS;
}

}  // namespace
}  // namespace barnabas

int main(int argc, char** argv) {
  barnabas::env::TuneAllocator();
  barnabas::env::StopLockChecks();
  const int code = barnabas::Run({argv + 1, argv + argc});
  if (code != 0)
    std::cerr << "group_client MODE ENDPOINT,... TOPIC NUMBER...\n";
  return code;
}
