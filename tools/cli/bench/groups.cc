#include "tools/cli/bench/groups.h"

#include <algorithm>
#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "client/admin/group_admin.h"
#include "client/group/group_consumer.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "storage/env/random.h"
#include "tools/cli/bench/commands.h"
#include "tools/cli/bench/results.h"
#include "tools/cli/bench/rounds.h"
#include "tools/cli/bench/run_threads.h"
#include "tools/cli/bench/topic_flags.h"
#include "tools/cli/bench/watch.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr absl::Duration kMemberPollStep = absl::Milliseconds(200);
// With --verify, a member is replaced at this interval, on average.
constexpr absl::Duration kRejoinInterval = absl::Seconds(2);

// Returns the committed offsets in a topic by partition.
absl::StatusOr<std::map<int32_t, int64_t>> StoredOffsets(
    client::GroupAdmin& admin, const std::string& group,
    const std::string& topic) {
  v1::GetOffsetsRequest request;
  request.set_group(group);
  request.add_topics()->set_topic(topic);
  ASSIGN_OR_RETURN(const auto reply, admin.GetOffsets(request));
  std::map<int32_t, int64_t> offsets;
  for (const v1::GroupOffset& one : reply.offsets()) {
    offsets[one.partition()] = one.offset();
  }
  return offsets;
}

class GroupRun {
 public:
  GroupRun(const env::Clock* clock, client::GroupAdmin* admin,
           const GroupLoad* group, const ConsumeLoad* load,
           std::map<int32_t, int64_t> stored)
      : clock_(*clock),
        admin_(*admin),
        group_(*group),
        load_(*load),
        acknowledged_(std::move(stored)) {
    for (const auto& [partition, offset] : acknowledged_) {
      verifier_.Begin(partition, offset);
    }
  }

  absl::StatusOr<BenchResult> Run(size_t members) {
    RETURN_IF_ERROR(RunThreads(members, [&](size_t index) {
      absl::Status status;
      for (size_t turns = index + 1; status.ok() && !Finished();
           turns = members) {
        status = RunMember(group_.verify ? kRejoinInterval * turns
                                         : absl::InfiniteDuration());
      }
      if (!status.ok()) failed_ = true;
      return status;
    }));
    if (group_.verify) RETURN_IF_ERROR(CheckStored());
    absl::MutexLock lock(&mutex_);
    BenchResult result{.run = figures_};
    if (group_.verify) result.group_verdict = verifier_.verdict();
    return result;
  }

 private:
  absl::Duration Elapsed() const { return clock_.Monotonic() - begin_; }

  bool Finished() {
    if (failed_ || load_.oversight.Cancelled()) return true;
    absl::MutexLock lock(&mutex_);
    if (load_.records > 0 && figures_.records >= load_.records) return true;
    if (group_.duration.has_value()) return Elapsed() >= *group_.duration;
    return load_.records == 0 && at_end_.size() >= load_.partitions.size();
  }

  client::GroupListener Listener() {
    client::GroupListener listener;
    listener.on_assigned = [this](const auto& partitions, const std::string&) {
      absl::MutexLock lock(&mutex_);
      verifier_.verdict().assignments += std::ssize(partitions);
    };
    listener.on_reset = [this](const client::PositionReset& reset) {
      absl::MutexLock lock(&mutex_);
      // Any other reset skips or repeats records.
      if (acknowledged_.contains(reset.partition.partition)) return;
      verifier_.Begin(reset.partition.partition, reset.new_offset);
      acknowledged_[reset.partition.partition] = -1;
    };
    return listener;
  }

  absl::Status RunMember(absl::Duration lifetime) {
    client::GroupConsumerOptions options;
    options.consumer = load_.consumer;
    options.group = group_.group;
    options.start = load_.partitions.front().second;
    options.auto_commit = !group_.verify;
    options.listener = Listener();
    ASSIGN_OR_RETURN(const auto consumer,
                     client::GroupConsumer::Create(options));
    RETURN_IF_ERROR(consumer->Subscribe({load_.topic}));
    const absl::Duration leave_at = Elapsed() + lifetime;
    while (!Finished()) {
      ASSIGN_OR_RETURN(const auto polled, consumer->Poll(kMemberPollStep));
      if (!polled.troubles.empty()) return polled.troubles.front().status;
      Count(polled);
      if (polled.batches.empty()) {
        RETURN_IF_ERROR(CheckPatience(consumer->facts().joined));
      } else if (group_.verify) {
        RETURN_IF_ERROR(VerifyAndCommit(*consumer, polled));
        if (Elapsed() >= leave_at) break;
      }
    }
    return consumer->Close(load_.patience);
  }

  void Count(const client::PollOutcome& polled) {
    ConsumeReport report;
    for (const auto& batch : polled.batches) report.Add(*batch);
    absl::MutexLock lock(&mutex_);
    at_end_.insert(polled.at_end.begin(), polled.at_end.end());
    if (report.records == 0) return;
    figures_.records += report.records;
    figures_.bytes += report.bytes;
    figures_.elapsed = Elapsed();
    figures_.first = figures_.first.value_or(figures_.elapsed);
    load_.oversight.progress->store(figures_.records);
  }

