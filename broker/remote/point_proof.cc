#include "broker/remote/point_proof.h"

#include <glog/logging.h>

#include <algorithm>
#include <map>
#include <vector>

#include "absl/strings/str_cat.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr char kMissingProblem[] = "the store is damaged";
constexpr char kProofProblem[] = "the newest restore point is not verified";
constexpr absl::Duration kSlowProof = absl::Hours(3);

absl::Status DamageIn(const archive::Verified& verified) {
  if (verified.missing.empty()) return absl::OkStatus();
  const bool delays = std::any_of(
      verified.missing.begin(), verified.missing.end(), [](const auto& each) {
        return !archive::PartitionOfObject(each.first).has_value();
      });
  return remote::DamagedObject(absl::StrCat(
      "it lacks ", verified.missing.size(), " of ", verified.objects,
      " objects, such as ", archive::DamageText(verified.damage.front()),
      delays ? "; no old objects are deleted meanwhile"
             : "; the old objects of damaged partitions are not deleted"));
}

}  // namespace

void PointProof::TakeOver() {
  if (source_ != 0 && context_->damage().verdict().source() == source_) return;
  internal::v1::Verdict verdict;
  verdict.set_source(source_ = context_->Draw() | 1);
  *verdict.mutable_verification() = context_->damage().verdict().verification();
  context_->damage().SetVerdict(std::move(verdict));
}

void PointProof::Reset() {
  source_ = 0;
  missing_.clear();
  examined_.clear();
  unread_.clear();
  for (const char* each : {kProofProblem, kMissingProblem})
    context_->Note(each, absl::OkStatus());
}

void PointProof::Serve(const RemoteCall& call, RemoteAnswer* answer) {
  TakeOver();
  for (const std::string& name : call.damaged())
    context_->damage().Suspect(name);
  const std::set<std::string>& suspects = context_->damage().suspects();
  (*answer->mutable_verdict() = context_->damage().verdict())
      .mutable_suspects()
      ->Assign(suspects.begin(), suspects.end());
}

absl::Duration PointProof::PauseMax(const std::string& point) const {
  absl::Duration pause = absl::InfiniteDuration();
  for (const std::string& name : context_->damage().suspects()) {
    if (!examined_.contains(name) || (point != point_ && newer_.contains(name)))
      return absl::Seconds(1);
    // A broker with another store reports the same objects again and again.
    pause = absl::Minutes(1);
  }
  return pause;
}

void PointProof::NoteDelay(absl::Duration running_for) {
  if (running_for > kSlowProof) context_->Note(kProofProblem, SilentStore());
}

void PointProof::Run(const std::string& point,
                     const archive::Result<archive::Objects>& done) {
  TakeOver();
  const absl::Duration elapsed =
      std::min(absl::Hours(1),
               context_->Now() - std::exchange(allowed_at_, context_->Now()));
  allowance_ = std::min(
      context_->sizes.chunk_bytes,
      allowance_ + elapsed * context_->sizes.chunk_bytes / absl::Hours(1));
  point_ = point;
  examined_ = context_->damage().suspects();
  archive::VerifyScope scope{.point = point,
                             .read_bytes = allowance_,
                             .cursor = cursor_,
                             .seed = source_ / 2,
                             .suspects = examined_,
                             .marks = {object::kIdentityName},
                             .skips_unreadable = true};
  scope.suspects.insert(unread_.begin(), unread_.end());
  for (const auto& [name, size] : missing_) scope.suspects.insert(name);
  context_->archive().Verify(
      scope, [=, this](const absl::StatusOr<archive::Verified>& verified) {
        context_->Note(kProofProblem,
                       verified.ok() ? verified->error : verified.status());
        if (!verified.ok()) return done(verified.status());
        allowance_ -= verified->rotated_bytes;
        cursor_ = verified->cursor;
        Publish(*verified);
        on_missing_(missing_);
        Repair([=, this] { done(missing_); });
      });
}

void PointProof::Publish(const archive::Verified& verified) {
  TakeOver();
  KnownDamage& known = context_->damage();
  const archive::Objects earlier = std::exchange(missing_, verified.missing);
  unread_ = verified.unread;
  newer_ = verified.newer;
  for (const std::string& name : examined_) {
    if (!newer_.contains(name) && !unread_.contains(name)) known.Dismiss(name);
  }
  context_->Note(kMissingProblem, DamageIn(verified),
                 v1::HEALTH_KIND_REMOTE_DAMAGED);
  // Replicas most probably still have the records of the newest chunks.
  std::vector<v1::BackupDamage> damage = verified.damage;
  std::stable_sort(
      damage.begin(), damage.end(), [](const auto& a, const auto& b) {
        return archive::StampOf(a.object()) > archive::StampOf(b.object());
      });
  damage.resize(std::min(damage.size(), KnownDamage::kEntriesMax));
  internal::v1::Verdict verdict = known.verdict();
  verdict.mutable_damage()->Assign(damage.begin(), damage.end());
  if (damage.empty() && unread_.empty()) {
    v1::BackupVerification& success = *verdict.mutable_verification();
    success.set_time_ms(context_->WallMs());
    success.set_size_bytes(verified.bytes);
    success.set_read_bytes(verified.read_bytes);
  }
  known.SetVerdict(std::move(verdict));
  for (const std::string& name : unread_) {
    if (earlier.contains(name)) known.Suspect(name);
  }
}

void PointProof::Repair(const std::function<void()>& done) {
  const image::ClusterImage image = context_->image();
  std::map<TopicPartition, RemoteCall> calls;
  for (const auto& [name, size] : missing_) {
    const auto key = archive::PartitionOfObject(name);
    if (key.has_value() && !image.RemoteOf(*key).manifest().empty() &&
        calls[*key].damaged_size() < KnownDamage::kEntriesMax)
      calls[*key].add_damaged(name);
  }
  std::vector<std::pair<TopicPartition, BrokerId>> replicas;
  for (auto& [key, call] : calls) {
    const image::PartitionState& state = *image.FindPartition(key);
    call.set_partition(key.ToString());
    call.set_leader_epoch(state.leader_epoch.value());
    call.set_repair(true);
    for (const BrokerId id : state.isr) replicas.emplace_back(key, id);
  }
  // The next run finds what is still missing.
  const auto ask = [=, this](size_t i, const archive::Done& end) {
    const TopicPartition key = replicas[i].first;
    context_->Call(replicas[i].second, calls.at(key),
                   std::min(image.RemoteOf(key).size_bytes(), kGiB),
                   [=](const auto& answer) {
                     LOG_IF(WARNING, !answer.ok())
                         << "The objects of partition " << key
                         << " were not repaired: " << answer.status().message();
                     end(absl::OkStatus());
                   });
  };
  env::RunSteps(replicas.size(), 1, ask, [=, this](const absl::Status&) {
    if (!missing_.contains(object::kIdentityName) || !context_->MayWrite())
      return done();
    context_->archive().Mark(
        object::kIdentityName, [done](const absl::Status& marked) {
          LOG(WARNING) << "The store had lost " << object::kIdentityName
                       << "; writing it again gave " << marked;
          done();
        });
  });
}

}  // namespace barnabas::broker
