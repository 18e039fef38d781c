#include "broker/remote/bundle_repack.h"

#include <algorithm>
#include <utility>

#include "broker/remote/sweep.h"
#include "metadata/config/effective.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr char kRepackProblem[] = "deleted records stay in the store";
constexpr size_t kRepackReadsMax = 8;

}  // namespace

int64_t BundleRepack::AgeMsMin() const {
  return absl::ToInt64Milliseconds(Sweep::IntervalOf(context_->image()));
}

std::vector<archive::RepackGroup> BundleRepack::Plan(
    const archive::Point& point) const {
  return archive::PlanRepack(point, {.now_ms = context_->WallMs(),
                                     .age_ms_min = AgeMsMin(),
                                     .bundle_bytes = context_->BundleBytes()});
}

void BundleRepack::Run(archive::Point* point, int64_t stamp,
                       const std::function<void()>& done) {
  if (!schedule_.TryBegin()) return done();
  point_ = point;
  stamp_ = stamp;
  const int bundles = point->bundles_size();
  const std::vector<archive::RepackGroup> groups = Plan(*point);
  const absl::Duration until =
      context_->Now() +
      absl::Milliseconds(config::ClusterConfigOf(context_->image())
                             .remote_point_interval_ms() /
                         4);
  const auto debt = [this] {
    return std::max(context_->UploadDelay(), absl::ZeroDuration());
  };
  const auto copy = [=, this](size_t i, const archive::Done& end) {
    if (i == 0 || context_->Now() + debt() < until) return Copy(groups[i], end);
    context_->On(end)(absl::OkStatus());
  };
  env::RunSteps(groups.size(), 1, copy, [=, this](absl::Status status) {
    const bool advanced =
        std::exchange(point_, nullptr)->bundles_size() > bundles;
    const bool backs_off = !status.ok() || (!unread_.ok() && !advanced);
    status.Update(std::exchange(unread_, {}));
    // Other uploads keep at least half of the permitted rate.
    backs_off ? schedule_.End(status)
              : schedule_.End(absl::OkStatus(), 2 * debt());
    failed_ = !status.ok();
    context_->Note(kRepackProblem, status);
    done();
  });
}

void BundleRepack::Copy(const archive::RepackGroup& group,
                        const archive::Done& done) {
  bytes_.clear();
  copied_.clear();
  env::RunSteps(
      group.size(), kRepackReadsMax,
      [this, group](size_t i, const archive::Done& end) {
        Read(group[i], end);
      },
      [this, done](const absl::Status& read) {
        unread_.Update(read);
        copied_.empty() ? done(absl::OkStatus()) : Write(done);
      });
}

void BundleRepack::Read(const archive::LiveBundle& source,
                        const archive::Done& done) {
  const auto take = [=, this](const object::Download& found) {
    const auto live = found.ok() && found->has_value()
                          ? archive::ExtractPieces(*point_, source, **found)
                          : std::nullopt;
    if (live.has_value()) {
      bytes_.append(*live);
      copied_.insert(copied_.end(), source.pieces.begin(), source.pieces.end());
    } else {
      internal::v1::Bundle& bundle = *point_->mutable_bundles(source.index);
      if (found.ok()) bundle.set_damaged(true);
      // The other bundles get their turn before this one is read again.
      // After an error of the store, it stays due.
      bundle.set_time_ms(context_->WallMs() - (found.ok() ? 0 : AgeMsMin()));
    }
    done(found.status());
  };
  context_->store->Get(point_->bundles(source.index).name(),
                       {source.begin, source.end - source.begin},
                       context_->On(take));
}

void BundleRepack::Write(const archive::Done& done) {
  const internal::v1::Bundle bundle =
      context_->BeginBundle(stamp_, std::ssize(bytes_));
  context_->archive().Put(bundle.name(), std::exchange(bytes_, {}),
                          [=, this](const absl::Status& put) {
                            if (put.ok())
                              archive::MovePieces(copied_, bundle, point_);
                            done(put);
                          });
}

void BundleRepack::Reset() {
  schedule_.Reset();
  failed_ = false;
  context_->Note(kRepackProblem, absl::OkStatus());
}

}  // namespace barnabas::broker
