#include "storage/env/write_back_turns.h"

#include <algorithm>

namespace barnabas::env {

WriteBackTurns::Writer::Writer(WriteBackTurns* turns, uint64_t device,
                               bool preferred)
    : turns_(*turns), device_(device), preferred_(preferred) {
  const absl::MutexLock lock(&turns_.mutex_);
  Device& state = turns_.devices_[device_];
  ++(preferred_ ? state.preferred_writers : state.other_writers);
}

WriteBackTurns::Writer::~Writer() {
  const absl::MutexLock lock(&turns_.mutex_);
  Device& state = turns_.devices_[device_];
  --(preferred_ ? state.preferred_writers : state.other_writers);
}

bool WriteBackTurns::Writer::HasTurnLocked() const {
  turns_.mutex_.AssertReaderHeld();
  const Device& state = turns_.devices_.at(device_);
  if (state.busy) return false;
  if (state.preferred_writers == 0 || state.other_writers == 0) return true;
  return preferred_ == (state.preferred_in_row < kPreferredInRow);
}

bool WriteBackTurns::Writer::HasTurn() const {
  const absl::MutexLock lock(&turns_.mutex_);
  return HasTurnLocked();
}

void WriteBackTurns::Writer::BeginPiece() {
  const absl::MutexLock lock(&turns_.mutex_);
  const auto has_turn = [this] { return HasTurnLocked(); };
  turns_.mutex_.Await(absl::Condition(&has_turn));
  Device& state = turns_.devices_[device_];
  state.busy = true;
  state.preferred_in_row =
      preferred_ ? std::min(state.preferred_in_row + 1, kPreferredInRow) : 0;
}

void WriteBackTurns::Writer::EndPiece() {
  const absl::MutexLock lock(&turns_.mutex_);
  turns_.devices_[device_].busy = false;
}

}  // namespace barnabas::env
