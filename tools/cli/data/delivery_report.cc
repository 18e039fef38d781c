#include "tools/cli/data/delivery_report.h"

#include <algorithm>
#include <iterator>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "barnabas/v1/common.pb.h"
#include "client/client_options.h"
#include "proto/types/error.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/units.h"

namespace barnabas::cli {
namespace {

// The most partitions in the line. The others are only counted.
constexpr size_t kRangesShown = 8;
// The most refused records that are printed immediately. The others are only
// counted.
constexpr int64_t kRefusalsPrinted = 10;

std::string DurabilityText(int32_t durability, int32_t replicas) {
  // A partition with a single replica needs no number.
  const std::string which =
      replicas > 1 ? absl::StrCat(replicas, " replicas") : "all replicas";
  switch (static_cast<v1::Durability>(durability)) {
    case v1::DURABILITY_LEADER_MEMORY:
      return "leader's memory";
    case v1::DURABILITY_LEADER_DISK:
      return "leader's disk";
    case v1::DURABILITY_REPLICAS_MEMORY:
      return which;
    case v1::DURABILITY_REPLICAS_DISK:
      return which + " on disk";
    default:
      return "acknowledged";
  }
}

bool IsUnknownOutcome(const absl::Status& status) {
  return ExitCodeOf(status) == static_cast<int>(ExitCode::kOutcomeUnknown);
}

}  // namespace

void DeliveryReport::AddSource(int64_t first, std::string unit,
                               std::string name) {
  absl::MutexLock lock(&mutex_);
  sources_[first] = {std::move(unit), std::move(name)};
}

std::string DeliveryReport::PlaceText(int64_t place) const {
  auto after = sources_.upper_bound(place);
  if (after == sources_.begin()) return absl::StrCat("record ", place);
  const auto& [first, source] = *std::prev(after);
  return absl::StrCat(source.unit, " ", place - first + 1, " of ", source.name);
}

void DeliveryReport::Refuse(const absl::Status& status, int64_t place) {
  ++failed_;
  if (client::IsAccessRefusal(status)) unauthorized_ = true;
  const bool unknown = IsUnknownOutcome(status);
  const bool named_unknown = IsUnknownOutcome(failure_);
  if (failure_.ok() || (unknown && !named_unknown) ||
      (unknown == named_unknown && place < failure_place_)) {
    failure_ = status;
    failure_place_ = place;
  }
  if (!print_ || failed_ > kRefusalsPrinted) return;
  print_(absl::StrCat(unknown ? "not acknowledged: " : "not stored: ",
                      PlaceText(place), ": ", status.message()));
  if (failed_ == kRefusalsPrinted) {
    print_("further records that are not stored are only counted");
  }
}

void DeliveryReport::Take(const absl::StatusOr<client::Delivery>& delivery,
                          int64_t place) {
  absl::MutexLock lock(&mutex_);
  if (!delivery.ok()) return Refuse(delivery.status(), place);
  ++delivered_;
  duplicates_ += delivery->duplicate ? 1 : 0;
  durability_ = delivered_ == 1 ? delivery->durability
                                : std::min(durability_, delivery->durability);
  replicas_ = delivered_ == 1 ? delivery->replicas
                              : std::min(replicas_, delivery->replicas);
  Range& range = ranges_[delivery->partition];
  ++range.records;
  if (delivery->offset < 0) return;
  if (range.first < 0 || delivery->offset < range.first) {
    range.first = delivery->offset;
  }
  range.last = std::max(range.last, delivery->offset);
}

std::string DeliveryReport::Line(absl::Duration took, bool acknowledged) const {
  absl::MutexLock lock(&mutex_);
  std::string line;
  size_t shown = 0;
  for (const auto& [partition, range] : ranges_) {
    if (range.first < 0 || shown == kRangesShown) continue;
    ++shown;
    absl::StrAppend(&line, topic_, "[", partition, "]@", range.first);
    if (range.last > range.first) absl::StrAppend(&line, "-", range.last);
    absl::StrAppend(&line, " ");
  }
  if (shown < ranges_.size() && shown == kRangesShown) {
    absl::StrAppend(&line, "and ", ranges_.size() - shown, " more ");
  }
  if (!line.empty()) absl::StrAppend(&line, "  ");
  absl::StrAppend(&line, CountText(delivered_),
                  delivered_ == 1 ? " record" : " records");
  if (delivered_ > 0) {
    absl::StrAppend(&line, ", ",
                    acknowledged ? DurabilityText(durability_, replicas_)
                                 : "not acknowledged");
  }
  absl::StrAppend(
      &line, absl::StrFormat(", %.1f ms", absl::ToDoubleMilliseconds(took)));
  if (duplicates_ > 0) {
    absl::StrAppend(&line, ", ", duplicates_, " stored by an earlier attempt");
  }
  return line;
}

absl::Status DeliveryReport::Verdict() const {
  absl::MutexLock lock(&mutex_);
  if (failed_ == 0) return absl::OkStatus();
  const int64_t all = failed_ + delivered_;
  return WithPrefix(
      failure_,
      absl::StrCat(
          CountText(failed_), " of ", CountText(all),
          all == 1 ? " record" : " records",
          IsUnknownOutcome(failure_) ? " not acknowledged" : " not stored",
          failed_ == 1 ? ": " : ", the first: ", PlaceText(failure_place_)));
}

int64_t DeliveryReport::delivered() const {
  absl::MutexLock lock(&mutex_);
  return delivered_;
}

}  // namespace barnabas::cli
