#include "tests/storage/crash/campaign.h"

#include <algorithm>
#include <cerrno>
#include <string>

#include "tests/storage/crash/flips.h"
#include "tests/storage/crash/harness.h"
#include "tests/storage/crash/workload.h"
#include "tests/support/fault_plan.h"

namespace barnabas::crash {
namespace {

using support::FaultPlan;
using support::FileAction;

constexpr FileAction kFailing[] = {
    FileAction::kWrite,
    FileAction::kOpen,
    FileAction::kRename,
    FileAction::kRemove,
    FileAction::kTruncate,
    FileAction::kSyncDirectory,
    FileAction::kCreateDirectory,
    FileAction::kRead,
    FileAction::kList,
    FileAction::kAllocate,
};

// Returns the workloads of one part: first the scripts, then random ones.
std::vector<RunOptions> Workloads(const Scale& scale) {
  std::vector<RunOptions> all;
  RunOptions options;
  options.images_per_operation = scale.images;
  options.seed = scale.first_seed;
  for (const std::string_view script : Scripts()) {
    options.steps = std::string(script);
    all.push_back(options);
  }
  for (uint64_t i = 0; i < scale.seeds; ++i) {
    options.seed = scale.first_seed + i;
    options.steps = Workload::DrawSteps(options.seed, scale.steps);
    all.push_back(options);
    options.steps = Workload::DrawJournalSteps(options.seed, scale.steps);
    all.push_back(options);
    // Two of each four seeds, to save time.
    if (i % 4 >= 2) continue;
    options.steps = Workload::DrawTransactionSteps(options.seed, scale.steps);
    all.push_back(options);
  }
  std::vector<RunOptions> share;
  for (size_t i = scale.turn % scale.turns; i < all.size(); i += scale.turns)
    share.push_back(all[i]);
  return share;
}

std::optional<Failure> PowerCuts(const Scale& scale, Tally* tally) {
  for (RunOptions options : Workloads(scale)) {
    options.check_open_logs = true;
    if (auto failure = RunCuts(options, tally)) return failure;
  }
  return std::nullopt;
}

std::optional<Failure> SecondCuts(const Scale& scale, Tally* tally) {
  for (RunOptions options : Workloads(scale)) {
    options.seed += 1000;
    options.images_per_operation = scale.images == 0 ? 8 : 2;
    options.second_cut_of = scale.images == 0 ? 6 : 40;
    if (auto failure = RunCuts(options, tally)) return failure;
  }
  return std::nullopt;
}

// Makes the n-th operation of a kind fail, for every n that occurs.
std::optional<Failure> Faults(FileAction action, const Scale& scale, int stride,
                              Tally* tally) {
  for (RunOptions options : Workloads(scale)) {
    options.images_per_operation = std::max<size_t>(scale.images, 4);
    int missed = 0;
    for (int after = static_cast<int>(options.seed % 3); missed < 3;
         after += stride) {
      const FaultOutcome outcome = RunFault(
          options,
          FaultPlan::Rule{.action = action, .after = after, .error = EIO},
          tally);
      if (outcome.failure.has_value()) return outcome.failure;
      // Some failures are tolerated, so a run without the failure need not be
      // the last one.
      missed = outcome.met ? 0 : missed + 1;
    }
  }
  return std::nullopt;
}

std::optional<Failure> Restarts(const Scale& scale, Tally* tally) {
  for (RunOptions options : Workloads(scale)) {
    options.images_per_operation = std::max<size_t>(scale.images, 4);
    for (int64_t after = static_cast<int64_t>(options.seed % 3);;
         after += scale.fault_stride) {
      const FaultOutcome outcome = RunKilled(options, after, tally);
      if (outcome.failure.has_value()) return outcome.failure;
      if (!outcome.met) break;
    }
  }
  return std::nullopt;
}

std::optional<Failure> FailedSyncs(const Scale& scale, Tally* tally) {
  return Faults(FileAction::kSync, scale, std::max(1, scale.fault_stride / 3),
                tally);
}

std::optional<Failure> FailedOperations(const Scale& scale, Tally* tally) {
  for (const FileAction action : kFailing) {
    if (auto failure = Faults(action, scale, scale.fault_stride, tally)) {
      return failure;
    }
  }
  return std::nullopt;
}

// Steps that a full disk may leave incomplete need a restart. They are tested
// with the failed operations.
std::optional<Failure> FullDisks(const Scale& scale, Tally* tally) {
  for (RunOptions options : Workloads(scale)) {
    std::erase_if(options.steps, [](char step) {
      return std::string_view("bwdunxK").find(step) != std::string_view::npos;
    });
    options.images_per_operation = scale.images;
    for (int64_t left = 3000; left < 20000; left += 131 * scale.fault_stride) {
      const FaultOutcome outcome = RunFull(options, left, tally);
      if (outcome.failure.has_value()) return outcome.failure;
      if (!outcome.met) break;
    }
  }
  return std::nullopt;
}

std::optional<Failure> FlippedBits(const Scale& scale, Tally* tally) {
  for (RunOptions options : Workloads(scale)) {
    // Also after a clean stop.
    if (options.seed % 2 == 0) options.steps += "w";
    FlipPattern pattern;
    pattern.stride = scale.flip_stride;
    pattern.index_bits = scale.index_bits;
    pattern.first = static_cast<int64_t>(options.seed) % scale.flip_stride;
    if (auto failure = RunFlips(options, pattern, tally)) return failure;
  }
  return std::nullopt;
}

}  // namespace

const std::vector<Part>& Parts() {
  static const auto* const parts = new std::vector<Part>{
      {"power cuts", PowerCuts},
      {"failed syncs", FailedSyncs},
      {"restarts", Restarts},
      {"full disks", FullDisks},
      {"flipped bits", FlippedBits},
      {"cuts while recovering", SecondCuts},
      {"failed operations", FailedOperations},
  };
  return *parts;
}

const std::vector<std::string_view>& Scripts() {
  static const auto* const scripts = new std::vector<std::string_view>{
      // New segments and group commit, appends during a flush round, a clean
      // stop.
      "aaAafAAasaaAfaaAAAfAAAsaafAfw",
      // Truncation of some batches and of whole segments, new epochs.
      "AAAAfeAAAfAtAAeaTfAAAAAsTfAtfaef",
      // The start moves by request, by retention, and beyond the end.
      "AAAAAAfmAAfkAAAfmkAAfbaaAfmAkw",
      // Partitions are created and deleted.
      "AAfnAAAfdaAfnAfuaafwAAfdnAf",
      // Sealed segments with long indexes.
      "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaf",
      // A truncated segment is sealed with fewer batches than it had.
      "aaaaaaaaaaaaaaaaaafTAggggAfaggggaf",
      "aaaaaaaaaaaaaaaaaafTTAggggAfTggggafw",
      // Segments are closed by age.
      "agagfagagagfagfTagfkw",
      // The ring of the journal wraps and fills, beside direct batches.
      "aafjaaffaAaffcaaffCCCraaffaaffaAaffCCCraaffaaffaaffaaffaaffCCrKaaffw",
      // The journal has batches that are truncated or trimmed, and those of a
      // deleted partition.
      "jaaaafftaaffTeaaffmaaffxaaaffbaaffKaaaffcttaaffCCxaaff",
      // Transactions span segments, and their markers are truncated.
      "ooooOOOOffggooooggoOoOOOffttooOOggooOOffTKooOOmmkw",
  };
  return *scripts;
}

}  // namespace barnabas::crash
