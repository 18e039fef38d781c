// `bench txn`.
#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "client/producer/producer.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "storage/env/histogram.h"
#include "storage/env/random.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/payload.h"
#include "tools/cli/bench/results.h"
#include "tools/cli/bench/rounds.h"
#include "tools/cli/bench/run_threads.h"
#include "tools/cli/bench/topic_flags.h"
#include "tools/cli/bench/watch.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

struct TransactionFlags {
  TopicFlags topic;
  ResultFiles files;
  int64_t transactions = 1000;
  int64_t records = 10;
  int64_t record_bytes = 100;
  int64_t clients = 1;
  int64_t rounds = 1;
};

class TransactionRun {
 public:
  TransactionRun(Session* session, const TransactionFlags* flags,
                 int32_t partitions)
      : session_(*session), flags_(*flags), partitions_(partitions) {}

  absl::Status Connect() {
    client::ProducerOptions options;
    ASSIGN_OR_RETURN(options.client, ClientOptionsFor(session_));
    options.max_request_bytes = kBatchBytesMax;
    // Commit sends the batches, so each partition gets one.
    options.linger = absl::Milliseconds(100);
    options.delivery_timeout = options.client.request_timeout + options.linger;
    for (int64_t i = 0; i < flags_.clients; ++i) {
      // New ids, so that no producer of an application is fenced.
      options.transactional_id =
          absl::StrCat("bench-txn-", absl::Hex(run_ >> 32), "-", i);
      ASSIGN_OR_RETURN(producers_.emplace_back(),
                       client::Producer::Create(options));
    }
    return absl::OkStatus();
  }

  absl::StatusOr<Figures> Measure() {
    Watch watch(&session_, "committing", flags_.transactions);
    const RunControl control = watch.oversight();
    const env::Clock& clock = session_.clock();
    env::Histogram latency_ns;
    const absl::Duration begin = clock.Monotonic();
    RETURN_IF_ERROR(RunThreads(producers_.size(), [&](size_t client) {
      PayloadMaker payloads(run_, flags_.record_bytes);
      for (size_t number = client;
           number < flags_.transactions && !control.Cancelled();
           number += producers_.size()) {
        const absl::Duration began = clock.Monotonic();
        RETURN_IF_ERROR(Commit(*producers_[client], payloads, number));
        latency_ns.Record(absl::ToInt64Nanoseconds(clock.Monotonic() - began));
        ++*control.progress;
      }
      return absl::OkStatus();
    }));
    return Figures{
        .work = "txn",
        .records = *control.progress,
        .bytes = *control.progress * flags_.records * flags_.record_bytes,
        .elapsed = clock.Monotonic() - begin,
        .latency_ns = latency_ns.Snapshot()};
  }

 private:
  absl::Status Commit(client::Producer& producer, PayloadMaker& payloads,
                      size_t number) const {
    for (size_t i = number * flags_.records; i < (number + 1) * flags_.records;
         ++i) {
      RETURN_IF_ERROR(
          producer.Send({.topic = flags_.topic.topic,
                         .value = payloads.Next(i, 0),
                         .partition = static_cast<int32_t>(i % partitions_)}));
    }
    return producer.Commit();
  }

  Session& session_;
  const TransactionFlags& flags_;
  const int32_t partitions_;
  const uint64_t run_ = env::RandomSeed();
  std::vector<std::unique_ptr<client::Producer>> producers_;
};

absl::Status RunTransactions(Session& session, const TransactionFlags& flags) {
  RETURN_IF_ERROR(CheckFiles(flags.files));
  ASSIGN_OR_RETURN(const int32_t partitions,
                   PrepareTopic(session, flags.topic));
  TransactionRun run(&session, &flags, partitions);
  RETURN_IF_ERROR(run.Connect());
  std::vector<Round> rounds;
  do {
    ASSIGN_OR_RETURN(rounds.emplace_back().run, run.Measure());
  } while (rounds.size() < flags.rounds && !session.interrupt().Raised());
  return ShowResult(session, MiddleOf(std::move(rounds)), flags.files);
}

}  // namespace

Command BenchTransactions() {
  auto flags = std::make_shared<TransactionFlags>();
  Command command{.name = "txn", .summary = "Measure transactions"};
  command.writes = Writes{};
  command.details =
      "Each client commits one transaction after the other. The records go to "
      "the\n"
      "partitions in turn. In tables and JSON, the records that are counted "
      "are\n"
      "transactions.\n"
      "Example: barnabas bench txn payments --create --partitions 3 --clients "
      "8";
  command.flags = {
      {.names = "--transactions",
       .value = "N",
       .help = "Number of transactions of all clients; default 1000.",
       .set = SetInteger(&flags->transactions, 1, INT32_MAX)},
      {.names = "--records",
       .value = "N",
       .help = "Records in each transaction; default 10.",
       .set = SetInteger(&flags->records, 1, 1'000'000)},
      {.names = "--size",
       .value = "SIZE",
       .help = "Size of a value; default 100.",
       .set = SetSize(&flags->record_bytes, 1, kBatchBytesMax / 2)},
      {.names = "--clients",
       .value = "N",
       .help = "Number of producers; default 1.",
       .set = SetInteger(&flags->clients, 1, 256)},
      RoundsFlag(&flags->rounds)};
  AddTopicFlags(&flags->topic, &command);
  AddResultFlags(&flags->files, &command.flags);
  command.run = [flags](Session& session) {
    return RunTransactions(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
