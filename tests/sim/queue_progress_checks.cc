// The part of QueueChecker that replays the stored progress and the dead
// letters. One write may combine any number of changes to a record.
#include <glog/logging.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "broker/group/group_records.h"
#include "proto/types/split_mix.h"
#include "tests/sim/queue_checker.h"

namespace barnabas::sim {
namespace {

constexpr char kRemovedFate[] = "removed";

std::string ProgressText(const StoredProgress& progress) {
  std::string text = absl::StrCat("write ", progress.value.number(), ": ",
                                  progress.value.end().ShortDebugString());
  for (const auto& [offset, record] : progress.unfinished) {
    absl::StrAppend(&text, " ", offset.value(), "=",
                    std::string(1, "wld"[static_cast<int>(record.state)]),
                    record.deliveries);
  }
  return text;
}

// Whether a worker has accepted a delivery that may have been the latest one.
bool IsAccepted(const QueueHistory& history,
                const std::vector<SimDelivery*>& deliveries, Offset offset) {
  const StoredProgress::Record* const stored = history.stored.Find(offset);
  const queue::LeaseId lease = stored == nullptr ? 0 : stored->lease;
  return std::any_of(
      deliveries.begin(), deliveries.end(), [&](const SimDelivery* each) {
        if (!each->accept_sent) return false;
        if (each->lease == 0)
          return each->load < 0 || each->load == history.last_load();
        return each->lease == lease ||
               (each->load == history.last_load() &&
                history.RankOf(each->lease) > history.RankOf(lease));
      });
}

// A broker also returns the records of a call that it cannot answer.
bool MayBeReturned(const StoredProgress::Record& stored,
                   const std::vector<SimDelivery*>& deliveries) {
  return (stored.state == queue::State::kLeased ||
          stored.cause == queue::Cause::kExpired) &&
         std::none_of(deliveries.begin(), deliveries.end(),
                      [&](const SimDelivery* each) {
                        return each->lease == stored.lease &&
                               !each->return_sent;
                      });
}

// Returns the recorded trim, or a higher log start that two in-sync replicas
// have.
Offset AgreedStart(const QueueChecker::Deps& deps, const TopicPartition& key) {
  const image::PartitionState& state =
      *deps.replicas->image().FindPartition(key);
  std::vector<Offset> starts;
  for (const auto& broker : *deps.brokers) {
    const auto replica = broker->up() ? broker->Find(key) : nullptr;
    if (replica == nullptr ||
        std::count(state.isr.begin(), state.isr.end(), broker->id()) == 0)
      continue;
    if (const auto log = replica->Log(); log.ok())
      starts.push_back((*log)->facts().log_start);
  }
  if (starts.size() < 2) return state.log_start;
  // A third replica may have joined since the leader has compared the starts.
  std::sort(starts.rbegin(), starts.rend());
  return std::max(state.log_start, starts[1]);
}

}  // namespace

void QueueChecker::ReplayProgress(const record::BatchView& batch) {
  if (batch.header.IsControl()) return;
  ForEachRecord(batch, [this](const record::RecordView& view) {
    const group::RecordKey key = group::DecodeKey(*view.key).value();
    const bool is_row = key.type == group::RecordType::kProgressRow;
    if (!is_row && key.type != group::RecordType::kProgress) return;
    const TopicPartition partition{*TopicId::Parse(key.name), key.partition};
    // LastingPhase has queues of its own.
    if (Find(key.group, partition) == nullptr) return;
    Replayed& replayed = replayed_[{key.group, partition}];
    const std::string value(view.value.value_or(""));
    if (!is_row) {
      // The rows of a write follow this record.
      ApplyChange(*Find(key.group, partition), replayed);
      CHECK(replayed.value.ParseFromString(value));
    } else if (value.empty()) {
      replayed.rows.erase(key.row);
    } else {
      CHECK(replayed.rows[key.row].ParseFromString(value));
    }
    replayed.changed = true;
  });
  for (auto& [place, replayed] : replayed_)
    ApplyChange(*Find(place.first, place.second), replayed);
}

void QueueChecker::ApplyChange(QueueHistory& history, Replayed& replayed) {
  if (!std::exchange(replayed.changed, false)) return;
  StoredProgress next{replayed.value, {}};
  for (const auto& [index, row] : replayed.rows) {
    for (const auto& run : row.runs()) {
      for (int32_t i = 0; i < run.count(); ++i) {
        next.unfinished[Offset(run.offset() + i)] = {
            static_cast<queue::State>(run.state()),
            static_cast<queue::Cause>(run.cause()), run.deliveries(),
            run.lease()};
      }
    }
  }
  fingerprint_ =
      SplitMix64(fingerprint_ ^ next.value.epoch() ^ next.unfinished.size());
  if (next.value.epoch() != history.stored.value.epoch()) {
    ++counts_[QueueCounts::kLoad];
    if (!history.loads.empty()) history.loads.back().ended = Now();
    history.loads.push_back(
        {next.value.epoch(), LeaderEpoch(next.value.leader_epoch())});
    history.loaded = next;
  }
  if (deps_.note != nullptr) {
    Note(history,
         absl::StrCat("load ", history.last_load(), " of leader epoch ",
                      next.value.leader_epoch(), ", ", ProgressText(next)));
  }
  if (replayed.rows.size() > 1) ++counts_[QueueCounts::kSecondRow];
  if (std::ssize(next.unfinished) >= limits_.unfinished_max)
    ++counts_[QueueCounts::kFullPartition];

  // A leader goes back before it does anything else.
  const image::RecordLoss& loss =
      deps_.replicas->image().FindPartition(history.partition.key)->loss;
  if (history.log == nullptr && loss != image::RecordLoss() &&
      next.value.number() == 1 && next.end() < history.stored.end()) {
    ++counts_[QueueCounts::kRewind];
    history.interventions.push_back(
        {.revived = {next.end(), kBeyondAllOffsets}, .ended = Now()});
  }
  CheckUnfinished(history, next);
  if (next.value.has_end()) CheckFinished(history, next);
  history.stored = std::move(next);
}

void QueueChecker::CheckUnfinished(QueueHistory& history,
                                   const StoredProgress& next) {
  const StoredProgress& stored = history.stored;
  if (next.end() < stored.end() && !history.MayBeRevived(next.end(), Now())) {
    return Break("Q2", history, next.end(),
                 absl::StrCat("the end goes back from ", stored.end().value(),
                              " without a reset or a recorded loss"));
  }
  for (const auto& [offset, now] : next.unfinished) {
    QueueHistory::Record& record = history.records[offset];
    if (next.IsDead(offset) && !stored.IsDead(offset)) {
      record.died = record.closed = Now();
      record.closed_in = history.last_load();
      record.requeued.reset();
    } else if (!next.IsDead(offset) && stored.IsClosed(offset)) {
      record.requeued = Now();
    }
    if (offset >= next.end())
      return Break("Q1", history, offset, "it is stored above the end");
    if (now.deliveries > history.queue->settings.deliveries_max)
      return Break("Q5", history, offset, "its count passes the limit");
    if (history.MayBeRevived(offset, Now())) continue;
    if (stored.IsFinished(offset) ||
        (stored.IsDead(offset) && !next.IsDead(offset)))
      return Break("Q2", history, offset, "it was finished or dead before");
    const StoredProgress::Record* const before = stored.Find(offset);
    if (before == nullptr) continue;
    const int32_t returned = MayBeReturned(*before, record.deliveries) ? 1 : 0;
    const int32_t delivered =
        now.lease != before->lease && now.cause != queue::Cause::kReturned ? 1
                                                                           : 0;
    if (now.deliveries >= before->deliveries - returned + delivered) continue;
    return Break("Q5", history, offset,
                 absl::StrCat("its count goes from ", before->deliveries,
                              " to ", now.deliveries,
                              delivered > 0 ? " with another delivery" : ""));
  }
}

Offset QueueChecker::RemovedBelow(const QueueHistory& history) {
  const TopicPartition& key = history.partition.key;
  return history.log == nullptr ? log_starts_.at(key)
                                : deps_.replicas->TrimRequested(key);
}

bool QueueChecker::IsPassed(const QueueHistory& history, Offset offset) {
  if (history.log == nullptr || offset >= history.log->end()) return false;
  const RecordHistory::Kind kind = history.log->At(offset).kind;
  if (kind == RecordHistory::Kind::kAborted &&
      history.queue->settings.read_committed) {
    ++counts_[QueueCounts::kAbortedRecord];
    return true;
  }
  if (!history.log->IsObsolete(offset))
    return kind == RecordHistory::Kind::kMarker;
  ++counts_[QueueCounts::kCompactedRecord];
  return true;
}

void QueueChecker::CheckFinished(QueueHistory& history,
                                 const StoredProgress& next) {
  const StoredProgress& stored = history.stored;
  const queue::QueueSettings& settings = history.queue->settings;
  const bool is_start = !stored.value.has_end();
  if (is_start && settings.start.kind == config::StartRule::Kind::kLatest) {
    history.start = next.end();
    return;
  }
  std::vector<Offset> candidates;
  for (const auto& [offset, record] : stored.unfinished)
    candidates.push_back(offset);
  for (Offset each = stored.end(); each < next.end(); each = each.Next())
    candidates.push_back(each);
  Offset reset_to(0);
  for (const Intervention& each : history.interventions) {
    if (each.ended >= Now()) reset_to = std::max(reset_to, each.finished_below);
  }
  const bool has_letters = !settings.dead_letter_topic.empty();
  int64_t removed = next.value.end().removed() - stored.value.end().removed();
  int64_t given_up =
      next.value.end().dead_letters() - stored.value.end().dead_letters();
  counts_[QueueCounts::kRemovedRecord] += removed;
  // The next leader may have the records of a trim that is not recorded yet.
  const Offset log_start =
      is_start || history.log == nullptr
          ? RemovedBelow(history)
          : std::min(RemovedBelow(history),
                     AgreedStart(deps_, history.partition.key));

  for (const Offset offset : candidates) {
    if (!next.IsFinished(offset)) continue;
    QueueHistory::Record& record = history.records[offset];
    record.closed = Now();
    record.closed_in = history.last_load();
    if (offset < reset_to) {
      record.fate = "skipped by a reset";
    } else if (stored.IsDead(offset) &&
               record.letter_committed >= record.died) {
      record.fate = "dead letters";
    } else if (stored.IsDead(offset) && !history.MayBeRevived(offset, Now())) {
      return Break("Q6", history, offset, "it is finished without a letter");
    } else if (IsAccepted(history, record.deliveries, offset)) {
      record.fate = "accepted";
    } else if (IsPassed(history, offset)) {
      record.fate = "aborted or compacted";
      CheckNotRequeued(history, offset);
    } else if (offset < log_start && (is_start || --removed >= 0)) {
      record.fate = is_start ? "older than their queue" : kRemovedFate;
      CheckNotRequeued(history, offset);
    } else if (!has_letters && --given_up >= 0) {
      record.fate = "given up without a dead-letter topic";
    } else {
      record.fate = nullptr;
    }
    record.requeued.reset();
    if (record.fate != nullptr) continue;
    if (has_letters && given_up > 0)
      return Break("Q6", history, offset, "it is finished, but was not dead");
    if (std::any_of(record.deliveries.begin(), record.deliveries.end(),
                    [](const auto* each) { return each->accept_sent; }) &&
        next.value.end().accepted() > stored.value.end().accepted())
      return Break("Q4", history, offset, "an earlier delivery finishes it");
    return Break("Q1", history, offset, "it is finished without a cause");
  }
}

void QueueChecker::CheckNotRequeued(const QueueHistory& history,
                                    Offset offset) {
  const std::optional<absl::Duration> requeued =
      history.records.at(offset).requeued;
  if (requeued.has_value() && !history.MayBeReset(*requeued) &&
      !history.queue->settings.dead_letter_topic.empty())
    Break("Q10", history, offset, "it was requeued, and ends without a letter");
}

std::string QueueChecker::FindUnreportedRemoval() const {
  const auto& losses = deps_.replicas->image().reported_losses();
  for (const QueueHistory& history : histories_) {
    const std::string subject = "queue " + history.queue->name;
    const bool has_lost =
        history.stored.value.end().removed() > 0 ||
        std::any_of(
            history.records.begin(), history.records.end(),
            [](const auto& each) { return each.second.fate == kRemovedFate; });
    if (has_lost &&
        std::none_of(losses.begin(), losses.end(), [&](const auto& loss) {
          return loss.subject() == subject &&
                 loss.message().ends_with(history.partition.name);
        }))
      return absl::StrCat("health does not report that ", subject,
                          " has lost jobs of ", history.partition.name,
                          " (Q10)");
  }
  return "";
}

void QueueChecker::CheckAccount(const std::string& when) {
  for (QueueHistory& history : histories_) {
    const Offset end =
        history.log == nullptr ? history.stored.end() : history.log->end();
    for (Offset offset = history.start; offset < end; offset = offset.Next()) {
      if (history.log != nullptr &&
          history.log->At(offset).kind == RecordHistory::Kind::kMarker)
        continue;
      const char* const fate = history.stored.IsFinished(offset)
                                   ? history.records[offset].fate
                                   : "still waiting";
      if (fate == nullptr)
        return Break("Q10", history, offset, "the account lacks this job");
      ++named_counts_[absl::StrCat("jobs ", when, " (", fate, ")")];
    }
  }
}

void QueueChecker::ReplayLetter(const record::RecordView& letter) {
  std::map<std::string, std::string> headers;
  for (const record::HeaderView& header : letter.headers)
    headers[std::string(header.name)] = header.value.value_or("");
  int32_t partition = 0;
  int64_t number = 0;
  CHECK(absl::SimpleAtoi(headers["__dlq.errors.partition"], &partition));
  CHECK(absl::SimpleAtoi(headers["__dlq.errors.offset"], &number));
  QueueHistory& history =
      *Find(headers["__dlq.errors.group"],
            {*TopicId::Parse(headers["barnabas.dlq.topic.id"]),
             PartitionIndex(partition)});
  const Offset offset(number);
  QueueHistory::Record& record = history.records[offset];
  record.letter_committed = Now();
  if (deps_.note != nullptr)
    Note(history, absl::StrCat("offset ", number, " has a letter"));
  ++counts_[QueueCounts::kLetter];
  if (headers["barnabas.dlq.cause"] == "removed")
    ++counts_[QueueCounts::kRemovedLetter];
  CountIfEvicted("evicted letters", history, offset);
  if (record.died > Now())
    return Break("Q6", history, offset, "its letter precedes its dead state");
  if (history.log == nullptr) return;
  const RecordHistory::Entry& entry = history.log->At(offset);
  const bool is_malformed = entry.kind == RecordHistory::Kind::kMalformed;
  if (is_malformed) ++counts_[QueueCounts::kMalformedRecord];
  if (!history.queue->settings.copies_records) return;
  const auto omitted = headers.find("barnabas.dlq.omitted");
  if (omitted == headers.end()) {
    if (letter.key == entry.key && letter.value == entry.value) return;
    return Break("Q6", history, offset, "its letter has another content");
  }
  ++counts_[QueueCounts::kLetterWithoutContent];
  if (is_malformed || entry.value.size() >= kLetterBytesMax ||
      history.log->IsObsolete(offset) || offset < RemovedBelow(history))
    return;
  Break("Q6", history, offset,
        "its letter lacks the content: " + omitted->second);
}

}  // namespace barnabas::sim