  absl::Status CheckPatience(const absl::Status& joined) {
    absl::MutexLock lock(&mutex_);
    if (Elapsed() - figures_.elapsed <= load_.patience) return absl::OkStatus();
    RETURN_IF_ERROR(WithPrefix(joined, "cannot join the group"));
    return MakeError(
        ErrorCode::kRequestTimedOut,
        absl::StrCat("no record of topic \"", load_.topic, "\" arrived for ",
                     absl::FormatDuration(load_.patience)),
        "barnabas group lag GROUP");
  }

  absl::Status VerifyAndCommit(client::GroupConsumer& consumer,
                               const client::PollOutcome& polled) {
    std::map<int32_t, int64_t> read;
    for (const auto& batch : polled.batches) {
      absl::MutexLock lock(&mutex_);
      for (const record::RecordView& record : batch->records()) {
        verifier_.Read(batch->partition(), record.offset.value());
        read[batch->partition()] = record.offset.value() + 1;
      }
    }
    // The next commit would hide the loss of the last one.
    RETURN_IF_ERROR(CheckStored());
    const absl::Status status = consumer.Commit();
    // A removed member joins again, and the records are read again.
    if (absl::IsAborted(status) ||
        CodeOf(status) == ErrorCode::kUnknownMember) {
      return absl::OkStatus();
    }
    RETURN_IF_ERROR(status);
    const int32_t coordinator = consumer.facts().coordinator_id;
    absl::MutexLock lock(&mutex_);
    for (const auto& [partition, offset] : read) {
      verifier_.Acknowledged(partition, offset);
      acknowledged_[partition] = std::max(acknowledged_[partition], offset);
    }
    if (coordinator_.value_or(coordinator) != coordinator) {
      ++verifier_.verdict().coordinator_moves;
    }
    coordinator_ = coordinator;
    return absl::OkStatus();
  }

  absl::Status CheckStored() {
    const std::map<int32_t, int64_t> expected = [this] {
      absl::MutexLock lock(&mutex_);
      return acknowledged_;
    }();
    ASSIGN_OR_RETURN(const auto stored,
                     StoredOffsets(admin_, group_.group, load_.topic));
    absl::MutexLock lock(&mutex_);
    for (const auto& [partition, offset] : expected) {
      const auto at = stored.find(partition);
      verifier_.Stored(partition, at == stored.end() ? -1 : at->second, offset);
    }
    return absl::OkStatus();
  }

  const env::Clock& clock_;
  client::GroupAdmin& admin_;
  const GroupLoad& group_;
  const ConsumeLoad& load_;
  const absl::Duration begin_ = clock_.Monotonic();

  std::atomic<bool> failed_ = false;
  absl::Mutex mutex_;
  Figures figures_ ABSL_GUARDED_BY(mutex_) = {.work = "consume"};
  std::set<client::ConsumerPartition> at_end_ ABSL_GUARDED_BY(mutex_);
  GroupVerifier verifier_ ABSL_GUARDED_BY(mutex_);
  // By partition; -1 if reading has begun without a commit.
  std::map<int32_t, int64_t> acknowledged_ ABSL_GUARDED_BY(mutex_);
  std::optional<int32_t> coordinator_ ABSL_GUARDED_BY(mutex_);
};

struct CommitFlags {
  TopicFlags topic;
  ResultFiles files;
  int64_t calls = 1000;
  int64_t groups = 1;
  int64_t clients = 1;
  int64_t rounds = 1;
  bool keep = false;
};

// The groups of `bench commit`. Each belongs to one client.
class CommitRun {
 public:
  CommitRun(Session* session, client::GroupAdmin* admin,
            const CommitFlags* flags, int32_t partitions)
      : session_(*session),
        admin_(*admin),
        flags_(*flags),
        partitions_(partitions),
        offsets_(std::max(flags->groups, flags->clients)) {}

  absl::StatusOr<Figures> Measure() {
    // The first commit in a cluster waits until the internal topic exists.
    RETURN_IF_ERROR(Commit(0));
    Watch watch(&session_, "committing", flags_.calls * partitions_);
    const RunControl control = watch.oversight();
    const env::Clock& clock = session_.clock();
    env::Histogram latency_ns;
    const absl::Duration begin = clock.Monotonic();
    RETURN_IF_ERROR(RunThreads(flags_.clients, [&](size_t client) {
      size_t group = client;
      for (size_t call = client; call < flags_.calls && !control.Cancelled();
           call += flags_.clients) {
        const absl::Duration sent = clock.Monotonic();
        RETURN_IF_ERROR(Commit(group));
        latency_ns.Record(absl::ToInt64Nanoseconds(clock.Monotonic() - sent));
        *control.progress += partitions_;
        group += flags_.clients;
        if (group >= offsets_.size()) group = client;
      }
      return absl::OkStatus();
    }));
    return Figures{.work = "commit",
                   .records = *control.progress,
                   .elapsed = clock.Monotonic() - begin,
                   .latency_ns = latency_ns.Snapshot()};
  }

