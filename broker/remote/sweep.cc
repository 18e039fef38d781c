#include "broker/remote/sweep.h"

#include <glog/logging.h>

#include <algorithm>

#include "metadata/config/effective.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr char kSweepProblem[] = "old objects are not deleted";
constexpr size_t kDeletionsAtOnce = 8;

}  // namespace

absl::Duration Sweep::IntervalOf(const image::ClusterImage& image) {
  return std::min(
      kIntervalMax,
      absl::Milliseconds(
          config::ClusterConfigOf(image).remote_restore_window_ms()));
}

int64_t Sweep::WindowMs() const {
  return config::ClusterConfigOf(context_->image()).remote_restore_window_ms();
}

archive::Window Sweep::RestoreWindow() const {
  return {context_->WallMs() - WindowMs(), context_->WallMs()};
}

void Sweep::ReadOwnCatalog(bool whole,
                           const archive::Result<archive::Catalog>& done) {
  context_->archive().ReadCatalog(
      whole, [=, this](absl::StatusOr<archive::Catalog> catalog) {
        if (!catalog.ok()) return done(catalog.status());
        if (!context_->clock->MayDeleteByAge())
          return done(MakeError(ErrorCode::kVersionMismatch,
                                "the clock of the broker is in doubt",
                                "check its time synchronisation"));
        const absl::Status owned = catalog->CheckOwner(context_->image());
        owned.ok() ? done(std::move(catalog)) : done(owned);
      });
}

void Sweep::LoadRule(const std::string& root, const archive::Catalog& catalog,
                     const archive::Result<Rule>& done) {
  const int64_t revoked =
      catalog.RevokedFrom(context_->image(), RestoreWindow());
  context_->archive().LoadPoint(root, [=, this](const auto& point) {
    if (!point.ok()) return done(point.status());
    context_->archive().Collect(
        *point, [=](const absl::StatusOr<archive::Inventory>& named) {
          if (!named.ok()) return done(named.status());
          const auto rule = std::make_shared<archive::GarbageRule>(
              archive::GarbageRuleOf(*archive::StampOf(root), **point, *named));
          rule->DropFrom(revoked);
          done(rule);
        });
  });
}

void Sweep::Tick(bool is_keeper) {
  if (running_) return proof_->NoteDelay(context_->Now() - began_);
  if (!is_keeper) {
    // It must verify the point at once if it becomes the keeper again.
    ended_ = -absl::InfiniteDuration();
    proof_->Reset();
    return context_->Note(kSweepProblem, absl::OkStatus());
  }
  absl::Duration pause = IntervalOf(context_->image());
  if (failures_ > 0)
    pause = DoubledDelay({absl::Milliseconds(500), pause}, failures_);
  const std::string point = context_->image().remote_store().point();
  pause = std::min(pause, proof_->PauseMax(point));
  if (std::exchange(context_->sweep_wanted, false)) {
    ended_ = -absl::InfiniteDuration();
    failures_ = 0;
  }
  if (context_->Now() < ended_ + pause || !context_->MayWrite() ||
      point.empty())
    return;
  running_ = true;
  began_ = context_->Now();
  proof_->Run(point, std::bind_front(&Sweep::OnVerified, this));
}

void Sweep::OnVerified(const absl::StatusOr<archive::Objects>& missing) {
  unproven_ = !missing.ok() || !missing->empty() || !proof_->has_read_all();
  spared_.clear();
  if (!missing.ok()) return End(absl::OkStatus());
  for (const auto& [name, size] : *missing) {
    const auto key = archive::PartitionOfObject(name);
    // Earlier points may be the only intact ones.
    if (!key.has_value()) return End(absl::OkStatus());
    spared_.push_back(*key);
  }
  FindGarbage();
}

