// `bench queue`.
#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/admin/queue_admin.h"
#include "client/producer/producer.h"
#include "client/queue/queue_worker.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/payload.h"
#include "tools/cli/bench/results.h"
#include "tools/cli/bench/rounds.h"
#include "tools/cli/bench/topic_flags.h"
#include "tools/cli/bench/watch.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

// The resolution of the measured time.
constexpr absl::Duration kAcceptedCheckInterval = absl::Milliseconds(2);

struct QueueBenchFlags {
  TopicFlags topic;
  ResultFiles files;
  int64_t records = 100'000;
  int64_t record_bytes = 100;
  int64_t workers = 8;
  int64_t records_per_call = 500;
  int64_t keys = 0;
  std::string order = "none";
  int64_t rounds = 1;
};

// One round, with a queue of its own.
class QueueRun {
 public:
  QueueRun(Session* session, const QueueBenchFlags* flags,
           const client::ClientOptions& client, int32_t partitions)
      : session_(*session),
        flags_(*flags),
        client_(client),
        partitions_(partitions),
        queues_(client) {}

  absl::StatusOr<Figures> Run() {
    // From here on, a signal must not leave the queue behind.
    session_.interrupt().Arm();
    RETURN_IF_ERROR(CreateQueue());
    const absl::Status filled = Fill();
    absl::StatusOr<Figures> figures =
        filled.ok() ? Measure() : absl::StatusOr<Figures>(filled);
    v1::DeleteQueueRequest request;
    request.set_queue(queue_);
    const absl::Status deleted = queues_.DeleteQueue(request).status();
    if (!deleted.ok()) {
      session_.WarnOnce(absl::StrCat("queue ", queue_,
                                     " was not deleted: ", deleted.message()));
    }
    return figures;
  }

 private:
  absl::Status CreateQueue() {
    v1::CreateQueueRequest request;
    request.set_queue(queue_);
    request.add_topics(flags_.topic.topic);
    auto& settings = *request.mutable_settings();
    settings["errors.deadletterqueue.topic.name"] = "";
    settings["queue.order"] = flags_.order;
    return queues_.CreateQueue(request).status();
  }

  // Passes the earlier records of the topic, and appends those of this round.
  absl::Status Fill() {
    v1::ResetQueueRequest reset;
    reset.set_queue(queue_);
    reset.mutable_position()->set_end(true);
    ASSIGN_OR_RETURN(const auto reply, queues_.ResetQueue(reset));
    for (const v1::QueueReset& one : reply.partitions())
      RETURN_IF_ERROR(FromProto(one.error()));
    client::ProducerOptions options;
    options.client = client_;
    options.max_request_bytes = kBatchBytesMax;
    options.delivery_timeout = client_.request_timeout;
    ASSIGN_OR_RETURN(const auto producer, client::Producer::Create(options));
    Watch watch(&session_, "filling", flags_.records);
    const RunControl control = watch.oversight();
    PayloadMaker payloads(run_, flags_.record_bytes);
    for (int64_t i = 0; i < flags_.records && !control.Cancelled(); ++i) {
      const int64_t number = flags_.keys > 0 ? i % flags_.keys : i;
      const std::string key = absl::StrCat(number);
      client::ProducerRecord record;
      record.topic = flags_.topic.topic;
      if (flags_.keys > 0) record.key = key;
      record.value = payloads.Next(i, 0);
      record.partition = static_cast<int32_t>(number % partitions_);
      RETURN_IF_ERROR(producer->Send(record));
      ++*control.progress;
    }
    return producer->Close(absl::InfiniteDuration());
  }

  absl::StatusOr<Figures> Measure() {
    client::QueueWorkerOptions options;
    options.client = client_;
    options.queue = queue_;
    options.prefetch = static_cast<int32_t>(flags_.records_per_call - 1);
    // No record is accepted before all workers have connected.
    absl::Notification started;
    absl::Status status;
    std::vector<std::unique_ptr<client::QueueWorker>> workers;
    while (std::ssize(workers) < flags_.workers && status.ok()) {
      auto worker = client::QueueWorker::Create(
          options, [&started](const client::QueueJob&) {
            started.WaitForNotification();
            return client::Settlement::Accept();
          });
      status = worker.status();
      if (worker.ok()) workers.push_back(*std::move(worker));
    }
    const absl::Duration begin = session_.clock().Monotonic();
    started.Notify();
    RETURN_IF_ERROR(status);
    const absl::StatusOr<int64_t> accepted = AwaitAccepted(workers);
    const absl::Duration elapsed = session_.clock().Monotonic() - begin;
    for (const auto& worker : workers) worker->RequestStop();
    int64_t received = 0;
    int64_t receives = 0;
    int64_t lost = 0;
    for (const auto& worker : workers) {
      RETURN_IF_ERROR(worker->Stop());
      const client::QueueWorker::Facts facts = worker->facts();
      received += facts.records.received;
      receives += facts.receives;
      lost += facts.records.lost;
    }
    RETURN_IF_ERROR(accepted.status());
    session_.PrintVerbose(
        1, absl::StrCat(received, " deliveries in ", receives, " calls"));
    return Figures{.work = "queue",
                   .records = *accepted,
                   .failed = lost,
                   .bytes = *accepted * flags_.record_bytes,
                   .elapsed = elapsed};
  }