  absl::Status DeleteGroups() {
    for (size_t group = 0; group < offsets_.size(); ++group) {
      if (offsets_[group] == 0) continue;
      v1::DeleteGroupRequest request;
      request.set_group(absl::StrCat(prefix_, group));
      RETURN_IF_ERROR(
          WithPrefix(admin_.DeleteGroup(request).status(),
                     absl::StrCat("cannot delete the groups ", prefix_, "*")));
    }
    return absl::OkStatus();
  }

 private:
  absl::Status Commit(size_t group) {
    v1::CommitOffsetsRequest request;
    request.set_group(absl::StrCat(prefix_, group));
    for (int32_t partition = 0; partition < partitions_; ++partition) {
      v1::GroupOffset* offset = request.add_offsets();
      offset->set_topic(flags_.topic.topic);
      offset->set_partition(partition);
      offset->set_offset(offsets_[group] + 1);
    }
    ASSIGN_OR_RETURN(const auto reply, admin_.CommitOffsets(request));
    ++offsets_[group];
    return reply.refused().empty() ? absl::OkStatus()
                                   : FromProto(reply.refused(0).error());
  }

  Session& session_;
  client::GroupAdmin& admin_;
  const CommitFlags& flags_;
  const int32_t partitions_;
  // New names, so that no offsets of an application are overwritten.
  const std::string prefix_ =
      absl::StrCat("bench-commit-", absl::Hex(env::RandomSeed() >> 32), "-");

  // The last offset that each group has committed.
  std::vector<int64_t> offsets_;
};

absl::Status RunCommits(Session& session, const CommitFlags& flags) {
  RETURN_IF_ERROR(CheckFiles(flags.files));
  ASSIGN_OR_RETURN(const int32_t partitions,
                   PrepareTopic(session, flags.topic));
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  CommitRun run(&session, admin.get(), &flags, partitions);
  absl::Status status = [&]() -> absl::Status {
    std::vector<Round> rounds;
    do {
      ASSIGN_OR_RETURN(rounds.emplace_back().run, run.Measure());
    } while (rounds.size() < flags.rounds && !session.interrupt().Raised());
    return ShowResult(session, MiddleOf(std::move(rounds)), flags.files);
  }();
  if (!flags.keep) status.Update(run.DeleteGroups());
  return status;
}

}  // namespace

absl::StatusOr<std::string> TopicOfGroup(Session& session,
                                         const std::string& group) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  v1::GetOffsetsRequest request;
  request.set_group(group);
  ASSIGN_OR_RETURN(const auto reply, admin->GetOffsets(request));
  std::set<std::string> topics;
  for (const v1::GroupOffset& one : reply.offsets()) topics.insert(one.topic());
  if (topics.size() == 1) return *topics.begin();
  return UsageError(
      absl::StrCat("TOPIC is missing, and the group has offsets in ",
                   topics.size(), " topics"),
      "barnabas bench consume TOPIC -g GROUP");
}

absl::StatusOr<BenchResult> RunGroup(Session& session, const GroupLoad& group,
                                     ConsumeLoad load, size_t members) {
  ASSIGN_OR_RETURN(const auto admin, ConnectGroups(session));
  v1::DescribeGroupRequest request;
  request.set_group(group.group);
  const auto described = admin->DescribeGroup(request);
  if (!absl::IsNotFound(described.status())) {
    RETURN_IF_ERROR(described.status());
  }
  if (described.ok() && !described->members().empty()) {
    return MakeError(
        ErrorCode::kGroupNotEmpty,
        absl::StrCat("group \"", group.group,
                     "\" has members, whose records this would take"),
        "use another group, or stop the members");
  }
  ASSIGN_OR_RETURN(auto stored, StoredOffsets(*admin, group.group, load.topic));
  Watch watch(&session, "consuming", load.records);
  load.oversight = watch.oversight();
  return GroupRun(&session.clock(), admin.get(), &group, &load,
                  std::move(stored))
      .Run(members);
}

Command BenchCommit() {
  auto flags = std::make_shared<CommitFlags>();
  Command command{.name = "commit",
                  .summary = "Measure offset commits of groups"};
  command.writes = Writes{};
  command.details =
      "Each call commits all partitions of the topic, for a temporary group.\n"
      "Example: barnabas bench commit wide --create --partitions 1000";
  command.flags = {{.names = "--calls",
                    .value = "N",
                    .help = "Number of calls; default 1000.",
                    .set = SetInteger(&flags->calls, 1, INT32_MAX)},
                   {.names = "--clients",
                    .value = "N",
                    .help = "Number of concurrent calls; default 1.",
                    .set = SetInteger(&flags->clients, 1, 1000)},
                   {.names = "--groups",
                    .value = "N",
                    .help = "Number of groups; at least one for each client.",
                    .set = SetInteger(&flags->groups, 1, 1'000'000)},
                   {.names = "--keep",
                    .help = "Do not delete the groups afterwards.",
                    .set = SetSwitch(&flags->keep)},
                   RoundsFlag(&flags->rounds)};
  AddTopicFlags(&flags->topic, &command);
  AddResultFlags(&flags->files, &command.flags);
  command.run = [flags](Session& session) {
    return RunCommits(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
