// BalanceSettings: the settings of automatic moves, and the times that follow
// from them. The comments give the defaults.
#ifndef BARNABAS_METADATA_CONFIG_BALANCE_SETTINGS_H_
#define BARNABAS_METADATA_CONFIG_BALANCE_SETTINGS_H_

#include <algorithm>
#include <string>

#include "absl/time/time.h"
#include "barnabas/v1/config.pb.h"

namespace barnabas::config {

struct BalanceSettings {
  explicit BalanceSettings(const v1::ClusterConfig& cluster)
      : mode(cluster.balance_mode()),
        gone(absl::Milliseconds(cluster.balance_gone_ms())),
        stable(absl::Milliseconds(cluster.balance_stable_ms())),
        disk_share(cluster.balance_disk_percent() / 100.0),
        moves_leaders(cluster.auto_leader_rebalance_enable() == "true") {}

  // How often brokers report and the controller plans: 10 seconds.
  absl::Duration Period() const {
    return std::clamp(std::min(gone, stable) / 10, absl::Milliseconds(250),
                      absl::Seconds(10));
  }
  // How long a disk must be too full, and a leaving broker down: 1 minute.
  absl::Duration Confirmation() const {
    return std::min(stable / 5, absl::Minutes(1));
  }
  // Load is averaged over this time, and must be uneven for as long: 10
  // minutes.
  absl::Duration LoadWindow() const { return 2 * stable; }
  // How long a move may copy nothing: 10 minutes.
  absl::Duration Stall() const {
    return std::clamp(2 * stable, absl::Minutes(1), absl::Minutes(10));
  }
  // How long a partition stays after a move for space or load: 1 hour.
  absl::Duration Rest() const { return 12 * stable; }

  std::string mode;
  absl::Duration gone;
  absl::Duration stable;
  double disk_share;
  // Whether preferred leaders become leaders by themselves.
  bool moves_leaders;
};

}  // namespace barnabas::config

#endif  // BARNABAS_METADATA_CONFIG_BALANCE_SETTINGS_H_
