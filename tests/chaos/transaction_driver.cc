// Runs transactions with the C++ client, as the drivers of Kafka's clients do.
//
//   transaction_driver ENDPOINT,... TRANSACTIONAL-ID TIMEOUT-MS INPUT-TOPIC
//
// tests/kafka/drivers/README.md describes its input and output. It uses TLS if
// BARNABAS_CACERT, BARNABAS_CERT and BARNABAS_KEY name files.
#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <iostream>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "barnabas/v1/transactions.pb.h"
#include "client/admin/group_admin.h"
#include "client/producer/producer.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas {
namespace {

constexpr absl::Duration kStepTimeout = absl::Seconds(15);
constexpr int kAttemptsMax = 4;
constexpr int kFetchesMax = 600;

std::string Variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

class TransactionDriver {
 public:
  TransactionDriver(client::ProducerOptions options, std::string input_topic)
      : options_(std::move(options)), input_topic_(std::move(input_topic)) {}

  absl::Status Run() {
    ASSIGN_OR_RETURN(groups_, client::GroupAdmin::Create(options_.client));
    ASSIGN_OR_RETURN(producer_, client::Producer::Create(options_));
    Done("true");
    for (std::string line; std::getline(std::cin, line);) {
      const std::vector<std::string> words = absl::StrSplit(line, ' ');
      if (words[0] == "begin") {
        failed_ = false;
      } else if (words[0] == "send") {
        Send(words);
      } else if (words[0] == "flush") {
        Flush(words);
      } else if (words[0] == "fetch") {
        RETURN_IF_ERROR(Fetch(std::stoi(words[1])));
      } else {
        RETURN_IF_ERROR(End(words[0] == "commit"));
      }
    }
    return absl::OkStatus();
  }

  void Print(const std::string& event, const std::string& fields) {
    absl::MutexLock lock(&mutex_);
    std::cout << R"({"event": ")" << event << "\", " << fields << "}"
              << std::endl;
  }

 private:
  void Done(const std::string& result) {
    Print("done", "\"result\": " + result);
  }

  void Note(const absl::Status& status) {
    if (status.ok()) return;
    std::cerr << status << "\n";
    failed_ = true;
  }

  void Send(const std::vector<std::string>& words) {
    Note(producer_->Send(
        {.topic = words[1],
         .key = words[3],
         .value = words[4],
         .partition = std::stoi(words[2])},
        [this,
         value = words[4]](const absl::StatusOr<client::Delivery>& stored) {
          Note(stored.status());
          if (stored.ok() && stored->offset >= 0)
            Print("stored", absl::StrCat(R"("value": ")", value,
                                         R"(", "offset": )", stored->offset));
        }));
  }

  void Flush(const std::vector<std::string>& words) {
    v1::AddOffsetsRequest request;
    request.set_group(options_.transactional_id);
    for (size_t i = 1; i < words.size(); ++i) {
      v1::GroupOffset* const offset = request.add_offsets();
      offset->set_topic(input_topic_);
      offset->set_partition(static_cast<int32_t>(i) - 1);
      offset->set_offset(std::stoll(words[i]));
    }
    Note(producer_->AddOffsets(request));
    Note(producer_->Flush(absl::InfiniteDuration()));
    Done(failed_ ? "false" : "true");
  }

  absl::Status End(bool commit) {
    absl::Status status;
    for (int attempt = 0; attempt < kAttemptsMax; ++attempt) {
      status = commit ? producer_->Commit() : producer_->Abort();
      if (CodeOf(status) != ErrorCode::kRequestTimedOut) break;
    }
    if (CodeOf(status) != ErrorCode::kTransactionAborted)
      RETURN_IF_ERROR(status);
    Done(commit && status.ok() ? "true" : "false");
    return absl::OkStatus();
  }

  absl::Status Fetch(int32_t partitions) {
    v1::GetOffsetsRequest request;
    request.set_group(options_.transactional_id);
    request.set_require_stable(true);
    auto response = groups_->GetOffsets(request);
    for (int left = kFetchesMax;
         left > 0 && CodeOf(response.status()) == ErrorCode::kUnstableOffset;
         --left) {
      absl::Notification().WaitForNotificationWithTimeout(
          absl::Milliseconds(50));
      response = groups_->GetOffsets(request);
    }
    RETURN_IF_ERROR(response.status());
    std::vector<int64_t> offsets(partitions);
    for (const v1::GroupOffset& offset : response->offsets())
      offsets.at(offset.partition()) = offset.offset();
    Done(absl::StrCat("[", absl::StrJoin(offsets, ", "), "]"));
    return absl::OkStatus();
  }

  const client::ProducerOptions options_;
  const std::string input_topic_;

  // Callbacks of the producer print too.
  absl::Mutex mutex_;
  std::atomic<bool> failed_ = false;
  std::unique_ptr<client::GroupAdmin> groups_;
  std::unique_ptr<client::Producer> producer_;
};

}  // namespace

}  // namespace barnabas

int main(int argc, char** argv) {
  if (argc != 5) {
    std::cerr << "transaction_driver ENDPOINT,... ID TIMEOUT-MS INPUT-TOPIC\n";
    return 2;
  }
  barnabas::client::ProducerOptions options;
  options.client.bootstrap = absl::StrSplit(argv[1], ',');
  options.client.tls.ca_file = barnabas::Variable("BARNABAS_CACERT");
  options.client.tls.certificate_file = barnabas::Variable("BARNABAS_CERT");
  options.client.tls.key_file = barnabas::Variable("BARNABAS_KEY");
  options.transactional_id = argv[2];
  options.transaction_timeout = absl::Milliseconds(std::stoi(argv[3]));
  options.delivery_timeout = barnabas::kStepTimeout;
  barnabas::TransactionDriver driver(options, argv[4]);
  const absl::Status status = driver.Run();
  if (!status.ok())
    driver.Print("error",
                 absl::StrCat(R"("message": ")",
                              absl::StrReplaceAll(status.ToString(),
                                                  {{"\\", "/"}, {"\"", "'"}}),
                              "\""));
  // The producer would abort its transaction, which its successor must do.
  std::_Exit(status.ok() ? 0 : 1);
}
