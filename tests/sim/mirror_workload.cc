#include "tests/sim/mirror_workload.h"

#include <algorithm>

namespace barnabas::sim {

MirrorWorkload::MirrorWorkload(MirrorScheduler* scheduler, Decisions* decisions,
                               MirrorSource* source)
    : scheduler_(scheduler), decisions_(decisions), source_(source) {
  // The largest start needs several appends of empty batches.
  constexpr int64_t kStarts[] = {0, 0, 1000, (int64_t{1} << 35) + 7};
  source_->AddPartition(&source_->Create("t0", /*compacted=*/false),
                        kStarts[decisions_->Draw(0, 4)]);
  source_->Create("t1", /*compacted=*/true);
  if (decisions_->Chance(0.5)) source_->Create("t2", /*compacted=*/false);
  SetMembers(true);
}

void MirrorWorkload::SetMembers(bool present) {
  for (const char* group : {"g0", "g1"})
    source_->groups()[group].has_members = present;
}

std::optional<MirrorWorkload::Place> MirrorWorkload::Choose(int64_t topic) {
  const auto partition = static_cast<int32_t>(decisions_->Draw(0, 6));
  MirrorSource::Topic* const found = source_->Find(absl::StrCat("t", topic));
  if (found == nullptr) return std::nullopt;
  return Place{found, partition % static_cast<int32_t>(found->logs.size())};
}

bool MirrorWorkload::TryProduce(const std::optional<Place>& place,
                                int64_t producer) {
  if (!place.has_value() || place->log().leader().broker < 0) return false;
  if (source_->Denies(place->topic->name)) {
    scheduler_->Count("refused producers");
    return false;
  }
  place->log().Produce(scheduler_->Draw(1, 4), producer);
  return true;
}

void MirrorWorkload::Process() {
  const std::optional<Place> input = Choose(1), output = Choose(2);
  MirrorSource::Group& group = source_->groups()["g1"];
  if (!group.has_members || !input.has_value() || !TryProduce(output, -1))
    return;
  group.active_at = scheduler_->now();
  source_->CommitOffset("g1", {"t1", input->partition},
                        input->log().StableEnd());
}

void MirrorWorkload::Hang(int64_t producer) {
  transactions_[producer].hangs_until =
      scheduler_->now() + scheduler_->UpTo(absl::Seconds(25));
}

void MirrorWorkload::Transact(int64_t producer) {
  Transaction& open = transactions_[producer];
  if (scheduler_->now() < open.hangs_until) return;
  if (decisions_->Chance(0.004)) return Hang(producer);
  if (open.commit.has_value()) return WriteMarker(producer);
  MirrorSource::Group& group = source_->groups()["g0"];
  if (!open.logs.empty() && decisions_->Chance(0.6)) {
    open.commit = decisions_->Chance(0.7);
    if (producer == 0 && group.has_members) open.input = Choose(0);
    if (!open.input.has_value()) return;
    open.input_offset = open.input->log().StableEnd();
    group.unstable_topic = "t0";
    group.active_at = scheduler_->now();
    return;
  }
  const auto place = Choose(producer == 0 ? 1 : decisions_->Draw(0, kTopics));
  if (TryProduce(place, producer) &&
      std::ranges::count(open.logs, &place->log()) == 0)
    open.logs.push_back(&place->log());
}

void MirrorWorkload::WriteMarker(int64_t producer) {
  Transaction& open = transactions_[producer];
  const bool commit = open.commit.value_or(true);
  if (open.input.has_value() && (open.logs.empty() || scheduler_->OneIn(2))) {
    if (commit && !open.input->topic->deleted)
      source_->CommitOffset("g0", {"t0", open.input->partition},
                            open.input_offset);
    source_->groups()["g0"].unstable_topic.clear();
    open.input.reset();
  } else {
    open.logs.back()->EndTransaction(producer, commit);
    open.logs.pop_back();
  }
  if (open.logs.empty() && !open.input.has_value()) open = {};
}

void MirrorWorkload::ChangeTopic(int64_t topic) {
  const std::string name = absl::StrCat("t", topic);
  MirrorSource::Topic* const found = source_->Find(name);
  if (found == nullptr) {
    if (decisions_->Chance(0.02) && decisions_->Take("create topic", topic))
      source_->Create(name, /*compacted=*/topic == 1);
  } else if (deletes_ && decisions_->Chance(0.0005)) {
    if (decisions_->Take("delete topic", topic)) source_->Delete(name);
  } else if (deletes_ && decisions_->Chance(0.002)) {
    if (!decisions_->Take("replace topic", topic)) return;
    // The new log soon reaches the end of the copy.
    MirrorSourceLog& log = source_->Create(name, found->compacted).logs[0];
    while (log.end() < found->logs[0].end() + 3) log.Produce(1);
  } else if (found->logs.size() < 3 && decisions_->Chance(0.002)) {
    if (decisions_->Take("add a partition to topic", topic))
      source_->AddPartition(found);
  }
}

void MirrorWorkload::ChangeLog(int64_t topic, const Place& place) {
  MirrorSourceLog& log = place.log();
  const auto takes = [&](double probability, const char* verb) {
    if (!decisions_->Chance(probability) ||
        !decisions_->Take(verb, topic, place.partition))
      return false;
    scheduler_->Trace(verb, " t", topic, "[", place.partition,
                      "] with offsets ", log.start(), " to ", log.end());
    return true;
  };
  const auto elect = [&](int64_t broker, int64_t lost_batches) {
    log.Elect(static_cast<int32_t>(broker), lost_batches, scheduler_->OneIn(4));
    source_->PublishMetadata();
  };
  if (place.topic->compacted && takes(0.08, "compact")) log.Compact();
  if (trims_ && takes(0.015, "trim"))
    log.Trim(log.end() - scheduler_->Draw(0, scheduler_->OneIn(2) ? 3 : 40));
  if (elects_ && takes(log.leader().broker < 0 ? 0.5 : 0.015, "elect in"))
    elect(scheduler_->Draw(-1, MirrorSource::kBrokers), 0);
  if (truncates_ && takes(0.003, "elect uncleanly in")) {
    const int64_t end = log.end();
    elect(0, scheduler_->Draw(1, 6));
    if (scheduler_->OneIn(2) && !source_->Denies(place.topic->name))
      while (log.end() < end) log.Produce(1);
  }
  if (damages_ && takes(0.004, "damage answers of"))
    log.Damage(scheduler_->Draw(1, 6));
  if (takes(0.005, "append during fetches of"))
    log.RaceWithFetches(scheduler_->Draw(1, 8));
}

void MirrorWorkload::Step() {
  const int64_t topic = decisions_->Draw(0, kTopics);
  ChangeTopic(topic);
  if (const auto place = Choose(topic)) ChangeLog(topic, *place);
  if (decisions_->Chance(0.002) && decisions_->Take("pause all applications"))
    idle_until_ = scheduler_->now() + scheduler_->UpTo(absl::Seconds(20));
  if (scheduler_->now() < idle_until_ || (slow_ && decisions_->Chance(0.7)))
    return;
  if (decisions_->Chance(0.2)) TryProduce(Choose(topic), -1);
  if (decisions_->Chance(0.1)) Process();
  if (decisions_->Chance(0.6))
    Transact(decisions_->Draw(0, std::ssize(transactions_)));
}

void MirrorWorkload::Heal() {
  SetMembers(false);
  for (int64_t producer = 0; producer < std::ssize(transactions_); ++producer) {
    const Transaction& open = transactions_[producer];
    while (!open.logs.empty() || open.input.has_value()) WriteMarker(producer);
  }
  for (MirrorSource::Topic& topic : source_->topics()) {
    for (MirrorSourceLog& log : topic.logs) {
      log.Damage(0);
      log.RaceWithFetches(0);
      if (log.leader().broker < 0) log.Elect(0, 0, /*lacks_trim=*/false);
      if (!topic.deleted && !source_->Denies(topic.name)) log.Produce(1);
    }
  }
  source_->PublishMetadata();
}

}  // namespace barnabas::sim
