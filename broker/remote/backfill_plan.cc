#include "broker/remote/backfill_plan.h"

#include <glog/logging.h>

#include <algorithm>
#include <vector>

namespace barnabas::broker {
namespace {

// Each chunk of a step may become a segment with its own syncs.
constexpr int kStepChunksMax = 16;

bool IsKept(const remote::ManifestEntry& entry, const BackfillScope& scope) {
  return entry.dated_ms >= scope.kept.oldest_ms.value_or(INT64_MIN) &&
         entry.dated_ms <= scope.now_ms.value_or(INT64_MAX);
}

}  // namespace

const remote::ManifestEntry* FindPage(const remote::Manifest& manifest,
                                      Offset offset) {
  const auto page = std::partition_point(
      manifest.pages.begin(), manifest.pages.end(),
      [offset](const auto& each) { return each.end <= offset; });
  return page == manifest.pages.end() ? nullptr : &*page;
}

BackfillPlan PlanBackfill(const remote::Manifest& manifest,
                          const remote::ManifestEntries& page,
                          const BackfillScope& scope) {
  const OffsetRange absent = scope.absent;
  CHECK(absent.end <= manifest.end) << "the store has the absent records";
  struct Span {
    Offset begin;
    const remote::ManifestEntry* entry;
    bool is_page;
  };
  std::vector<Span> spans;
  Offset next = absent.begin;
  const auto add = [&](const remote::ManifestEntry& entry, bool is_page) {
    if (entry.end <= next || next >= absent.end) return;
    spans.push_back({std::exchange(next, entry.end), &entry, is_page});
  };
  for (const remote::ManifestEntry& each : manifest.pages) {
    if (!page.empty() && page.back().end == each.end) {
      for (const remote::ManifestEntry& chunk : page) add(chunk, false);
    }
    add(each, true);
  }
  for (const remote::ManifestEntry& each : manifest.chunks) add(each, false);

  BackfillPlan plan{.wanted = absent.end, .step = absent.end};
  int64_t log_bytes = scope.log_bytes;
  int count = 0;
  bool has_whole = false;
  for (auto span = spans.rbegin(); span != spans.rend(); ++span, ++count) {
    const remote::ManifestEntry& entry = *span->entry;
    if (log_bytes >= scope.kept.bytes_max.value_or(INT64_MAX) ||
        !IsKept(entry, scope))
      break;
    // The log has the end of this chunk already.
    const auto bytes = static_cast<int64_t>(
        static_cast<double>(entry.batch_bytes) *
        static_cast<double>(
            Distance(span->begin, std::min(entry.end, absent.end))) /
        static_cast<double>(Distance(span->begin, entry.end)));
    has_whole |= entry.end <= absent.end;
    log_bytes += bytes;
    plan.bytes += std::max<int64_t>(bytes, 1);
    const bool continues = plan.step == plan.wanted && !span->is_page &&
                           count < kStepChunksMax &&
                           plan.bytes <= scope.step_bytes;
    plan.wanted = span->begin;
    if (count == 0 || continues) {
      plan.step = plan.wanted;
      plan.step_bytes = plan.bytes;
    }
  }
  if (scope.now_ms.has_value() && !has_whole)
    return {.wanted = absent.end, .step = absent.end};
  return plan;
}

}  // namespace barnabas::broker
