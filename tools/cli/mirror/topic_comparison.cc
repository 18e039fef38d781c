#include "tools/cli/mirror/topic_comparison.h"

#include <algorithm>
#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <thread>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "absl/types/span.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/mirror/compared_logs.h"
#include "tools/cli/output/progress.h"

namespace barnabas::cli {
namespace {

struct PartitionComparison {
  size_t topic = 0;
  mirror::SourcePosition position = {};
  ReadRange copy = {};
  ReadRange source = {};
  LogComparison comparison = {};
  absl::StatusOr<int64_t> equal = 0;
};

class TopicComparer {
 public:
  TopicComparer(const mirror::Link& link, client::Admin* admin,
                const mirror::CopiedTopics* topics, bool only_ends)
      : link_(link),
        only_ends_(only_ends),
        admin_(*admin),
        topics_(*topics),
        results_(topics->size()) {}

  absl::StatusOr<std::vector<ComparedTopic>> Run(
      Session& session, const client::ClientOptions& options) {
    RETURN_IF_ERROR(ListPartitions());
    ReadSourceExtents();
    int64_t total = 0;
    for (PartitionComparison& each : partitions_) {
      if (each.equal.ok()) total += ChooseRange(&each);
    }
    Progress progress(session.world().err, session.world().terminal,
                      "Comparing",
                      only_ends_ ? std::ssize(partitions_) : total);
    progress_ = session.flags().talk.quiet ? nullptr : &progress;
    CompareAll(options);
    progress_ = nullptr;
    for (const PartitionComparison& each : partitions_) {
      ComparedTopic& result = results_[each.topic];
      result.equal_records += each.equal.value_or(0);
      if (!each.equal.ok())
        result.errors.push_back(
            WithPrefix(each.equal.status(), each.position.name.ToString()));
    }
    return std::move(results_);
  }

 private:
  static constexpr size_t kFullThreads = 4;
  // Comparing ends mostly waits for answers, and delays a promotion.
  static constexpr size_t kEndThreads = 16;
  // With `only_ends`, so many partitions share their requests to the source.
  static constexpr size_t kSharedFetchMax = 32;
  static constexpr int32_t kEndFetchBytes = 128 * kKiB;
  static constexpr int32_t kFetchBytes = 4 * kMiB;
  // After so many reads have timed out, no further one is begun.
  static constexpr int kTimeoutsMax = 4;

  // Calls `work` with each index below `count` and the number of its thread.
  void InParallel(size_t count,
                  absl::FunctionRef<void(size_t, size_t)> work) const {
    std::atomic<size_t> next = 0;
    std::vector<std::thread> threads(std::min(count, thread_count()));
    for (size_t thread = 0; thread < threads.size(); ++thread) {
      threads[thread] = std::thread([&, thread] {
        for (size_t i = next++; i < count; i = next++) work(i, thread);
      });
    }
    for (std::thread& thread : threads) thread.join();
  }

  // Without this, each partition of an absent cluster would wait in turn.
  template <typename Read>
  auto UnlessGivenUp(const Read& read) -> decltype(read()) {
    if (timeouts_ >= kTimeoutsMax) {
      return MakeError(ErrorCode::kBrokerNotAvailable,
                       "not compared, because other partitions were unreadable",
                       "repeat the command when both clusters are healthy");
    }
    const absl::Duration begun = link_.host->Now();
    auto result = read();
    if (!result.ok() && CodeOf(result.status()) != ErrorCode::kCorruptRecord &&
        link_.host->Now() - begun >= kRepeatReadMax)
      ++timeouts_;
    return result;
  }

  // A broker with outdated metadata may lack a topic, so it asks several times.
  absl::StatusOr<mirror::SourceTopics> FindOriginals() {
    constexpr int kQuestionsMax = 4;
    mirror::SourceTopics found;
    int questions = 0;
    RETURN_IF_ERROR(
        RepeatRead(*link_.host, "reading the source", [&]() -> absl::Status {
          ASSIGN_OR_RETURN(found,
                           link_.source->Topics(mirror::NamesOf(topics_), -1));
          if (++questions == kQuestionsMax) return absl::OkStatus();
          for (const auto& [name, topic] : found) {
            if (!absl::IsPermissionDenied(topic.error))
              RETURN_IF_ERROR(topic.error);
          }
          return absl::OkStatus();
        }));
    return found;
  }

