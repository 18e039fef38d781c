// BalanceOperator: follows the hints of `cluster health` in a BalanceWorld.
//
// It knows only the texts, as a person does. If a hint offers several steps, it
// takes the first one.
#ifndef BARNABAS_TESTS_SIM_BALANCE_OPERATOR_H_
#define BARNABAS_TESTS_SIM_BALANCE_OPERATOR_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "tests/sim/balance_world.h"

namespace barnabas::sim {

class BalanceOperator {
 public:
  // New brokers get disks of `disk_bytes`.
  BalanceOperator(BalanceWorld* world, int64_t disk_bytes)
      : world_(*world), disk_bytes_(disk_bytes) {}

  // Returns a finding or a note that its hint does not end, or an empty text.
  // `on_hint` gets each one before the operator acts.
  std::string FollowAllAdvice(
      const std::function<void(const std::string&)>& on_hint);

 private:
  // The findings and notes of automatic moves whose hints the model can follow.
  std::vector<v1::HealthFinding> ListAdvice() const;
  bool IsListed(const v1::HealthFinding& advice) const;
  void Follow(const v1::HealthFinding& advice);
  void AddBroker(const std::string& hint);

  BalanceWorld& world_;
  const int64_t disk_bytes_;
};

}  // namespace barnabas::sim

#endif  // BARNABAS_TESTS_SIM_BALANCE_OPERATOR_H_
