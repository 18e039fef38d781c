#include "tests/sim/queue_checker.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "broker/dispatch/led_partition.h"
#include "broker/queue/lease_token.h"
#include "proto/types/offsets_topic.h"
#include "proto/types/split_mix.h"

namespace barnabas::sim {
namespace {

// No answer of a leader takes longer to reach another broker.
constexpr absl::Duration kAnswerDelayMax = absl::Milliseconds(60);
// Each load rounds the due times to milliseconds.
constexpr absl::Duration kRounding = absl::Milliseconds(5);
// It is shorter than the interval at which a leader looks at its queues anyway.
constexpr absl::Duration kPunctuality = absl::Milliseconds(250);

// Whether `a` is known to have followed `b`.
bool Follows(const SimDelivery& a, const SimDelivery& b) {
  if (a.lease == 0 || b.lease == 0) return a.earliest > b.answered;
  return std::pair(a.load, a.lease) > std::pair(b.load, b.lease);
}

// Without the random part.
absl::Duration BackoffOf(const SimDelivery& delivery) {
  const queue::QueueSettings& settings = delivery.history->queue->settings;
  return absl::Milliseconds(
      std::min(settings.backoff_ms_min << (delivery.count - 1),
               settings.backoff_ms_max));
}

std::string LabelOf(const SimDelivery& delivery) {
  return absl::StrCat("delivery ", delivery.count, " (load ", delivery.load,
                      delivery.lease == 0 ? ", session " : ", lease ",
                      delivery.lease == 0
                          ? delivery.session
                          : int64_t{static_cast<uint32_t>(delivery.lease)},
                      ")");
}

}  // namespace

QueueChecker::QueueChecker(Deps deps, const std::vector<SimQueue>& queues,
                           const TopicPartition& letters,
                           const queue::PartitionLimits& limits)
    : deps_(std::move(deps)),
      limits_(limits),
      letters_(deps_.replicas, deps_.brokers, letters) {
  const TopicId topic = deps_.replicas->image().FindTopic(kOffsetsTopic)->id;
  for (int32_t i = 0; i < kSimOffsetsPartitions; ++i) {
    coordinators_.emplace_back(deps_.replicas, deps_.brokers,
                               TopicPartition{topic, PartitionIndex(i)});
  }
  for (const SimQueue& queue : queues) {
    for (const SimPartition& partition : queue.partitions) {
      histories_.push_back({&queue, partition});
      if (partition.flush == FlushMode::kOs) {
        log_starts_[partition.key] = Offset(0);
        continue;
      }
      const CommittedLog log(deps_.replicas, deps_.brokers, partition.key);
      histories_.back().log =
          &logs_.try_emplace(partition.key, log, partition.compacted)
               .first->second;
    }
  }
}

void QueueChecker::Break(const char* invariant, const QueueHistory& history,
                         Offset offset, const std::string& what) {
  deps_.violations->Break(
      absl::StrCat(invariant, ": queue ", history.queue->name, ", offset ",
                   offset.value(), " of ", history.partition.name, ": ", what));
}

void QueueChecker::Note(const QueueHistory& history,
                        const std::string& event) const {
  deps_.note(absl::StrCat(history.queue->name, " in ", history.partition.name,
                          ": ", event));
}

QueueHistory* QueueChecker::Find(std::string_view queue,
                                 const TopicPartition& key) {
  for (QueueHistory& history : histories_) {
    if (history.queue->name == queue && history.partition.key == key)
      return &history;
  }
  return nullptr;
}

std::shared_ptr<broker::Partition> QueueChecker::LeaderOf(
    const TopicPartition& key) const {
  const image::PartitionState& state =
      *deps_.replicas->image().FindPartition(key);
  for (const auto& broker : *deps_.brokers) {
    const auto replica = broker->up() ? broker->Find(key) : nullptr;
    if (replica != nullptr && replica->Serve(state.leader_epoch).ok())
      return replica;
  }
  return nullptr;
}

bool QueueChecker::IsEvicted(const QueueHistory& history, Offset offset) const {
  const auto leader = LeaderOf(history.partition.key);
  if (leader == nullptr) return false;
  const auto now = leader->Serve(std::nullopt);
  return now.ok() && offset >= now->log_start && offset < now->local_start;
}

void QueueChecker::CountIfEvicted(const char* event,
                                  const QueueHistory& history, Offset offset) {
  if (IsEvicted(history, offset)) ++named_counts_[event];
}

bool QueueChecker::IsPaused(const image::ClusterImage& image,
                            const SimQueue& queue) {
  const auto& own = image.Settings(image::ConfigScope::kGroup, queue.name);
  const auto found = own.find("queue.paused");
  return found != own.end() && found->second == "true";
}

void QueueChecker::WatchPauses() {
  for (const SimQueue* queue :
       {histories_.front().queue, histories_.back().queue}) {
    if (IsPaused(deps_.replicas->image(), *queue) &&
        std::all_of(deps_.brokers->begin(), deps_.brokers->end(),
                    [&](const auto& broker) {
                      return !broker->up() ||
                             IsPaused(broker->table().image(), *queue);
                    })) {
      if (paused_since_.try_emplace(queue, Now()).second)
        ++counts_[QueueCounts::kPause];
    } else {
      paused_since_.erase(queue);
    }
  }
}

void QueueChecker::OnTask() {
  WatchPauses();
  // The causes are read before their effects.
  absl::Status followed;
  for (auto& [key, log] : logs_) followed.Update(log.Follow());
  followed.Update(letters_.Follow([this](const record::BatchView& batch) {
    ForEachRecord(batch, [this](const auto& letter) { ReplayLetter(letter); });
  }));
  for (auto& [key, start] : log_starts_) {
    for (const auto& broker : *deps_.brokers) {
      const auto replica = broker->up() ? broker->Find(key) : nullptr;
      if (replica == nullptr || !replica->leader()->leading()) continue;
      if (const auto log = replica->Log(); log.ok())
        start = std::max(start, (*log)->facts().log_start);
    }
  }
  for (CommittedLog& log : coordinators_) {
    followed.Update(log.Follow(
        [this](const record::BatchView& batch) { ReplayProgress(batch); }));
  }
  if (!followed.ok())
    deps_.violations->Break(absl::StrCat("P4: ", followed.message()));
}

std::vector<SimDelivery*> QueueChecker::OnReceived(
    const SimQueue& queue, absl::Duration asked,
    const v1::ReceiveResponse& response) {
  std::vector<SimDelivery*> added;
  for (const v1::Delivery& each : response.deliveries()) {
    const queue::LeaseToken token =
        queue::LeaseToken::Parse(each.token()).value();
    QueueHistory* const history = Find(queue.name, token.partition);
    if (history == nullptr) {
      deps_.violations->Break(absl::StrCat("Q12: a worker of queue ",
                                           queue.name, " gets a record of ",
                                           each.topic()));
      break;
    }
    added.push_back(Add({.history = history,
                         .offset = token.offset,
                         .value = each.record().value(),
                         .count = each.delivery_count(),
                         .lease_time = absl::Milliseconds(each.lease_ms()),
                         .token = each.token(),
                         .lease = token.lease,
                         .load = history->LoadOf(token.lease),
                         .earliest = asked},
                        response.deliveries_size()));
    CheckDeposed(*added.back(), added.back()->load);
    if (each.last_delivery() !=
        (each.delivery_count() == queue.settings.deliveries_max)) {
      Break("Q5", *history, token.offset,
            LabelOf(*added.back()) + " has a wrong last_delivery");
    }
  }
  return added;
}

std::vector<SimDelivery*> QueueChecker::OnAcquired(
    const SimQueue& queue, int64_t session, BrokerNode& leader,
    absl::Duration asked, const broker::AcquiredBatches& answer) {
  if (answer.ranges.empty()) return {};
  QueueHistory& history = *Find(queue.name, answer.partition);
  std::map<Offset, std::string> values;
  record::BatchReader batches(answer.batches);
  while (const auto batch = batches.Next().value_or(std::nullopt)) {
    const bool intact = ForEachRecord(*batch, [&](const auto& view) {
      values[view.offset] = view.value.value_or("");
    });
    for (Offset offset = batch->header.base_offset;
         !intact && offset < batch->header.NextOffset(); offset = offset.Next())
      values[offset] = "";
  }
  // The answer names no lease. A copy of a call may have begun a load that the
  // leader does not know, but such a load has no writes.
  int64_t load = history.last_load();
  bool is_certain = false;
  if (const auto replica = leader.Find(answer.partition);
      replica != nullptr && replica->Serve(std::nullopt).ok()) {
    const LeaderEpoch epoch = replica->Serve(std::nullopt)->epoch;
    while (load >= 0 && history.loads[load].leader_epoch > epoch) --load;
    is_certain = load >= 0 && load == history.last_load() &&
                 history.loads[load].leader_epoch == epoch &&
                 history.stored.value.number() > 0;
  }
  size_t size = 0;
  for (const broker::AcquiredRange& range : answer.ranges)
    size += Distance(range.offsets.begin, range.offsets.end);
  std::vector<SimDelivery*> added;
  for (const broker::AcquiredRange& range : answer.ranges) {
    for (Offset offset = range.offsets.begin; offset < range.offsets.end;
         offset = offset.Next()) {
      added.push_back(
          Add({.history = &history,
               .offset = offset,
               .value = values.try_emplace(offset, kGap).first->second,
               .count = range.delivery_count,
               .lease_time = absl::Milliseconds(answer.lease_ms),
               .session = session,
               .load = is_certain ? load : -1,
               .earliest = asked},
              size));
      CheckDeposed(*added.back(), load);
    }
  }
  return added;
}

SimDelivery* QueueChecker::Add(SimDelivery given, size_t response_size) {
  SimDelivery& delivery = deliveries_.emplace_back(std::move(given));
  QueueHistory& history = *delivery.history;
  const queue::QueueSettings& settings = history.queue->settings;
  delivery.answered = Now();
  if (const auto paused = paused_since_.find(history.queue);
      paused != paused_since_.end() && delivery.earliest > paused->second)
    Break("Q11", history, delivery.offset, "it is delivered during a pause");
  // An ordered delivery waits for a write.
  if (!settings.ordered)
    delivery.earliest = std::max(delivery.earliest, Now() - kAnswerDelayMax);
  delivery.held_until = delivery.earliest + delivery.lease_time;
  if (deps_.note != nullptr) {
    Note(history, absl::StrCat("offset ", delivery.offset.value(), " has ",
                               LabelOf(delivery)));
  }
  fingerprint_ = SplitMix64(fingerprint_ ^ delivery.lease ^
                            static_cast<uint64_t>(delivery.offset.value()));
  ++counts_[QueueCounts::kDelivery];
  CountIfEvicted("evicted deliveries", history, delivery.offset);
  if (delivery.session != 0) ++counts_[QueueCounts::kSessionDelivery];
  if (delivery.count > 1) ++counts_[QueueCounts::kRedelivery];

  if (delivery.count < 1 || delivery.count > settings.deliveries_max ||
      (delivery.count == settings.deliveries_max && response_size > 1)) {
    Break(
        "Q5", history, delivery.offset,
        absl::StrCat(LabelOf(delivery), " of at most ", settings.deliveries_max,
                     " is in a response with ", response_size, " records"));
  }
  CheckContent(delivery);
  if (settings.ordered) CheckKeyOrder(delivery);
  std::vector<SimDelivery*>& all = history.records[delivery.offset].deliveries;
  if (delivery.load == history.last_load()) {
    CheckNotClosed(delivery);
    for (const SimDelivery* other : all) CheckAgainst(delivery, *other);
  }
  all.push_back(&delivery);
  return &delivery;
}

void QueueChecker::CheckContent(const SimDelivery& delivery) {
  using Kind = RecordHistory::Kind;
  const QueueHistory& history = *delivery.history;
  const Offset offset = delivery.offset;
  if (history.log == nullptr) return;
  const auto fail = [&](const char* what) {
    Break("Q8", history, offset,
          absl::StrCat(LabelOf(delivery), " has ", what));
  };
  if (offset >= history.log->end()) return fail("no committed record");
  const RecordHistory::Entry& entry = history.log->At(offset);
  if (entry.kind == Kind::kMarker) return fail("a marker");
  if (entry.kind == Kind::kMalformed && delivery.session == 0)
    return fail("a malformed record");
  if (history.queue->settings.read_committed &&
      (entry.kind == Kind::kOpen || entry.kind == Kind::kAborted))
    return fail("a record of an open or aborted transaction");
  if (delivery.value == kGap) return fail("an offset without a record");
  if (delivery.value != entry.value) fail("another value than the log");
}

void QueueChecker::CheckDeposed(const SimDelivery& delivery, int64_t load) {
  const QueueHistory& history = *delivery.history;
  if (load < 0) {
    return Break("Q2", history, delivery.offset,
                 LabelOf(delivery) + " precedes the commit of its load");
  }
  const absl::Duration late = delivery.earliest - history.loads[load].ended;
  if (late > absl::ZeroDuration()) ++counts_[QueueCounts::kDeposedDelivery];
  if (late <= broker::LedPartition::kConfirmationAge) return;
  Break("Q2", history, delivery.offset,
        absl::StrCat(LabelOf(delivery), " is from a leader that was deposed ",
                     absl::FormatDuration(late), " before"));
}

void QueueChecker::CheckNotClosed(const SimDelivery& delivery) {
  QueueHistory& history = *delivery.history;
  const QueueHistory::Record& record = history.records[delivery.offset];
  if (history.stored.IsClosed(delivery.offset) &&
      (record.closed < delivery.earliest || record.closed_in < delivery.load) &&
      !history.MayBeRevived(delivery.offset, delivery.earliest)) {
    Break("Q2", history, delivery.offset,
          LabelOf(delivery) + " has a record that is finished or dead");
  }
}

void QueueChecker::CheckAgainst(const SimDelivery& delivery,
                                const SimDelivery& other) {
  const QueueHistory& history = *delivery.history;
  const Offset offset = delivery.offset;
  if (history.MayBeRevived(offset, std::min(delivery.earliest, other.earliest)))
    return;
  const StoredProgress::Record* const loaded = history.loaded.Find(offset);
  const bool is_known =
      other.load == delivery.load ||
      (loaded != nullptr && other.lease != 0 && loaded->lease == other.lease);
  if (is_known && !other.given_up &&
      delivery.answered + kRounding < other.held_until &&
      other.answered + kRounding < delivery.held_until) {
    return Break("Q3", history, offset,
                 absl::StrCat(LabelOf(delivery), " begins ",
                              absl::FormatDuration(other.held_until - Now()),
                              " before the end of ", LabelOf(other)));
  }
  if (other.released > Now() || !Follows(delivery, other)) return;
  if (Now() + kRounding < other.due_earliest) {
    return Break("Q5", history, offset,
                 absl::StrCat(LabelOf(delivery), " is ",
                              absl::FormatDuration(other.due_earliest - Now()),
                              " early"));
  }
  if (punctual_in_ != deps_.replicas->image().version() ||
      history.queue->settings.ordered || other.load != delivery.load ||
      delivery.count != other.count + 1 || IsEvicted(history, offset))
    return;
  ++counts_[QueueCounts::kPunctualRedelivery];
  if (Now() <= other.due_latest + kPunctuality) return;
  Break("Q9", history, offset,
        absl::StrCat(LabelOf(delivery), " is ",
                     absl::FormatDuration(Now() - other.due_latest),
                     " late, although a worker waits"));
}

void QueueChecker::CheckKeyOrder(const SimDelivery& delivery) {
  const QueueHistory& history = *delivery.history;
  const StoredProgress& stored = history.stored;
  const Offset offset = delivery.offset;
  ++counts_[QueueCounts::kOrderedDelivery];
  if (offset >= history.log->end() ||
      history.MayBeRevived(offset, delivery.earliest))
    return;
  const StoredProgress::Record* const own = stored.Find(offset);
  if (offset >= stored.end() ||
      (own != nullptr &&
       history.RankOf(own->lease) < history.RankOf(delivery.lease))) {
    return Break("Q7", history, offset,
                 LabelOf(delivery) + " goes out before its lease is stored");
  }
  const std::optional<std::string>& key = history.log->At(offset).key;
  for (const auto& [earlier, record] : stored.unfinished) {
    if (earlier < offset && key.has_value() &&
        history.log->At(earlier).key == key &&
        !history.MayBeRevived(earlier, delivery.earliest)) {
      return Break("Q7", history, offset,
                   absl::StrCat(LabelOf(delivery), " passes offset ",
                                earlier.value(), ", which has the same key"));
    }
  }
}

QueueChecker::Sent QueueChecker::OnSettling(SimDelivery* delivery,
                                            queue::Action action,
                                            std::optional<int32_t> delay_ms) {
  using queue::Action;
  const QueueHistory& history = *delivery->history;
  if (deps_.note != nullptr) {
    Note(history,
         absl::StrCat("offset ", delivery->offset.value(), " gets action ",
                      static_cast<int>(action), " for ", LabelOf(*delivery)));
  }
  delivery->given_up |= action == Action::kRelease || action == Action::kReturn;
  delivery->accept_sent |= action == Action::kAccept;
  delivery->return_sent |= action == Action::kReturn;
  if (action == Action::kRelease) {
    delivery->due_earliest =
        std::min(delivery->due_earliest,
                 Now() + (delay_ms.has_value() ? absl::Milliseconds(*delay_ms)
                                               : BackoffOf(*delivery)));
  }
  const StoredProgress::Record* const stored =
      history.stored.Find(delivery->offset);
  const queue::LeaseId lease = stored == nullptr ? 0 : stored->lease;
  const bool is_stale =
      delivery->lease != 0 && delivery->lease != lease &&
      (delivery->load != history.last_load() ||
       history.RankOf(lease) > history.RankOf(delivery->lease));
  return {delivery, action, delay_ms, Now(), is_stale};
}

void QueueChecker::OnSettled(const Sent& sent, bool already_finished) {
  using queue::Action;
  SimDelivery& delivery = *sent.delivery;
  QueueHistory& history = *delivery.history;
  const Offset offset = delivery.offset;
  const bool closes = already_finished || sent.action == Action::kAccept ||
                      sent.action == Action::kReject;
  if (closes && !history.stored.IsClosed(offset) &&
      !history.MayBeRevived(offset, sent.at)) {
    return Break("Q2", history, offset,
                 absl::StrCat("the settlement of ", LabelOf(delivery),
                              " is answered, but not stored"));
  }
  // A share session is not told that a record was finished before.
  if (already_finished ||
      (delivery.session != 0 && history.stored.IsFinished(offset) && !closes))
    return;
  const std::vector<SimDelivery*>& all = history.records[offset].deliveries;
  const bool is_overtaken =
      delivery.lease != 0 &&
      std::any_of(all.begin(), all.end(), [&](const SimDelivery* other) {
        return other->load == history.last_load() &&
               other->answered < sent.at && Follows(*other, delivery);
      });
  if (sent.is_stale || is_overtaken) {
    return Break("Q4", history, offset,
                 LabelOf(delivery) + " is not the latest one, but settles it");
  }
  if (delivery.lease != 0 && delivery.load != history.last_load())
    ++counts_[QueueCounts::kInheritedLease];
  switch (sent.action) {
    case Action::kAccept:
      ++counts_[QueueCounts::kAccept];
      break;
    case Action::kReject:
      ++counts_[QueueCounts::kReject];
      break;
    case Action::kReturn:
      ++counts_[QueueCounts::kReturn];
      break;
    case Action::kExtend:
      ++counts_[QueueCounts::kExtension];
      delivery.held_until =
          std::max(delivery.held_until, sent.at + delivery.lease_time);
      break;
    case Action::kRelease:
      ++counts_[QueueCounts::kRelease];
      delivery.released = Now();
      delivery.due_latest = Now() + (sent.delay_ms.has_value()
                                         ? absl::Milliseconds(*sent.delay_ms)
                                         : BackoffOf(delivery) * 1.1);
      break;
    case Action::kSkip:
      break;
  }
}

void QueueChecker::OnSessionClosed(int64_t session) {
  for (SimDelivery& delivery : deliveries_)
    delivery.given_up |= delivery.session == session;
}

void QueueChecker::OnDescribed(const SimQueue& queue, absl::Duration asked,
                               const v1::DescribeQueueResponse& response) {
  const image::ClusterImage& image = deps_.replicas->image();
  for (const v1::QueueProgress& progress : response.partitions()) {
    const TopicPartition key{image.FindTopic(progress.topic())->id,
                             PartitionIndex(progress.partition())};
    if (Find(queue.name, key) == nullptr) continue;
    // A later leader may hold a call back until it has loaded the progress.
    if (progress.has_error() || image.FindPartition(key)->leader_epoch !=
                                    LeaderEpoch(progress.leader_epoch()))
      continue;
    for (Intervention& each : Find(queue.name, key)->interventions) {
      if (each.arrives_until < asked) each.ended = std::min(each.ended, Now());
    }
  }
}

std::string QueueChecker::FindUnfinished(const std::string& except) {
  for (const QueueHistory& history : histories_) {
    const std::string name = absl::StrCat("queue ", history.queue->name, " in ",
                                          history.partition.name);
    const auto leader = LeaderOf(history.partition.key);
    if (leader == nullptr) return name + " has no leader";
    const Offset end = leader->Serve(std::nullopt)->log_end;
    if (history.stored.end() != end) {
      return absl::StrCat(name, " stays at offset ",
                          history.stored.end().value(), " of ", end.value());
    }
    for (const auto& [offset, record] : history.stored.unfinished) {
      if (except.empty() || history.log == nullptr ||
          history.log->At(offset).value != except)
        return absl::StrCat(name, " does not finish offset ", offset.value());
    }
    for (const Intervention& each : history.interventions) {
      if (each.ended > Now()) return name + " cannot be described";
    }
  }
  return "";
}

void QueueChecker::CheckReplacedRecords() {
  const int64_t origin_ms =
      deps_.clock->WallMs() - absl::ToInt64Milliseconds(Now());
  for (QueueHistory& history : histories_) {
    if (history.log != nullptr) continue;
    const auto leader = LeaderOf(history.partition.key);
    std::string buffer;
    for (Offset next = leader->Serve(std::nullopt)->log_start;
         next < leader->high_watermark();) {
      const auto read = leader->Read(next, 1, nullptr, [&](size_t size) {
        buffer.resize(size);
        return buffer.data();
      });
      const record::BatchHeader header =
          record::BatchHeader::Parse(read.value().bytes).value();
      const absl::Duration produced =
          absl::Milliseconds(header.max_timestamp_ms - origin_ms);
      for (; next < header.NextOffset(); next = next.Next()) {
        // The others are below the start of the queue.
        const QueueHistory::Record& record = history.records[next];
        if (record.closed_in < 0 || record.closed + kRounding > produced)
          continue;
        return Break(
            "Q1", history, next,
            "the queue has only finished a lost record at this offset");
      }
    }
  }
}

}  // namespace barnabas::sim
