#include "client/serving/request_budget.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::rpc {

class RequestBudget::Entry : public ReservedMemory {
 public:
  Entry(std::shared_ptr<RequestBudget> budget, std::string client,
        int64_t bytes)
      : budget_(std::move(budget)), client_(std::move(client)), bytes_(bytes) {}
  Entry(const Entry&) = delete;
  Entry& operator=(const Entry&) = delete;

  ~Entry() {
    absl::MutexLock lock(&budget_->mutex_);
    budget_->total_bytes_ -= bytes_;
    const auto used = budget_->clients_.try_emplace(client_).first;
    used->second -= bytes_;
    if (used->second == 0) budget_->clients_.erase(used);
  }

 private:
  const std::shared_ptr<RequestBudget> budget_;
  const std::string client_;
  const int64_t bytes_;
};

RequestBudget::RequestBudget(int64_t memory_limit_bytes)
    : client_bytes_max_(std::max(memory_limit_bytes, kMemoryBytesMin) / 4),
      total_bytes_max_(std::max(memory_limit_bytes, kMemoryBytesMin) / 3) {}

absl::StatusOr<Reservation> RequestBudget::Reserve(const std::string& client,
                                                   int64_t bytes,
                                                   bool relayed) {
  if (bytes > client_bytes_max_) {
    return MakeError(
        ErrorCode::kMessageTooLarge,
        absl::StrCat("the request needs ", bytes / kMiB + 1,
                     " MiB of memory, and this node permits ",
                     client_bytes_max_ / kMiB, " MiB for one client"),
        "send fewer records or items at once, or give the node more memory");
  }
  absl::MutexLock lock(&mutex_);
  const auto found = clients_.find(client);
  const int64_t own = bytes + (found == clients_.end() ? 0 : found->second);
  const int64_t total = bytes + total_bytes_;
  const bool modest = own <= total_bytes_max_ / 32;
  const int64_t extra = relayed  ? total_bytes_max_ / 4
                        : modest ? total_bytes_max_ / 8
                                 : 0;
  const bool above_own = own > client_bytes_max_ + extra;
  if (bytes > kSmallBytes && (above_own || total > total_bytes_max_ + extra)) {
    return MakeError(
        ErrorCode::kOverloaded,
        absl::StrCat("the requests of ", above_own ? "this client" : "clients",
                     " would use more than ",
                     (above_own ? client_bytes_max_ : total_bytes_max_) / kMiB,
                     " MiB of memory on this node; this one had no effect"),
        "try again later, with fewer large requests at once");
  }
  clients_[client] = own;
  total_bytes_ = total;
  const auto entry = std::make_shared<Entry>(shared_from_this(), client, bytes);
  entry->scarce = own > client_bytes_max_ / 2 ||
                  total > total_bytes_max_ / (modest ? 1 : 2);
  return Reservation(entry);
}

}  // namespace barnabas::rpc
