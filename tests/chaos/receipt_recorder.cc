// Sends records and prints what the brokers acknowledge.
//
//   receipt_recorder TOPIC PARTITIONS RATE ENDPOINT...
//
// One producer sends with acks=all and one with acks=leader, RATE records per
// second each, until standard input ends. For each acknowledged record, it
// prints a line:
//
//   PARTITION OFFSET DURABILITY REPLICAS VALUE
//
// DURABILITY is a number of v1.Durability. Records without an answer are not
// waited for.
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/producer/producer.h"

namespace barnabas {
namespace {

constexpr absl::Duration kTick = absl::Milliseconds(10);

struct Load {
  std::string topic;
  int32_t partitions = 1;
  int64_t records_per_tick = 1;
};

// Prints receipts. Callbacks of several producers use it.
class Printer {
 public:
  void Print(const client::Delivery& at, const std::string& value) {
    // A duplicate that was stored long ago has no offset.
    if (at.offset < 0) return;
    const std::string line =
        absl::StrCat(at.partition, " ", at.offset, " ", at.durability, " ",
                     at.replicas, " ", value, "\n");
    absl::MutexLock lock(&mutex_);
    std::cout << line;
  }

  // Keeps the lock, so that no receipt is printed afterwards.
  void Finish() ABSL_NO_THREAD_SAFETY_ANALYSIS {
    mutex_.Lock();
    std::cout.flush();
  }

 private:
  absl::Mutex mutex_;
};

// Sends until `over` is notified.
void Send(client::Producer* producer, const std::string& name, const Load& load,
          absl::Notification* over, Printer* printer) {
  int64_t number = 0;
  while (!over->WaitForNotificationWithTimeout(kTick)) {
    for (int64_t i = 0; i < load.records_per_tick; ++i) {
      const std::string value = absl::StrCat(name, "-", ++number);
      client::ProducerRecord record;
      record.topic = load.topic;
      record.value = value;
      record.partition = static_cast<int32_t>(number % load.partitions);
      const absl::Status sent = producer->Send(
          record, [printer, value](const absl::StatusOr<client::Delivery>& at) {
            if (at.ok()) printer->Print(*at, value);
          });
      if (!sent.ok()) std::cerr << sent << "\n";
    }
  }
}

int Run(const std::vector<std::string>& words) {
  const Load load{
      .topic = words[0],
      .partitions = static_cast<int32_t>(std::stoi(words[1])),
      .records_per_tick = std::stoll(words[2]) / (absl::Seconds(1) / kTick)};
  Printer printer;
  absl::Notification over;
  std::vector<std::unique_ptr<client::Producer>> producers;
  std::vector<std::thread> threads;
  for (const client::Acks acks : {client::Acks::kAll, client::Acks::kLeader}) {
    client::ProducerOptions options;
    options.client.bootstrap = {words.begin() + 3, words.end()};
    options.acks = acks;
    options.idempotence = acks == client::Acks::kAll;
    auto producer = client::Producer::Create(options);
    if (!producer.ok()) {
      std::cerr << producer.status() << "\n";
      return EXIT_FAILURE;
    }
    producers.push_back(*std::move(producer));
    threads.emplace_back(Send, producers.back().get(),
                         acks == client::Acks::kAll ? "all" : "leader", load,
                         &over, &printer);
  }
  std::string line;
  while (std::getline(std::cin, line)) {
  }
  printer.Finish();
  // The brokers may be gone, and the producers would wait for them.
  _exit(EXIT_SUCCESS);
}

}  // namespace
}  // namespace barnabas

int main(int argc, char** argv) {
  if (argc < 5) {
    std::cerr << "receipt_recorder TOPIC PARTITIONS RATE ENDPOINT...\n";
    return 2;
  }
  return barnabas::Run(std::vector<std::string>(argv + 1, argv + argc));
}
