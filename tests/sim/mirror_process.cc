#include "tests/sim/mirror_process.h"

#include <algorithm>
#include <memory>

#include "proto/types/error.h"
#include "proto/types/error_proto.h"

namespace barnabas::sim {
namespace {

constexpr absl::Duration kMirrorLatencyMax = absl::Milliseconds(40);

absl::Status LostCall() { return absl::UnavailableError("the call was lost"); }

}  // namespace

void MirrorProcess::Heal() {
  paused_until_ = disturbed_until_ = Now();
  stalls_.clear();
}

bool MirrorProcess::Wait(absl::Duration time) {
  if (alive_) scheduler_->Suspend(time);
  while (alive_ && Now() < paused_until_)
    scheduler_->Suspend(std::min(paused_until_ - Now(), absl::Seconds(1)));
  return alive_;
}

void MirrorProcess::Say(const std::string& line) {
  if (alive_) scheduler_->Trace(name_, ": ", line);
}

void MirrorProcess::Warn(const std::string& subject, const absl::Status& why) {
  if (alive_) scheduler_->Trace(name_, ": ", subject, ": ", why.message());
}

bool MirrorProcess::Fails() {
  return Now() < disturbed_until_ && scheduler_->OneIn(8);
}

bool MirrorProcess::Travel(CallKind kind) {
  absl::Duration time = scheduler_->UpTo(kMirrorLatencyMax);
  if (stalls_.contains(kind) && scheduler_->OneIn(2)) {
    time += stalls_.extract(kind).mapped();
    Say(absl::StrCat("a call of kind ", static_cast<int>(kind), " stalls for ",
                     absl::FormatDuration(time)));
  }
  return Wait(time) && !Fails();
}

template <typename Effect>
auto MirrorProcess::Call(CallKind kind, const Effect& effect)
    -> decltype(effect()) {
  if (!Travel(kind)) return LostCall();
  auto result = effect();
  if (!Travel(kind)) return LostCall();
  return result;
}

template <typename Effect>
auto MirrorProcess::CallEach(CallKind kind, size_t count, const Effect& effect)
    -> decltype(effect()) {
  using Results = decltype(effect());
  auto results = Call(kind, [&] { return absl::StatusOr<Results>(effect()); });
  return results.ok() ? *std::move(results) : Results(count, results.status());
}

template <typename Effect>
auto MirrorProcess::Change(CallKind kind, const Effect& effect)
    -> decltype(effect()) {
  if (!alive_ || !Fails()) return Call(kind, effect);
  scheduler_->After(scheduler_->UpTo(kLatenessMax),
                    [effect] { effect().IgnoreError(); });
  Travel(kind);
  return LostCall();
}

absl::StatusOr<mirror::SourceTopics> MirrorProcess::Topics(
    const std::vector<std::string>& names, int32_t broker) {
  return Call(CallKind::kTopics,
              [&] { return source_->Topics(names, broker); });
}

std::vector<absl::StatusOr<mirror::SourceSettings>>
MirrorProcess::TopicSettings(const std::vector<std::string>& names,
                             int32_t broker) {
  return CallEach(CallKind::kTopics, names.size(),
                  [&] { return source_->TopicSettings(names, broker); });
}

std::vector<absl::StatusOr<int64_t>> MirrorProcess::Bounds(
    const std::vector<mirror::SourcePosition>& positions, mirror::Bound bound) {
  return CallEach(CallKind::kBounds, positions.size(),
                  [&] { return source_->Bounds(positions, bound); });
}

std::vector<absl::StatusOr<mirror::EpochEnd>> MirrorProcess::EndsOfEpochs(
    const std::vector<mirror::SourcePosition>& positions) {
  return CallEach(CallKind::kBounds, positions.size(),
                  [&] { return source_->EndsOfEpochs(positions); });
}

absl::StatusOr<mirror::Fetched> MirrorProcess::Fetch(
    const std::vector<mirror::SourcePosition>& positions,
    const mirror::FetchLimits& limits) {
  auto fetched =
      Call(CallKind::kFetch, [&] { return source_->Fetch(positions, limits); });
  if (fetched.ok() &&
      std::ranges::all_of(fetched->partitions, [](const auto& partition) {
        return partition.batches.empty();
      }))
    Wait(limits.wait);
  return fetched;
}

absl::StatusOr<mirror::SourceGroups> MirrorProcess::Groups(
    absl::FunctionRef<bool(const std::string&)> wants_group,
    absl::FunctionRef<bool(const std::string&)> wants_topic, bool stable) {
  return Call(CallKind::kGroups, [&] {
    return source_->Groups(wants_group, wants_topic, stable);
  });
}

absl::StatusOr<std::vector<v1::Acl>> MirrorProcess::Acls() {
  return Call(CallKind::kAcls, [&] { return source_->Acls(); });
}

absl::StatusOr<std::vector<v1::Quota>> MirrorProcess::Quotas() {
  return Call(CallKind::kAcls, [&] { return source_->Quotas(); });
}

absl::StatusOr<mirror::Settings> MirrorProcess::BrokerSettings() {
  return Call(CallKind::kAcls, [&] { return source_->BrokerSettings(); });
}

absl::Status MirrorProcess::CreateAcls(const std::vector<v1::Acl>& acls) {
  return Call(CallKind::kAcls, [&] { return source_->CreateAcls(acls); });
}

absl::Status MirrorProcess::DeleteAcls(const std::vector<v1::Acl>& acls) {
  return Call(CallKind::kAcls, [&] { return source_->DeleteAcls(acls); });
}

absl::StatusOr<v1::DescribedMirror> MirrorProcess::Describe() {
  return Call(CallKind::kDescribe, [&] { return target_->Describe(); });
}

absl::StatusOr<v1::AlterMirrorResponse> MirrorProcess::Alter(
    v1::AlterMirrorRequest request) {
  // M4 assumes this limit for the requests that state the age of a copy.
  const absl::Duration deadline =
      request.topics(0).age_ms() > 0
          ? Now() + MirrorSourceLog::kTombstoneRetention / 2
          : absl::InfiniteDuration();
  return Change(CallKind::kAlter, [this, request, deadline] {
    return Now() < deadline ? target_->Alter(request) : LostCall();
  });
}

mirror::Target::PendingAppend MirrorProcess::StartAppend(
    std::vector<v1::MirrorBatches> entries) {
  const bool sent = Travel(CallKind::kAppend);
  const auto answers = std::make_shared<std::map<size_t, v1::MirrorEnd>>();
  for (size_t i = 0; sent && i < entries.size(); ++i) {
    scheduler_->After(
        scheduler_->UpTo(Fails() ? kLatenessMax : kMirrorLatencyMax),
        [this, answers, i, entry = std::move(entries[i])] {
          (*answers)[i] = target_->Append(entry, Fails(), is_runner_);
        });
  }
  return
      [this, answers, count = entries.size(), due = Now() + kMirrorLatencyMax] {
        const bool answered = Wait(due - Now()) && !Fails();
        std::vector<v1::MirrorEnd> ends(count);
        for (size_t i = 0; i < count; ++i) {
          if (answered && answers->contains(i)) {
            ends[i] = answers->at(i);
          } else {
            *ends[i].mutable_error() = ToProto(LostCall());
          }
        }
        return ends;
      };
}

absl::StatusOr<std::vector<int64_t>> MirrorProcess::RetainedStarts(
    const v1::DescribedMirrorTopic& topic) {
  return Call(CallKind::kDescribe,
              [&] { return target_->RetainedStarts(topic); });
}

absl::StatusOr<v1::TransactionRef> MirrorProcess::TakeTransactionalId() {
  return Change(CallKind::kTakeId,
                [this] { return target_->TakeTransactionalId(); });
}

MirrorTarget::Refusals MirrorProcess::CommitOffsets(
    const mirror::GroupOffsets& offsets, v1::TransactionRef* transaction) {
  return Change(CallKind::kCommit, [this, offsets, owner = *transaction] {
    return target_->Commit(offsets, owner, is_runner_);
  });
}

absl::StatusOr<std::set<std::string>> MirrorProcess::GroupsWithMembers() {
  return Call(CallKind::kGroups, [&] { return target_->GroupsWithMembers(); });
}

}  // namespace barnabas::sim
