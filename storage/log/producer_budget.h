// ProducerBudget: limits the producers of one log, and of all logs of a broker.
//
// The same rules apply to both limits:
//
//   | use       | effect                                                 |
//   |-----------|--------------------------------------------------------|
//   | from 75 % | producers that can no longer retry are forgotten       |
//   | from 90 % | new ones are admitted at 10 % of the limit per window  |
//   | 100 %     | new ones are refused                                   |
//
// The window is LogConfig::producer_retry_ms. The last tenth lasts for one
// window, so new producers are still admitted until old ones can be forgotten.
// A follower counts its producers, but must take all that its leader admits.
//
// Each log has one object, which only its writer uses. Times are those of
// ProducerTimeMs. A refusal is OVERLOADED.
#ifndef BARNABAS_STORAGE_LOG_PRODUCER_BUDGET_H_
#define BARNABAS_STORAGE_LOG_PRODUCER_BUDGET_H_

#include <atomic>
#include <cstdint>
#include <limits>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "storage/log/log_config.h"

namespace barnabas::log {

// The use of one limit. Thread-safe.
struct ProducerUse {
  std::atomic<int64_t> producers = 0;
  // The slowed admissions have used the time up to here.
  std::atomic<int64_t> used_until_us = std::numeric_limits<int64_t>::min();
};

class ProducerBudget {
 public:
  // The memory of one producer in one log.
  static constexpr int64_t kProducerBytes = 270;
  // A log may have so many producers whatever the other logs use.
  static constexpr int64_t kReservedProducers = 16;

  // `broker` is null for a log that shares no limit.
  explicit ProducerBudget(std::shared_ptr<ProducerUse> broker)
      : broker_(broker != nullptr ? std::move(broker)
                                  : std::make_shared<ProducerUse>()) {}
  ProducerBudget(const ProducerBudget&) = delete;
  ProducerBudget& operator=(const ProducerBudget&) = delete;
  ~ProducerBudget() { SetProducers(0); }

  void SetProducers(int64_t count);
  // Returns how many producers the log should forget, if they cannot retry.
  int64_t Surplus(const LogConfig& config) const;
  // Returns OK if the log may add a producer.
  absl::Status Admit(const LogConfig& config, int64_t now_ms);

 private:
  const std::shared_ptr<ProducerUse> broker_;
  ProducerUse own_;
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_PRODUCER_BUDGET_H_
