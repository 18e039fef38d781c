#include "tests/sim/wrong_controller_faults.h"

#include <glog/logging.h>

#include <string>
#include <utility>
#include <vector>

namespace barnabas::sim {
namespace {

enum Kind : int64_t {
  kOldDisk,
  kLostFile,
  kFlippedBit,
  kClock,
  kStall,
  kKinds
};

constexpr const char* kDecisions[] = {
    "restore an old controller", "remove a file of controller",
    "flip a bit of controller", "set the clock of controller",
    "stall the disk of controller"};

}  // namespace

WrongControllerFaults::WrongControllerFaults(
    const ReplicationFaults::Deps& deps,
    absl::FunctionRef<int64_t(int64_t end)> draw)
    : deps_(deps),
      rate_(draw(2) == 0 ? 0.0 : 0.003 * static_cast<double>(1 + draw(10))) {}

std::optional<LogIndex> WrongControllerFaults::EndWithout(
    const ControllerNode& controller) const {
  ControllerNode* const leader = LeaderAmong(*deps_.controllers);
  if (leader == nullptr || leader == &controller) return std::nullopt;
  const quorum::QuorumFacts led = leader->quorum().facts();
  for (const auto& other : *deps_.controllers) {
    if (other.get() == &controller) continue;
    if (!other->up()) return std::nullopt;
    const quorum::QuorumFacts facts = other->quorum().facts();
    if (facts.term != led.term || facts.leader != led.leader ||
        facts.committed_end != led.log_end) {
      return std::nullopt;
    }
  }
  return led.log_end;
}

void WrongControllerFaults::Step(bool may_begin) {
  Decisions& d = *deps_.decisions;
  ControllerNode& controller = *(*deps_.controllers)[static_cast<size_t>(
      d.Draw(0, std::ssize(*deps_.controllers)))];
  const int64_t kind = d.Draw(0, kKinds);
  const int64_t choice = d.Draw(0, 1 << 30);
  const bool begin = d.Chance(rate_);
  const bool copy = d.Chance(0.02);
  if (d.Chance(0.02)) Heal();
  if (d.Chance(0.01) && wrong_clock_ != nullptr) {
    std::exchange(wrong_clock_, nullptr)->SetClockAhead(absl::ZeroDuration());
  }
  if (wrong_disk_ != nullptr && wrong_disk_->up() &&
      wrong_disk_->quorum().facts().committed_end >= needed_end_) {
    wrong_disk_ = nullptr;
  }
  if (rate_ == 0 || !IsQuiet()) return;
  auto& older = copies_[controller.self().id];
  if (copy || older == nullptr) older = controller.CopyDisk();
  const std::optional<LogIndex> end = EndWithout(controller);
  const bool possible =
      kind == kClock || (kind == kStall ? controller.up() : end.has_value());
  if (!may_begin || !begin || !possible ||
      !d.Take(kDecisions[kind], controller.self().id.value())) {
    return;
  }
  ++count_;
  if (kind == kClock) {
    wrong_clock_ = &controller;
    controller.SetClockAhead(absl::Hours(choice % 2 == 0 ? 8 * 24 : -8 * 24));
  } else if (kind == kStall) {
    stalled_ = &controller;
    controller.SetStalled(true);
  } else {
    wrong_disk_ = &controller;
    needed_end_ = *end;
    ChangeDisk(controller, kind, choice);
  }
}

void WrongControllerFaults::ChangeDisk(ControllerNode& controller, int64_t kind,
                                       int64_t choice) {
  if (controller.up()) controller.Crash();
  if (kind == kOldDisk) {
    controller.StartWith(std::move(copies_[controller.self().id]));
    return;
  }
  std::unique_ptr<support::FaultFiles> disk = controller.CopyDisk();
  const std::vector<std::string> paths = controller.Paths();
  const std::string& path = paths[static_cast<size_t>(choice) % paths.size()];
  const auto size = std::ssize(disk->disk().Find(path)->bytes);
  if (kind == kLostFile || size == 0) {
    CHECK(disk->RemoveFile(path).ok());
  } else {
    disk->FlipBits(path, choice / 512 % size,
                   static_cast<uint8_t>(1 << choice / 64 % 8));
  }
  controller.StartWith(std::move(disk));
}

void WrongControllerFaults::Heal() {
  if (stalled_ != nullptr) std::exchange(stalled_, nullptr)->SetStalled(false);
}

}  // namespace barnabas::sim
