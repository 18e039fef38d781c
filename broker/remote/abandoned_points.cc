#include "broker/remote/abandoned_points.h"

#include <glog/logging.h>

#include <memory>
#include <utility>

#include "broker/remote/abandoned_uploads.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {

void AbandonedPoints::OnUploading(int64_t version) {
  CHECK(!unwritten_.has_value()) << "an attempt begins only after Settle";
  if (attempts_.size() == kAttemptsMax) attempts_.erase(attempts_.begin());
  attempts_.try_emplace(version);
}

void AbandonedPoints::Write(const std::string& name,
                            const archive::Point& point, std::string bytes,
                            const archive::Done& done) {
  const auto attempt = attempts_.find(archive::StampOf(name).value_or(0));
  CHECK(attempt != attempts_.end()) << "a point follows its bundles";
  for (const internal::v1::Bundle& each : point.bundles()) {
    if (archive::StampOf(each.name()) == attempt->first)
      attempt->second.insert(each.name());
  }
  ++uncommitted_;
  unwritten_ = {name, std::move(bytes)};
  PutUnwritten(done);
}

void AbandonedPoints::PutUnwritten(const archive::Done& done) {
  if (!unwritten_.has_value()) return done(absl::OkStatus());
  context_->archive().Put(unwritten_->name, unwritten_->bytes,
                          [this, done](const absl::Status& put) {
                            if (put.ok()) unwritten_.reset();
                            done(put);
                          });
}

void AbandonedPoints::OnCommit(const absl::Status& status, bool complete) {
  commit_ = status;
  if (!status.ok()) return;
  uncommitted_ = 0;
  if (!complete) return;
  attempts_.clear();
  deletion_ = absl::OkStatus();
}

void AbandonedPoints::Settle(const archive::Done& done) {
  // The deletions come first, because the store may be full.
  DeleteUnused([this, done](const absl::Status& permitted) {
    permitted.ok() ? PutUnwritten(done) : done(permitted);
  });
}

bool AbandonedPoints::IsUnused(const std::string& name) const {
  const auto attempt = attempts_.find(archive::StampOf(name).value_or(0));
  return archive::IsBundleName(name) && attempt != attempts_.end() &&
         !attempt->second.contains(name);
}

// Only a listing shows the bundles of leaders whose calls have failed.
void AbandonedPoints::DeleteUnused(const archive::Done& done) {
  constexpr size_t kBundlesAtOnce = 8;
  if (attempts_.empty()) return done(CheckRemaining({}));
  const auto unused = std::make_shared<std::vector<std::string>>();
  const auto visit = [this, unused](const object::ListedObject& each) {
    if (IsUnused(each.name)) unused->push_back(each.name);
  };
  const auto remove = [this, unused](size_t i, const archive::Done& end) {
    CHECK(IsUnused((*unused)[i])) << "O5: no point names a deleted bundle";
    context_->archive().Delete((*unused)[i], end);
  };
  const auto end = [this, unused, done](const absl::Status& deleted) {
    deletion_ = deleted;
    if (deleted.ok()) unused->clear();
    done(CheckRemaining(*unused));
  };
  context_->archive().List("bundles", visit, [=](const absl::Status& listed) {
    if (!listed.ok()) return done(listed);
    env::RunSteps(unused->size(), kBundlesAtOnce, remove, end);
  });
}

absl::Status AbandonedPoints::CheckRemaining(
    const std::vector<std::string>& undeleted) {
  std::set<std::optional<int64_t>> versions;
  for (const std::string& each : undeleted)
    versions.insert(archive::StampOf(each));
  const int count = uncommitted_ + static_cast<int>(versions.size());
  if (std::exchange(remaining_, count) < count) grown_at_ = context_->Now();
  return CheckRemainingAttempts(count, context_->Now() - grown_at_,
                                deletion_.ok() ? commit_ : deletion_);
}

}  // namespace barnabas::broker
