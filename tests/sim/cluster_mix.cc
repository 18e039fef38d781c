#include "tests/sim/cluster_mix.h"

#include <random>
#include <utility>

#include "absl/strings/str_cat.h"
#include "proto/types/split_mix.h"

namespace barnabas::sim {
namespace {

const char* LastingFaultText(LastingFault fault) {
  switch (fault) {
    case LastingFault::kNone:
      break;
    case LastingFault::kBrokerDown:
      return "a broker is down";
    case LastingFault::kBrokerIsolated:
      return "a broker is isolated";
    case LastingFault::kCutLink:
      return "a link is cut";
    case LastingFault::kSlowLink:
      return "a link is slow";
    case LastingFault::kDiskFull:
      return "a disk is full";
    case LastingFault::kDiskHangs:
      return "a disk hangs";
    case LastingFault::kControllersDown:
      return "the controllers are down";
    case LastingFault::kStoreAway:
      return "the store is away";
    case LastingFault::kPartialStore:
      return "only some brokers reach the store";
  }
  return "no fault lasts";
}

}  // namespace

ClusterMix ClusterMix::Draw(uint64_t seed) {
  std::mt19937_64 random(SplitMix64(seed));
  const auto one_in = [&random](uint64_t count) {
    return random() % count == 0;
  };
  ClusterMix mix{.mixed = true};
  while (!mix.producers && !mix.groups && !mix.transactions && !mix.queues) {
    mix.producers = one_in(3);
    mix.groups = one_in(3);
    mix.transactions = one_in(3);
    mix.queues = one_in(2);
  }
  mix.tiering = !one_in(3);
  mix.compaction = !one_in(4);
  mix.moves = one_in(2);
  if (mix.moves && (!mix.producers || one_in(2))) mix.brokers = 4;
  mix.two_loops = one_in(2);
  mix.runs_now = one_in(2);
  mix.tight_queue_limit = mix.queues && one_in(4);
  mix.slow_links = one_in(4);
  mix.small_disks = one_in(4);
  mix.partial_store = mix.tiering && one_in(4);
  // Groups alone have no tiered topic.
  if (mix.tiering && !mix.transactions && !mix.queues) mix.producers = true;
  if (!one_in(3)) return mix;

  if (mix.tiering && one_in(3)) {
    mix.lasting_fault =
        one_in(3) ? LastingFault::kStoreAway : LastingFault::kPartialStore;
  } else {
    mix.lasting_fault = static_cast<LastingFault>(
        1 + random() % static_cast<uint64_t>(LastingFault::kControllersDown));
  }
  mix.lasting_time = absl::Seconds(!one_in(3) ? 10 : one_in(6) ? 240 : 70);
  mix.lasts_at_end = one_in(6);
  return mix;
}

std::string ClusterMix::Text() const {
  const std::pair<bool, const char*> parts[] = {
      {producers, "producers"},
      {groups, "groups"},
      {transactions, "transactions"},
      {queues, "queues"},
      {tiering, "tiering"},
      {compaction, "compaction"},
      {moves, "moves"},
      {two_loops, "two loops"},
      {runs_now, "nested tasks"},
      {tight_queue_limit, "a tight queue limit"},
      {slow_links, "slow links"},
      {small_disks, "small disks"},
      {partial_store, "a partial store"}};
  std::string text = absl::StrCat(brokers, " brokers");
  for (const auto& [chosen, name] : parts) {
    if (chosen) absl::StrAppend(&text, ", ", name);
  }
  absl::StrAppend(&text, "; ", LastingFaultText(lasting_fault));
  if (lasting_fault == LastingFault::kNone) return text;
  return absl::StrCat(text, " for ", absl::FormatDuration(lasting_time),
                      lasts_at_end ? " at the end" : " at the start");
}

}  // namespace barnabas::sim
