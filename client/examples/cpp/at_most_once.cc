// Prints COUNT records of a topic, each at most once: a record is committed
// before it is handled. After a failure, the group skips the last records.
//
//   at_most_once BROKER TOPIC GROUP COUNT
#include <cstdint>
#include <iostream>

#include "absl/strings/numbers.h"
#include "client/group/group_consumer.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace {

namespace client = barnabas::client;

absl::Status Handle(const client::ConsumedRecords& batch) {
  for (const auto& record : batch.records()) {
    std::cout << record.value.value_or("") << '\n';
  }
  if (std::cout.flush()) return absl::OkStatus();
  return barnabas::MakeError(barnabas::ErrorCode::kStorageError,
                             "cannot write to standard output");
}

absl::Status Run(const char* broker, const char* topic, const char* group,
                 int64_t count) {
  client::GroupConsumerOptions options;
  options.consumer.client.bootstrap = {broker};
  options.group = group;
  options.auto_commit = false;
  ASSIGN_OR_RETURN(const auto consumer, client::GroupConsumer::Create(options));
  RETURN_IF_ERROR(consumer->Subscribe({topic}));
  while (count > 0) {
    ASSIGN_OR_RETURN(const client::PollOutcome polled,
                     consumer->Poll(absl::Seconds(1), count));
    if (!polled.troubles.empty()) return polled.troubles.front().status;
    // Without an acknowledgement, another member may get the same records.
    if (const absl::Status committed = consumer->Commit(); !committed.ok()) {
      std::cerr << "skipping records: " << committed.message() << '\n';
      continue;
    }
    for (const auto& batch : polled.batches) {
      RETURN_IF_ERROR(Handle(*batch));
      count -= std::ssize(batch->records());
    }
  }
  return consumer->Close();
}

}  // namespace

int main(int argc, char** argv) {
  int64_t count = 0;
  if (argc != 5 || !absl::SimpleAtoi(argv[4], &count)) {
    std::cerr << "usage: at_most_once BROKER TOPIC GROUP COUNT\n";
    return 2;
  }
  const absl::Status status = Run(argv[1], argv[2], argv[3], count);
  if (!status.ok()) std::cerr << status.message() << '\n';
  return status.ok() ? 0 : 1;
}