void Sweep::FindGarbage() {
  ReadOwnCatalog(
      /*whole=*/true, [this](const absl::StatusOr<archive::Catalog>& catalog) {
        if (!catalog.ok()) return End(catalog.status());
        window_ms_ = WindowMs();
        const auto root =
            catalog->ChooseRoot(context_->image(), RestoreWindow());
        if (!root.has_value()) return End(absl::OkStatus());
        found_.set_root(root->ToString());
        LoadRule(found_.root(), *catalog,
                 [this](const absl::StatusOr<Rule>& rule) {
                   if (!rule.ok()) return End(rule.status());
                   rule_ = *rule;
                   for (const TopicPartition& key : spared_) rule_->Spare(key);
                   const auto visit = [this](const object::ListedObject& each) {
                     if (found_.names_size() < kNamesMax &&
                         rule_->IsGarbage(each.name))
                       found_.add_names(each.name);
                   };
                   context_->archive().List(
                       "", visit, [this](const absl::Status& status) {
                         status.ok() && !found_.names().empty() ? Confirm()
                                                                : End(status);
                       });
                 });
      });
}

void Sweep::Confirm() {
  const image::ClusterImage image = context_->image();
  if (image.totals().brokers == 1) return Delete();
  users_->AskAll(std::bind_front(&Sweep::ConfirmWithOneOf, this));
}

void Sweep::ConfirmWithOneOf(std::vector<BrokerId> others) {
  const image::ClusterImage image = context_->image();
  std::erase_if(others, [this](BrokerId id) {
    return id == context_->self || !users_->CanUseStore(id);
  });
  if (others.empty()) return End(NotYet("no second broker can confirm them"));
  RemoteCall call;
  *call.mutable_sweep() = found_;
  // It downloads the manifest of each partition.
  context_->Call(others[context_->Draw() % others.size()], call,
                 (image.totals().partitions + 1) * (64 * kKiB),
                 [this](const auto& answer) {
                   answer.ok() ? Delete() : End(answer.status());
                 });
}

void Sweep::Serve(const internal::v1::SweepCall& call,
                  const RemoteReply& reply) {
  ReadOwnCatalog(
      /*whole=*/true,
      [=, this](const absl::StatusOr<archive::Catalog>& catalog) {
        if (!catalog.ok()) return reply(catalog.status());
        const auto root = archive::PointName::Parse(call.root());
        if (!root.has_value() ||
            !catalog->PermitsRoot(*root, context_->image(), RestoreWindow()))
          return reply(NotYet("the restore window still needs earlier points"));
        LoadRule(call.root(), *catalog, [=](const absl::StatusOr<Rule>& rule) {
          if (!rule.ok()) return reply(rule.status());
          for (const std::string& name : call.names()) {
            if (!(*rule)->IsGarbage(name))
              return reply(NotYet(name + " is still needed"));
          }
          reply(RemoteAnswer());
        });
      });
}

void Sweep::Delete() {
  // The user may have raised the window during the listing, to keep a point.
  if (WindowMs() > window_ms_)
    return End(NotYet("the restore window has grown"));
  if (context_->image().version().value() >= rule_->revoked_from())
    return End(NotYet("the cluster has reached the revoked versions"));
  if (archive::StampOf(found_.root()) >
      archive::OldestPointInUse(context_->image()))
    return End(NotYet("the restore of a topic has begun"));
  context_->archive().Mark(
      archive::FloorName(*archive::StampOf(found_.root())),
      [this](const absl::Status& marked) {
        if (!marked.ok()) return End(marked);
        ReadOwnCatalog(/*whole=*/false, [this](const auto& catalog) {
          if (!catalog.ok()) return End(catalog.status());
          const auto remove = [this](size_t i, const archive::Done& done) {
            const std::string& name = found_.names(static_cast<int>(i));
            CHECK(name != found_.root() && rule_->IsGarbage(name))
                << "O5: a sweep deletes only garbage, but not " << name;
            context_->archive().Delete(name, done);
          };
          env::RunSteps(found_.names_size(), kDeletionsAtOnce, remove,
                        std::bind_front(&Sweep::End, this));
        });
      });
}

void Sweep::End(const absl::Status& status) {
  CHECK(running_) << "each sweep ends once";
  rule_ = nullptr;
  const size_t count = std::exchange(found_, {}).names_size();
  LOG_IF(INFO, status.ok() && count > 0)
      << "The sweep has deleted " << count << " objects from the store";
  if (status.ok() && count == kNamesMax) return FindGarbage();
  running_ = false;
  ended_ = context_->Now();
  failures_ = status.ok() && !unproven_ ? 0 : failures_ + 1;
  context_->Note(kSweepProblem, status);
}

}  // namespace barnabas::broker