  absl::Status ListPartitions() {
    std::vector<absl::StatusOr<std::map<int32_t, ReadRange>>> copies(
        topics_.size());
    InParallel(topics_.size(), [&](size_t i, size_t) {
      copies[i] = UnlessGivenUp([&] {
        return CopyExtents(admin_, *link_.host, {topics_[i].name(), -1});
      });
    });
    ASSIGN_OR_RETURN(mirror::SourceTopics originals, FindOriginals());
    for (size_t i = 0; i < topics_.size(); ++i) {
      const std::string& name = topics_[i].name();
      const mirror::SourceTopic& found = originals[name];
      absl::Status status = found.error;
      if (status.ok() ? !mirror::IsOriginal(topics_[i], found)
                      : CodeOf(status) == ErrorCode::kUnknownTopic) {
        if (topics_[i].copy().state() == v1::MIRROR_STATE_PROMOTED) continue;
        status = MakeError(ErrorCode::kCorruptRecord,
                           "the source has deleted the original topic",
                           "choose `barnabas mirror failover` or `recopy`");
      }
      status.Update(copies[i].status());
      if (!status.ok()) {
        results_[i].errors.push_back(WithPrefix(status, name));
        continue;
      }
      int32_t& count = results_[i].source_partitions;
      for (; count < std::ssize(found.leaders); ++count) {
        partitions_.push_back({i,
                               {{name, count}, found.id, found.leaders[count]},
                               (*copies[i])[count]});
      }
    }
    return absl::OkStatus();
  }

  void ReadSourceExtents() {
    std::vector<mirror::SourcePosition> all;
    all.reserve(partitions_.size());
    for (const auto& each : partitions_) all.push_back(each.position);
    const auto starts = link_.source->Bounds(all, mirror::Bound::kLogStart);
    const auto ends = link_.source->Bounds(all, mirror::Bound::kStableEnd);
    InParallel(all.size(), [&](size_t i, size_t) {
      const absl::StatusOr<ReadRange> extent =
          starts[i].ok() && ends[i].ok()
              ? ReadRange{*starts[i], *ends[i]}
              : UnlessGivenUp([&] {
                  return SourceLog(link_, all[i], kFetchBytes).Extent();
                });
      if (extent.ok()) {
        partitions_[i].source = *extent;
      } else {
        partitions_[i].equal = extent.status();
      }
    });
  }

  // Returns the number of offsets to compare.
  int64_t ChooseRange(PartitionComparison* each) {
    const v1::MirrorTopic& stored = topics_[each->topic].copy();
    const bool promoted = stored.state() == v1::MIRROR_STATE_PROMOTED;
    const int32_t index = each->position.name.partition;
    const ReadRange source = each->source;
    int64_t end = each->copy.end;
    if (promoted)
      end = index < stored.final_ends_size() ? stored.final_ends(index) : 0;
    if (each->copy.end < end) {
      each->equal =
          MakeError(ErrorCode::kCorruptRecord,
                    "offset " + std::to_string(each->copy.end) +
                        ": the copy ends here, below its end at the promotion",
                    "barnabas cluster health");
    }
    const int64_t begin =
        std::min(end, std::max(source.begin, each->copy.begin));
    each->comparison = {.range = {begin, end},
                        .source_end = source.end,
                        .compacted = topics_[each->topic].compacted(),
                        .promoted = promoted,
                        .failed_over = stored.failed_over(),
                        .only_ends = only_ends_};
    ComparedTopic& result = results_[each->topic];
    result.trimmed += std::max<int64_t>(0, begin - source.begin);
    if (!stored.returned())
      result.uncopied +=
          std::max<int64_t>(0, source.end - std::max(end, source.begin));
    return end - begin;
  }

