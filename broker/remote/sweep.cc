#include "broker/remote/sweep.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "metadata/config/effective.h"
#include "metadata/image/image_parts.h"
#include "proto/types/backoff.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/callbacks.h"

namespace barnabas::broker {
namespace {

constexpr char kSweepProblem[] = "old objects are not deleted";
constexpr char kMissingProblem[] = "the store is damaged";
constexpr size_t kDeletionsAtOnce = 8;

bool HasPrefix(const archive::Objects& objects, const std::string& prefix) {
  const auto first = objects.lower_bound(prefix);
  return first != objects.end() && first->first.starts_with(prefix);
}

std::string OwnerText(const image::ClusterImage& image,
                      const std::string& name) {
  const image::TopicState* const topic = image.FindTopic(
      TopicId::Parse(name.substr(0, name.find('/'))).value_or(TopicId()));
  return topic == nullptr ? "" : " of topic " + topic->name;
}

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

void Sweep::LoadRule(const std::string& root,
                     const archive::Result<Rule>& done) {
  context_->archive().LoadPoint(root, [=, this](const auto& point) {
    if (!point.ok()) return done(point.status());
    context_->archive().Collect(
        *point, [=](absl::StatusOr<archive::Objects> named) {
          if (!named.ok()) return done(named.status());
          done(std::make_shared<archive::GarbageRule>(
              *archive::StampOf(root), **point, *std::move(named)));
        });
  });
}

void Sweep::Tick(bool is_keeper) {
  if (running_) return;
  if (!is_keeper) {
    missing_ = 0;
    for (const char* each : {kSweepProblem, kMissingProblem})
      context_->Note(each, absl::OkStatus());
    return;
  }
  absl::Duration pause = IntervalOf(context_->image());
  if (failures_ > 0)
    pause = DoubledDelay({absl::Milliseconds(500), pause}, failures_);
  const std::string point = context_->image().remote_store().point();
  if (std::exchange(context_->sweep_wanted, false)) {
    ended_ = -absl::InfiniteDuration();
    failures_ = 0;
  }
  if (context_->Now() < ended_ + pause || !context_->MayWrite() ||
      point.empty())
    return;
  running_ = true;
  FindMissing(point);
}

void Sweep::FindMissing(const std::string& point) {
  context_->archive().Verify(
      point,
      [this](const absl::StatusOr<archive::Archive::Verified>& verified) {
        if (!verified.ok()) return End(verified.status());
        const archive::Objects& missing = verified->missing;
        missing_ = std::ssize(missing);
        const absl::Status damage =
            missing.empty()
                ? absl::OkStatus()
                : remote::DamagedObject(absl::StrCat(
                      "it lacks ", missing_, " of ", verified->objects,
                      " objects, such as ", missing.begin()->first,
                      OwnerText(context_->image(), missing.begin()->first)));
        context_->Note(kMissingProblem, damage, v1::HEALTH_KIND_REMOTE_DAMAGED);
        on_missing_(missing);
        // Earlier points may be the only intact ones.
        damage.ok() ? FindGarbage() : Repair(missing, damage);
      });
}

void Sweep::Repair(const archive::Objects& missing,
                   const absl::Status& damage) {
  const image::ClusterImage image = context_->image();
  std::vector<std::pair<TopicPartition, BrokerId>> replicas;
  image.parts()->remote.ForEach(
      [&](const TopicPartition& key, const image::RemoteLink& each) {
        if (each->manifest().empty() ||
            !HasPrefix(missing, absl::StrCat(key.topic.ToString(), "/",
                                             key.partition.value(), "/")))
          return;
        for (const BrokerId id : image.FindPartition(key)->isr)
          replicas.emplace_back(key, id);
      });
  const auto ask = [=, this](size_t i, const archive::Done& done) {
    const TopicPartition key = replicas[i].first;
    RemoteCall call;
    call.set_partition(key.ToString());
    call.set_leader_epoch(image.FindPartition(key)->leader_epoch.value());
    call.set_repair(true);
    context_->Call(replicas[i].second, call,
                   std::min(image.RemoteOf(key).size_bytes(), kGiB),
                   [=](const auto& answer) {
                     // The next sweep finds what is still missing.
                     LOG_IF(WARNING, !answer.ok())
                         << "The objects of partition " << key
                         << " were not repaired: " << answer.status().message();
                     done(absl::OkStatus());
                   });
  };
  env::RunSteps(replicas.size(), 1, ask,
                [=, this](const absl::Status&) { End(damage); });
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
        LoadRule(found_.root(), [this](const absl::StatusOr<Rule>& rule) {
          if (!rule.ok()) return End(rule.status());
          rule_ = *rule;
          const auto visit = [this](const object::ListedObject& each) {
            if (found_.names_size() < kNamesMax && rule_->IsGarbage(each.name))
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
        LoadRule(call.root(), [=](const absl::StatusOr<Rule>& rule) {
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
  failures_ = status.ok() ? 0 : failures_ + 1;
  context_->Note(kSweepProblem, missing_ > 0 ? absl::OkStatus() : status);
}

}  // namespace barnabas::broker
