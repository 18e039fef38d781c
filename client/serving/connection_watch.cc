#include "client/serving/connection_watch.h"

#include <glog/logging.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace barnabas::rpc {
namespace {

using Burden = ConnectionGuard::Burden;

// Time for gRPC to free the memory of a closed connection.
constexpr absl::Duration kAfterShut = absl::Milliseconds(500);
// On an overloaded machine, gRPC needs much longer.
constexpr absl::Duration kAfterShutMax = absl::Seconds(20);
// Interval for checking each connection while memory is short.
constexpr absl::Duration kRecheckInterval = absl::Milliseconds(500);
// The allocator keeps the memory of closed connections. Below this size, or for
// a limited time while the process is busy, that is acceptable.
constexpr int64_t kTrimAbove = 96 * kMiB;
constexpr absl::Duration kAfterEnd = absl::Seconds(2);
constexpr absl::Duration kTrimEvery = absl::Seconds(10);
// Connections that use less are not the reason for the shortage.
constexpr int64_t kShedBytesMin = kMiB;

}  // namespace

ConnectionWatch::ConnectionWatch(Deps deps)
    : deps_(std::move(deps)), guard_(deps_.guard) {}

bool ConnectionWatch::OnRound(const env::TrafficRound& round) {
  for (const uint64_t id : round.ended) Forget(id);
  if (!round.ended.empty() && deps_.memory() > kTrimAbove) {
    TrimLater(std::max(round.now + kAfterEnd, trimmed_ + kTrimEvery));
  }
  Note(round);
  CloseLeastProductive(round.now);
  const bool is_short = ShedMemory(round.now);
  if (round.now >= trim_at_) {
    trim_at_ = absl::InfiniteDuration();
    trimmed_ = round.now;
    deps_.trim();
    if (round.now < shut_at_ + kAfterShutMax && deps_.memory() > kTrimAbove)
      TrimLater(round.now + kTrimEvery);
  }
  return is_short || trim_at_ != absl::InfiniteDuration();
}

void ConnectionWatch::Note(const env::TrafficRound& round) {
  // The bytes since the last check, with the connection.
  std::vector<std::pair<int64_t, uint64_t>> looks;
  for (const env::ConnectionTraffic& active : round.active) {
    Known& known = known_[active.id];
    if (known.shut) continue;
    known.peer = active.peer;
    const int64_t came = guard_.Note(
        active.id, round.now,
        {active.received_bytes, active.unread_bytes, active.sent_bytes});
    if (came >= kLookBytes || guard_.IsUnanswered(active.id)) {
      looks.emplace_back(came, active.id);
    }
  }
  std::sort(looks.rbegin(), looks.rend());
  if (looks.size() > kLooksPerRound) looks.resize(kLooksPerRound);
  for (const auto& [came, id] : looks) Look(id, round.now);
}

bool ConnectionWatch::Look(uint64_t id, absl::Duration now) {
  Known& known = known_[id];
  known.checked_at = now;
  const std::optional<StreamCounts> counts = deps_.counts(known.peer);
  if (!counts.has_value()) {
    guard_.Forget(id);
    return false;
  }
  const std::string why = guard_.Judge(id, now, *counts);
  if (why.empty()) return false;
  Shut(id, now, why);
  return true;
}

void ConnectionWatch::CloseLeastProductive(absl::Duration now) {
  for (size_t i = 0; i < kLooksPerRound && guard_.IsOverTotal(); ++i) {
    const std::optional<ConnectionGuard::Weight> heaviest =
        guard_.Heaviest(Burden::kUnproductive);
    if (!heaviest.has_value()) return;
    if (Look(heaviest->id, now)) continue;
    // The check may have shown that messages were completed in the meantime.
    if (guard_.WeightOf(heaviest->id, Burden::kUnproductive).bytes <
        kShedBytesMin)
      continue;
    Shut(heaviest->id, now,
         "sent more bytes without completing a message than any other "
         "connection");
  }
}

bool ConnectionWatch::ShedMemory(absl::Duration now) {
  if (known_.empty()) return false;
  const int64_t resident = deps_.memory();
  if (resident <= deps_.memory_bytes_max) return false;
  if (now < next_shed_) return true;
  if (RecheckConnections(now)) {
    next_shed_ = now + kAfterShut;
    return true;
  }
  for (size_t i = 0; i < kLooksPerRound; ++i) {
    const std::optional<ConnectionGuard::Weight> heaviest =
        guard_.Heaviest(Burden::kMemory);
    if (!heaviest.has_value() || heaviest->bytes < kShedBytesMin) return true;
    next_shed_ = now + kAfterShut;
    if (Look(heaviest->id, now)) return true;
    if (guard_.WeightOf(heaviest->id, Burden::kMemory).bytes <
        heaviest->bytes) {
      continue;
    }
    Shut(heaviest->id, now,
         absl::StrCat("uses more memory than any other connection, while the "
                      "process uses ",
                      resident, " bytes, above the limit of ",
                      deps_.memory_bytes_max));
    return true;
  }
  return true;
}

bool ConnectionWatch::RecheckConnections(absl::Duration now) {
  std::vector<std::pair<absl::Duration, uint64_t>> stale;
  for (const auto& [id, known] : known_) {
    if (!known.shut && now - known.checked_at >= kRecheckInterval) {
      stale.emplace_back(known.checked_at, id);
    }
  }
  if (stale.size() > kLooksPerRound) {
    std::nth_element(stale.begin(), stale.begin() + kLooksPerRound,
                     stale.end());
    stale.resize(kLooksPerRound);
  }
  bool shut = false;
  for (const auto& [checked_at, id] : stale) shut |= Look(id, now);
  return shut;
}

void ConnectionWatch::Shut(uint64_t id, absl::Duration now,
                           const std::string& why) {
  LOG(WARNING) << "Listener " << deps_.name << " closed the connection of "
               << known_[id].peer << ": it " << why << ".";
  ++offenders_;
  deps_.shut(id);
  guard_.Forget(id);
  known_[id].shut = true;
  shut_at_ = now;
  TrimLater(now + kAfterShut);
}

void ConnectionWatch::TrimLater(absl::Duration at) {
  trim_at_ = std::min(trim_at_, at);
}

void ConnectionWatch::Forget(uint64_t id) {
  guard_.Forget(id);
  const auto found = known_.find(id);
  if (found == known_.end()) return;
  deps_.forget(found->second.peer);
  known_.erase(found);
}

}  // namespace barnabas::rpc