  void CompareAll(const client::ClientOptions& options) {
    std::vector<std::vector<PartitionComparison*>> groups;
    std::map<int32_t, size_t> last_of_leader;
    for (PartitionComparison& each : partitions_) {
      if (!each.equal.ok()) continue;
      const auto [last, first] =
          last_of_leader.try_emplace(each.position.leader.broker);
      if (first || !only_ends_ ||
          groups[last->second].size() == kSharedFetchMax) {
        last->second = groups.size();
        groups.emplace_back();
      }
      groups[last->second].push_back(&each);
    }
    // CompareLogs asks for the log start when it misses a record.
    const RangeReader::Options reading = {options, 2 * fetch_bytes(),
                                          [](const std::string&) {}};
    std::deque<RangeReader> readers;
    while (readers.size() < thread_count()) readers.emplace_back(reading);
    InParallel(groups.size(), [&](size_t i, size_t thread) {
      CompareGroup(groups[i], &readers[thread]);
    });
  }

  void CompareGroup(const std::vector<PartitionComparison*>& group,
                    RangeReader* reader) {
    std::deque<SourceLog> sources;
    for (const PartitionComparison* each : group)
      sources.emplace_back(link_, each->position, fetch_bytes());
    if (only_ends_ && timeouts_ < kTimeoutsMax) FetchEnds(group, &sources);
    for (PartitionComparison* each : group) {
      LogComparison comparison = each->comparison;
      int64_t reached = comparison.range.begin;
      if (!only_ends_) {
        comparison.on_progress = [&](int64_t offset) {
          if (offset > reached)
            Advance(offset - std::exchange(reached, offset));
        };
      }
      CopyLog copy(&admin_, reader, link_.host, each->position.name);
      each->equal = UnlessGivenUp(
          [&] { return CompareLogs(comparison, sources.front(), copy); });
      sources.pop_front();
      Advance(only_ends_ ? 1 : comparison.range.end - reached);
    }
  }

  void FetchEnds(const std::vector<PartitionComparison*>& group,
                 std::deque<SourceLog>* sources) {
    for (const bool head : {true, false}) {
      std::vector<mirror::SourcePosition> positions;
      for (const PartitionComparison* each : group) {
        const LogComparison& comparison = each->comparison;
        positions.push_back(each->position);
        positions.back().offset =
            (head ? comparison.Head() : comparison.Tail()).begin;
      }
      const absl::StatusOr<mirror::Fetched> fetched = link_.source->Fetch(
          positions, {kEndFetchBytes * kSharedFetchMax, kEndFetchBytes});
      // Each log then fetches by itself, and reports a lasting failure.
      if (!fetched.ok()) return;
      for (size_t i = 0; i < fetched->partitions.size(); ++i) {
        (*sources)[i].Offer(
            positions[i].offset,
            {{fetched->partitions[i]}, fetched->by_name, fetched->keeper});
      }
    }
  }

  void Advance(int64_t count) {
    const absl::MutexLock lock(&mutex_);
    done_ += count;
    if (progress_ != nullptr) progress_->Update(link_.host->Now(), done_);
  }

  size_t thread_count() const {
    return only_ends_ ? kEndThreads : kFullThreads;
  }
  int32_t fetch_bytes() const {
    return only_ends_ ? kEndFetchBytes : kFetchBytes;
  }

  const mirror::Link link_;
  const bool only_ends_;
  client::Admin& admin_;
  const mirror::CopiedTopics& topics_;

  // One thread at a time works on an element.
  std::vector<ComparedTopic> results_;
  std::vector<PartitionComparison> partitions_;
  std::atomic<int> timeouts_ = 0;

  absl::Mutex mutex_;
  Progress* progress_ ABSL_PT_GUARDED_BY(mutex_) = nullptr;
  int64_t done_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace

absl::StatusOr<std::vector<ComparedTopic>> CompareTopics(
    Session& session, const OpenMirror& open,
    const mirror::CopiedTopics& topics, bool only_ends) {
  if (topics.empty()) return std::vector<ComparedTopic>();
  const client::ClientOptions& options = open.target->options();
  ASSIGN_OR_RETURN(const auto admin, Connect(session, options));
  return TopicComparer(open.link(), admin.get(), &topics, only_ends)
      .Run(session, options);
}

}  // namespace barnabas::cli