  // Returns the number of records whose settlement the broker has confirmed.
  absl::StatusOr<int64_t> AwaitAccepted(
      const std::vector<std::unique_ptr<client::QueueWorker>>& workers) {
    Watch watch(&session_, "working", flags_.records);
    std::atomic<int64_t>& accepted = *watch.oversight().progress;
    absl::Duration progressed = session_.clock().Monotonic();
    while (accepted < flags_.records &&
           !session_.interrupt().WaitFor(kAcceptedCheckInterval)) {
      int64_t sum = 0;
      for (const auto& worker : workers) {
        if (worker->WaitFor(absl::ZeroDuration()))
          RETURN_IF_ERROR(worker->Stop());
        sum += worker->facts().records.accepted;
      }
      const absl::Duration now = session_.clock().Monotonic();
      if (accepted.exchange(sum) != sum) progressed = now;
      // A lost answer holds its records for one lease of 30 s.
      if (now - progressed > client_.request_timeout + absl::Seconds(30)) {
        return MakeError(ErrorCode::kBrokerNotAvailable,
                         absl::StrCat("the queue has stalled after ", sum,
                                      " of ", flags_.records, " records"),
                         "barnabas cluster health");
      }
    }
    return accepted.load();
  }

  Session& session_;
  const QueueBenchFlags& flags_;
  const client::ClientOptions client_;
  const int32_t partitions_;
  const uint64_t run_ = env::RandomSeed();
  // A new name, so that no queue of an application is changed.
  const std::string queue_ = absl::StrCat("bench-queue-", absl::Hex(run_));

  client::QueueAdmin queues_;
};

absl::Status RunQueueBench(Session& session, const QueueBenchFlags& flags) {
  if (flags.order == "key" && flags.keys == 0)
    return UsageError("--order key needs --keys", "add --keys 10000");
  RETURN_IF_ERROR(CheckFiles(flags.files));
  ASSIGN_OR_RETURN(const int32_t partitions,
                   PrepareTopic(session, flags.topic));
  ASSIGN_OR_RETURN(const auto client, ClientOptionsFor(session));
  std::vector<Round> rounds;
  do {
    ASSIGN_OR_RETURN(rounds.emplace_back().run,
                     QueueRun(&session, &flags, client, partitions).Run());
  } while (std::ssize(rounds) < flags.rounds && !session.interrupt().Raised());
  return ShowResult(session, MiddleOf(std::move(rounds)), flags.files);
}

}  // namespace

Command BenchQueue() {
  auto flags = std::make_shared<QueueBenchFlags>();
  Command command{.name = "queue", .summary = "Measure the workers of a queue"};
  command.writes = Writes{};
  command.details =
      "Appends records to the topic, and then measures how fast workers "
      "accept\n"
      "them. A record counts when the broker has stored its settlement. Each\n"
      "round creates a queue bench-queue-ID and deletes it again.\n"
      "Example: barnabas bench queue jobs --create --partitions 6 --workers 8";
  command.flags = {
      {.names = "--records",
       .value = "N",
       .help = "Number of records; default 100000.",
       .set = SetInteger(&flags->records, 1, INT32_MAX)},
      {.names = "--size",
       .value = "SIZE",
       .help = "Size of a value; default 100.",
       .set = SetSize(&flags->record_bytes, 1, kBatchBytesMax / 2)},
      {.names = "--workers",
       .value = "N",
       .help = "Number of workers, each with its own connection; default 8.",
       .set = SetInteger(&flags->workers, 1, 256)},
      {.names = "--per-call",
       .value = "N",
       .help = "Most records that a worker receives at once; default 500.",
       .set = SetInteger(&flags->records_per_call, 1,
                         client::kQueueRecordsPerCallMax)},
      {.names = "--keys",
       .value = "N",
       .help = "The records have N keys in turn; default: no keys.",
       .set = SetInteger(&flags->keys, 1, INT32_MAX)},
      {.names = "--order",
       .value = "none|key",
       .help = "The setting queue.order; default none.",
       .set = SetChoice(&flags->order, {"none", "key"})},
      RoundsFlag(&flags->rounds)};
  AddTopicFlags(&flags->topic, &command);
  AddResultFlags(&flags->files, &command.flags);
  // The run measures no latencies.
  std::erase_if(command.flags,
                [](const Flag& flag) { return flag.names == "--histogram"; });
  command.run = [flags](Session& session) {
    return RunQueueBench(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
