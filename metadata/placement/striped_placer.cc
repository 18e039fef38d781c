#include "metadata/placement/striped_placer.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "metadata/command/seeded_random.h"
#include "proto/types/error.h"
#include "proto/types/text.h"

namespace barnabas::placement {
namespace {

// A broker during the placement of a topic.
struct Slot {
  BrokerId id;
  size_t rack = 0;
  bool live = true;
  // It includes the replicas that are placed so far.
  Rank rank;

  void Count(int change = 1) {
    rank.of_topic += change;
    rank.total += change;
  }
};

// Orders brokers so that neighbours are in different racks as long as possible,
// with running brokers first. Sorts them before, so that the order of
// candidates does not matter.
std::vector<Slot> Interleave(const std::vector<Candidate>& candidates) {
  std::map<std::string, std::vector<Candidate>> racks;
  for (const Candidate& candidate : candidates) {
    racks[candidate.rack].push_back(candidate);
  }
  for (auto& [name, members] : racks) {
    std::sort(members.begin(), members.end(),
              [](const Candidate& a, const Candidate& b) {
                return std::tuple(!a.live, a.id) < std::tuple(!b.live, b.id);
              });
  }
  std::vector<Slot> slots;
  for (size_t round = 0; slots.size() < candidates.size(); ++round) {
    size_t rack = 0;
    for (const auto& [name, members] : racks) {
      if (round < members.size()) {
        slots.push_back(Slot{members[round].id, rack, members[round].live,
                             members[round].rank});
        if (!slots.back().live) slots.back().rank.standing = Standing::kDown;
      }
      ++rack;
    }
  }
  std::stable_partition(slots.begin(), slots.end(),
                        [](const Slot& slot) { return slot.live; });
  return slots;
}

// The state of one placement.
class Stripes {
 public:
  Stripes(std::vector<Slot> slots, const PlacementRequest& request)
      : slots_(std::move(slots)),
        has_choice_(request.factor < std::ssize(slots_)) {
    // If every broker gets every partition, the present numbers do not matter.
    for (Slot& slot : slots_) {
      if (!has_choice_) slot.rank = {.standing = slot.rank.standing};
    }
    command::SeededRandom draw(request.seed);
    OrderLeaders(draw.Next(), request.factor);
    shift_ = draw.Next() % slots_.size();
    // The followers then go to the brokers that lead the fewest.
    for (int32_t i = 0; has_choice_ && i < request.partitions; ++i)
      slots_[leaders_[i % leaders_.size()]].Count();
  }

  std::vector<size_t> Next(int32_t factor) {
    const size_t leader = leaders_[placed_ % leaders_.size()];
    std::vector<size_t> chosen = {leader};
    if (!has_choice_) slots_[leader].Count();
    while (chosen.size() < static_cast<size_t>(factor)) {
      const size_t follower = NextFollower(chosen);
      slots_[follower].Count();
      chosen.push_back(follower);
    }
    ++placed_;
    // After every broker has led once, the leaders get different followers.
    if (placed_ % leaders_.size() == 0) ++shift_;
    return chosen;
  }

  // The last partitions may have had no choice but a broker with many replicas.
  // This chooses the followers of one again, after all have been placed.
  std::vector<BrokerId> Finish(std::vector<size_t> chosen) {
    for (size_t i = 1; has_choice_ && i < chosen.size(); ++i) {
      std::vector<size_t> others = chosen;
      std::erase(others, chosen[i]);
      slots_[chosen[i]].Count(-1);
      const size_t best = NextFollower(others);
      if (slots_[best].rank < slots_[chosen[i]].rank) chosen[i] = best;
      slots_[chosen[i]].Count();
    }
    std::vector<BrokerId> brokers;
    for (size_t index : chosen) brokers.push_back(slots_[index].id);
    return brokers;
  }

 private:
  void OrderLeaders(uint64_t random, size_t factor) {
    const size_t live =
        std::count_if(slots_.begin(), slots_.end(),
                      [](const Slot& slot) { return slot.live; });
    for (size_t i = 0; i < live; ++i)
      leaders_.push_back((random % live + i) % live);
    std::stable_sort(leaders_.begin(), leaders_.end(), [&](size_t a, size_t b) {
      return slots_[a].rank < slots_[b].rank;
    });
    const auto standing = [&](size_t slot) {
      return slots_[slot].rank.standing;
    };
    const Standing needed = standing(leaders_[std::min(factor, live) - 1]);
    const Standing worst = std::max(standing(leaders_[0]),
                                    std::min(needed, Standing::kLittleSpace));
    std::erase_if(leaders_,
                  [&](size_t slot) { return standing(slot) > worst; });
  }

  size_t NextFollower(const std::vector<size_t>& chosen) const {
    size_t best = slots_.size();
    std::pair<Rank, size_t> best_rank;
    for (size_t i = 0; i < slots_.size(); ++i) {
      if (std::find(chosen.begin(), chosen.end(), i) != chosen.end()) continue;
      const auto same_rack = std::count_if(
          chosen.begin(), chosen.end(),
          [&](size_t other) { return slots_[other].rack == slots_[i].rack; });
      const size_t turn =
          (i + 2 * slots_.size() - chosen[0] - shift_ % slots_.size()) %
          slots_.size();
      std::pair rank(slots_[i].rank, turn);
      rank.first.same_rack = same_rack;
      if (best == slots_.size() || rank < best_rank) {
        best = i;
        best_rank = rank;
      }
    }
    return best;
  }

  std::vector<Slot> slots_;
  const bool has_choice_;
  std::vector<size_t> leaders_;
  size_t shift_ = 0;
  size_t placed_ = 0;
};

}  // namespace

absl::StatusOr<Assignment> StripedPlacer::Place(
    const PlacementRequest& request) const {
  const std::vector<Candidate>& candidates = request.candidates;
  if (std::none_of(candidates.begin(), candidates.end(),
                   [](const Candidate& one) { return one.live; })) {
    return MakeError(ErrorCode::kBrokerNotAvailable, "no live broker",
                     "barnabas broker list");
  }
  if (request.factor < 1 ||
      static_cast<size_t>(request.factor) > candidates.size()) {
    return MakeError(ErrorCode::kInvalidReplicationFactor,
                     AsStd(absl::StrCat("replication factor ", request.factor,
                                        " > ", candidates.size(), " brokers")),
                     "barnabas broker list");
  }
  Stripes stripes(Interleave(candidates), request);
  std::vector<std::vector<size_t>> chosen(request.partitions);
  for (std::vector<size_t>& each : chosen) each = stripes.Next(request.factor);
  Assignment assignment;
  for (std::vector<size_t>& each : chosen)
    assignment.push_back(stripes.Finish(std::move(each)));
  return assignment;
}

}  // namespace barnabas::placement
