#include "tools/cli/data/group_member.h"

#include <algorithm>
#include <climits>
#include <csignal>
#include <deque>
#include <map>
#include <memory>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "client/admin/group_admin.h"
#include "client/group/group_consumer.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/data/corrupt_batch.h"
#include "tools/cli/data/topic_check.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/diagnosis.h"
#include "tools/cli/frame/error_text.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/topic/topic_names.h"

namespace barnabas::cli {
namespace {

using Partition = client::ConsumerPartition;
using Partitions = std::vector<Partition>;

// The longest time until a signal is noticed.
constexpr absl::Duration kMemberPollTime = absl::Milliseconds(200);
// A rebalance waits until the records of one poll are written.
constexpr int64_t kPollRecordsMax = 500;
constexpr absl::Duration kCommitInterval = absl::Seconds(1);
constexpr absl::Duration kReaderWait = absl::Seconds(1);
constexpr absl::Duration kCloseTime = absl::Seconds(10);
// Time until a wait is first reported, and the interval after that.
constexpr absl::Duration kWaitReported = absl::Seconds(3);
constexpr absl::Duration kWaitReportGap = absl::Seconds(30);

std::string TextOf(const Partitions& partitions) {
  PartitionSet set;
  for (const Partition& one : partitions) set.emplace(one.topic, one.partition);
  return set.empty() ? "no partitions" : PartitionsText(set);
}

// Writes the text of records, and knows which offsets may be committed.
class TrackedOutput {
 public:
  explicit TrackedOutput(Session* session) : session_(*session) {}

  // `next` may be committed when `text` was delivered.
  void Add(std::string_view text, client::CommitOffset next) {
    // A pipe takes up to PIPE_BUF bytes completely or not at all.
    if (buffer_.size() + text.size() > PIPE_BUF) Flush();
    if (stopped_) return;
    buffer_.append(text);
    const size_t end = written_ + buffer_.size();
    // Keeps the number of marks bounded if records have no text.
    for (auto at = marks_.rbegin(); at != marks_.rend() && at->end == end;
         ++at) {
      if (at->next.partition != next.partition) continue;
      at->next = std::move(next);
      return;
    }
    marks_.push_back({end, std::move(next)});
  }

  // Stops for good after an error, and between records after a signal.
  void Flush() {
    std::string_view rest = buffer_;
    while (!rest.empty() && status_.ok() &&
           (rest.size() < buffer_.size() || !session_.interrupt().Raised())) {
      const absl::StatusOr<size_t> wrote = session_.out().WriteSome(rest);
      status_ = wrote.status();
      written_ += wrote.value_or(0);
      rest.remove_prefix(wrote.value_or(0));
    }
    stopped_ = stopped_ || !rest.empty();
    buffer_.clear();
  }

  // Notes what the reader has taken. Returns whether it can take more.
  bool CheckReader() {
    const TextSink::PipeState pipe = session_.out().pipe_state();
    closed_ = pipe.closed;
    for (;
         !marks_.empty() && marks_.front().end + pipe.unread_bytes <= written_;
         marks_.pop_front()) {
      delivered_[marks_.front().next.partition] = marks_.front().next;
    }
    return !closed_ && !marks_.empty() && pipe.unread_bytes > 0;
  }

  // Decides on the records of `partitions` that are still in a pipe: they count
  // as delivered unless its reader ends soon, as it does after Ctrl-C.
  void Settle(const Partitions& partitions) {
    const absl::Duration deadline = session_.clock().Monotonic() + kReaderWait;
    while (CheckReader() && session_.clock().Monotonic() < deadline) {
      client::NodeCaller::Pause(absl::Milliseconds(2));
    }
    const std::set<Partition> settled(partitions.begin(), partitions.end());
    for (const Mark& mark : marks_) {
      if (!closed_ && mark.end <= written_ &&
          settled.contains(mark.next.partition)) {
        delivered_[mark.next.partition] = mark.next;
      }
    }
    EraseMarks(settled);
  }

  // Returns whether any records of `partitions` were not committed.
  bool Forget(const Partitions& partitions) {
    size_t erased = EraseMarks({partitions.begin(), partitions.end()});
    for (const Partition& one : partitions) erased += delivered_.erase(one);
    return erased > 0;
  }

  std::vector<client::CommitOffset> TakeDelivered() {
    std::vector<client::CommitOffset> offsets;
    offsets.reserve(delivered_.size());
    for (const auto& [partition, next] : delivered_) offsets.push_back(next);
    delivered_.clear();
    return offsets;
  }

  bool ended() const { return stopped_ || closed_; }
  // A closed pipe is no error.
  absl::Status status() const { return closed_ ? absl::OkStatus() : status_; }

 private:
  struct Mark {
    // The number of output bytes up to the end of a record.
    size_t end = 0;
    client::CommitOffset next;
  };

  size_t EraseMarks(const std::set<Partition>& partitions) {
    return std::erase_if(marks_, [&](const Mark& mark) {
      return partitions.contains(mark.next.partition);
    });
  }

  Session& session_;

  std::string buffer_;
  size_t written_ = 0;
  std::deque<Mark> marks_;
  std::map<Partition, client::CommitOffset> delivered_;
  absl::Status status_;
  bool stopped_ = false;
  bool closed_ = false;
};

// The offsets at which -e stops, and whether the group has reached them.
class GroupEnd {
 public:
  static absl::StatusOr<GroupEnd> Find(Session& session,
                                       const std::string& group,
                                       ConsumeSelection wish) {
    GroupEnd end;
    end.request_.set_group(group);
    ASSIGN_OR_RETURN(end.admin_, Connect(session));
    ASSIGN_OR_RETURN(end.groups_, ConnectGroups(session));
    ASSIGN_OR_RETURN(wish.topics,
                     ExpandNames(session, *end.admin_, wish.topics));
    wish.offsets.from.reset();
    ASSIGN_OR_RETURN(const auto planned, PlanConsume(*end.admin_, wish));
    for (const PlannedPartition& one : planned) {
      end.offsets_[one.partition] = one.until.value_or(0);
      if (one.until > 0) end.open_.insert(one.partition);
    }
    RETURN_IF_ERROR(end.Refresh());
    return end;
  }

  absl::Status Refresh() {
    ASSIGN_OR_RETURN(const auto reply, groups_->GetOffsets(request_));
    for (const v1::GroupOffset& one : reply.offsets()) {
      const Partition partition{one.topic(), one.partition()};
      if (one.offset() >= OffsetOf(partition)) open_.erase(partition);
    }
    if (open_.empty()) return absl::OkStatus();
    // The end of a deleted topic is never reached.
    return PartitionsOf(*admin_, open_.begin()->topic).status();
  }

  int64_t OffsetOf(const Partition& partition) const {
    const auto at = offsets_.find(partition);
    return at == offsets_.end() ? 0 : at->second;
  }
  // The partitions whose committed offset is below their end.
  const std::set<Partition>& open() const { return open_; }

 private:
  std::shared_ptr<client::Admin> admin_;
  std::unique_ptr<client::GroupAdmin> groups_;
  v1::GetOffsetsRequest request_;
  std::map<Partition, int64_t> offsets_;
  std::set<Partition> open_;
};

class Member {
 public:
  Member(Session* session, const RecordPrinter* printer,
         ConsumeDecoder* decoder, int64_t count, std::optional<GroupEnd> end,
         bool skip_damaged)
      : session_(*session),
        printer_(*printer),
        decoder_(*decoder),
        skip_damaged_(skip_damaged),
        output_(session),
        end_(std::move(end)),
        left_(count > 0 ? count : INT64_MAX) {}

  absl::Status Run(client::GroupConsumerOptions options,
                   const std::vector<std::string>& names) {
    group_ = options.group;
    options.auto_commit = false;
    options.listener = Listener();
    ASSIGN_OR_RETURN(consumer_, client::GroupConsumer::Create(options));
    session_.interrupt().Arm();
    // The member must commit and leave after its output was closed.
    std::signal(SIGPIPE, SIG_IGN);
    if (session_.flags().regex) {
      ASSIGN_OR_RETURN(const std::string pattern, JoinPatterns(names));
      RETURN_IF_ERROR(consumer_->Subscribe({}, pattern));
    } else {
      RETURN_IF_ERROR(consumer_->Subscribe(names));
    }
    absl::Status status = Loop();
    leaving_ = true;
    const absl::Status closed =
        consumer_->Close(session_.flags().timeout.value_or(kCloseTime));
    if (assigned_once_) failure_.Update(closed);
    status.Update(output_.status());
    status.Update(failure_);
    if (session_.interrupt().signal() == SIGTERM) {
      status.Update(SilentExit(static_cast<int>(ExitCode::kTerminated)));
    }
    status.Update(corrupt_);
    return status;
  }

 private:
  client::GroupListener Listener() {
    client::GroupListener listener;
    listener.on_assigned = [this](const Partitions& added,
                                  const std::string& reason) {
      assigned_once_ = true;
      reading_.insert(added.begin(), added.end());
      Report(absl::StrCat("assigned ", TextOf(added), " (", reason, ")"));
    };
    listener.on_revoked = [this](const Partitions& revoked,
                                 const std::string& reason) {
      for (const Partition& one : revoked) reading_.erase(one);
      output_.Settle(revoked);
      CommitDelivered();
      if (leaving_) return;
      Report(absl::StrCat("revoked ", TextOf(revoked), " (", reason, ")"));
    };
    listener.on_lost = [this](const Partitions& lost,
                              const std::string& reason) {
      for (const Partition& one : lost) reading_.erase(one);
      Report(absl::StrCat("lost ", TextOf(lost), " (", reason, ")"));
      if (!output_.Forget(lost)) return;
      OnCommitted(
          MakeError(ErrorCode::kFencedMemberEpoch, "their partitions were lost",
                    "read the output faster, or raise --session-timeout"));
    };
    listener.on_reset = [this](const client::PositionReset& reset) {
      if (!reset.old_offset.has_value()) {
        begun_[reset.new_offset].push_back(reset.partition);
        return;
      }
      Report(absl::StrCat("offset ", *reset.old_offset,
                          " is outside of the log of ",
                          TextOf({reset.partition}), "; reading continues at ",
                          reset.new_offset));
    };
    listener.on_commit = [this](const client::CommitOutcome& outcome) {
      OnCommitted(outcome.status);
    };
    return listener;
  }

  void Report(const std::string& event) {
    session_.PrintLine(Visible(absl::StrCat("group ", group_, ": ", event)));
  }

  void CommitDelivered() {
    std::vector<client::CommitOffset> offsets = output_.TakeDelivered();
    if (offsets.empty()) return;
    OnCommitted(consumer_->CommitAsync(std::move(offsets), nullptr));
  }

  void OnCommitted(const absl::Status& result) {
    if (result.ok()) return;
    const absl::Status status =
        WithPrefix(result, "the last records may be delivered again");
    if (leaving_) return failure_.Update(status);
    Report(std::string(status.message()));
  }

  absl::Status Loop() {
    absl::Duration joined_at = session_.clock().Monotonic();
    absl::Duration committed_at = joined_at;
    // If no leader has answered by this time, the member looks for a cause.
    absl::Duration check_at = joined_at + kDiagnosisDelay;
    while (left_ > 0 && !output_.ended() && !session_.interrupt().Raised()) {
      ASSIGN_OR_RETURN(
          const client::PollOutcome polled,
          consumer_->Poll(kMemberPollTime, std::min(left_, kPollRecordsMax)));
      RETURN_IF_ERROR(Take(polled));
      const absl::Duration now = session_.clock().Monotonic();
      if (!polled.Empty() || !polled.at_end.empty()) {
        check_at = absl::InfiniteDuration();
      } else if (now >= check_at) {
        check_at = absl::InfiniteDuration();
        ASSIGN_OR_RETURN(const auto options, ClientOptionsFor(session_));
        RETURN_IF_ERROR(CheckAdvertisedAddresses(options));
      }
      if (now - committed_at >= kCommitInterval) {
        committed_at = now;
        CommitDelivered();
      }
      const absl::Status joined = consumer_->facts().joined;
      if (joined.ok() || !polled.batches.empty()) {
        joined_at = now;
      } else {
        RETURN_IF_ERROR(
            Wait(WithPrefix(joined,
                            absl::StrCat("cannot join group \"", group_, "\"")),
                 now - joined_at));
      }
      if (!joined.ok() || !end_.has_value()) continue;
      ASSIGN_OR_RETURN(const bool at_end, CheckEnd(now));
      if (at_end) break;
    }
    return absl::OkStatus();
  }

  absl::Status Take(const client::PollOutcome& polled) {
    for (const auto& [offset, partitions] : std::exchange(begun_, {})) {
      Report(absl::StrCat("nothing is committed for ", TextOf(partitions),
                          "; reading begins at ", offset));
    }
    for (const auto& batch : polled.batches) RETURN_IF_ERROR(Print(*batch));
    for (const Partition& partition : polled.at_end) {
      if (!reading_.contains(partition)) continue;
      ASSIGN_OR_RETURN(const int64_t position, consumer_->Position(partition));
      if (!end_.has_value()) {
        // Compaction may have removed the last records.
        output_.Add("", {partition, position, -1, ""});
      } else if (position >= end_->OffsetOf(partition)) {
        RETURN_IF_ERROR(Finish(partition, position));
      }
    }
    output_.Flush();
    output_.CheckReader();
    for (const client::PartitionTrouble& trouble : polled.troubles) {
      RETURN_IF_ERROR(HandleTrouble(trouble));
    }
    for (const client::PartitionDelay& delay : polled.delays) {
      if (!reading_.contains(delay.partition)) continue;
      RETURN_IF_ERROR(Wait(WithPrefix(delay.status, TextOf({delay.partition})),
                           delay.lasted));
    }
    return absl::OkStatus();
  }

  absl::Status Print(const client::ConsumedRecords& batch) {
    const Partition partition{batch.topic(), batch.partition()};
    if (!reading_.contains(partition)) return absl::OkStatus();
    const int64_t end =
        end_.has_value() ? end_->OffsetOf(partition) : INT64_MAX;
    RETURN_IF_ERROR(decoder_.Prepare(batch));
    std::string text;
    for (const record::RecordView& record : batch.records()) {
      const int64_t offset = record.offset.value();
      if (offset >= end) return Finish(partition, offset);
      text.clear();
      printer_.Print(batch, decoder_.Decode(batch, record), &text);
      output_.Add(text, {partition, offset + 1, -1, ""});
      --left_;
      if (offset + 1 == end) return Finish(partition, std::nullopt);
    }
    return absl::OkStatus();
  }

  // Stops reading a partition. `next` is given if the offsets before the end
  // may have no records, so that no record commits them.
  absl::Status Finish(const Partition& partition, std::optional<int64_t> next) {
    if (next.has_value() && end_->open().contains(partition)) {
      output_.Add("", {partition, *next, -1, ""});
    }
    reading_.erase(partition);
    return consumer_->Pause(partition);
  }

  // The member's own partitions do not suffice: it may get others later, for
  // example those of a member that was killed.
  absl::StatusOr<bool> CheckEnd(absl::Duration now) {
    if (!assigned_once_ || !reading_.empty()) {
      finished_at_.reset();
      return false;
    }
    finished_at_ = finished_at_.value_or(now);
    const Partitions own = consumer_->Assignment();
    output_.Settle(own);
    CommitDelivered();
    RETURN_IF_ERROR(end_->Refresh());
    Partitions others;
    std::set_difference(end_->open().begin(), end_->open().end(), own.begin(),
                        own.end(), std::back_inserter(others));
    if (others.empty()) return true;
    RETURN_IF_ERROR(
        Wait(absl::DeadlineExceededError(absl::StrCat(
                 "other members have not reached the end of ", TextOf(others))),
             now - *finished_at_));
    return false;
  }

  // Reports the cause of a wait now and then, and returns it after --timeout.
  absl::Status Wait(const absl::Status& cause, absl::Duration lasted) {
    if (lasted >= session_.flags().timeout.value_or(absl::InfiniteDuration())) {
      return cause;
    }
    const absl::Duration now = session_.clock().Monotonic();
    if (lasted < kWaitReported || now < report_at_) return absl::OkStatus();
    report_at_ = now + kWaitReportGap;
    session_.PrintLine(Visible(absl::StrCat(
        cause.message(), "; still waiting, --timeout limits the time")));
    return absl::OkStatus();
  }

  absl::Status HandleTrouble(const client::PartitionTrouble& trouble) {
    const absl::Status status =
        WithPrefix(trouble.status, TextOf({trouble.partition}));
    const ErrorCode code = CodeOf(status);
    const std::optional<DivergenceDetail> divergence = DivergenceOf(status);
    if (code == ErrorCode::kLogTruncated && divergence.has_value()) {
      const int64_t offset = divergence->offset.value();
      Report(absl::StrCat(status.message(), "; reading continues at ", offset));
      output_.Add("", {trouble.partition, offset, -1, ""});
      return consumer_->Seek(trouble.partition,
                             client::StartAt::Offset(offset));
    }
    if (code == ErrorCode::kUnknownTopic) {
      // The group revokes the partitions of a deleted topic.
      Report(std::string(status.message()));
      return absl::OkStatus();
    }
    if (code == ErrorCode::kOffsetOutOfRange) {
      return WithHint(status,
                      "barnabas group seek GROUP, or --out-of-range nearest");
    }
    if (code != ErrorCode::kCorruptRecord) return status;
    RETURN_IF_ERROR(AnnounceSkip(session_, trouble, status, skip_damaged_));
    corrupt_ = SilentExit(static_cast<int>(ExitCode::kRefused));
    return consumer_->SkipCorrupt(trouble.partition);
  }

  Session& session_;
  const RecordPrinter& printer_;
  ConsumeDecoder& decoder_;
  const bool skip_damaged_;

  std::string group_;
  TrackedOutput output_;
  std::optional<GroupEnd> end_;
  std::unique_ptr<client::GroupConsumer> consumer_;
  // The number of records that may still be printed.
  int64_t left_;
  // The assigned partitions that have not reached their end.
  std::set<Partition> reading_;
  std::optional<absl::Duration> finished_at_;
  // Partitions without a commit by their first offset, until they are reported.
  std::map<int64_t, Partitions> begun_;
  absl::Duration report_at_ = -absl::InfiniteDuration();
  bool assigned_once_ = false;
  bool leaving_ = false;
  // The first error while leaving.
  absl::Status failure_;
  absl::Status corrupt_;
};

absl::StatusOr<client::StartAt> GroupStartOf(const OffsetPoint& from) {
  switch (from.kind) {
    case OffsetPoint::Kind::kStart:
      return client::StartAt::Start();
    case OffsetPoint::Kind::kEnd:
      return client::StartAt::End();
    case OffsetPoint::Kind::kTime:
      return client::StartAt::Time(from.value);
    case OffsetPoint::Kind::kOffset:
    case OffsetPoint::Kind::kBeforeEnd:
    case OffsetPoint::Kind::kAfterStart:
      break;
  }
  return UsageError(
      "with -g, -o is start, end or @TIME, and applies only where nothing is "
      "committed",
      "barnabas group seek GROUP --to WHERE");
}

}  // namespace

void AddMemberFlags(MemberFlags* flags, std::vector<Flag>* table) {
  table->push_back({.names = "-g,--group",
                    .value = "GROUP",
                    .help = "Read as a member of this consumer group.",
                    .set = SetName(&flags->group),
                    .completes = CompletionKind::kGroup});
  table->push_back({.names = "--instance-id",
                    .value = "ID",
                    .help = "With -g: keep the partitions across a restart.",
                    .set = SetName(&flags->instance_id)});
  table->push_back({.names = "--assignor",
                    .value = "uniform|range|round-robin",
                    .help = "With -g; default: that of the group, or uniform.",
                    .set = SetChoice(&flags->assignor,
                                     {"uniform", "range", "round-robin"})});
  table->push_back({.names = "--session-timeout",
                    .value = "TIME",
                    .help = "With -g: how long it may be silent; default 15s.",
                    .set = SetDuration(&flags->session_timeout)});
  table->push_back(
      {.names = "--out-of-range",
       .value = "nearest|fail",
       .help = "With -g, for offsets outside of the log; default nearest.",
       .set = SetChoice(&flags->out_of_range, {"nearest", "fail"})});
}

absl::Status ConsumeAsMember(Session& session, const MemberFlags& flags,
                             const ConsumeSelection& wish,
                             const client::ConsumerOptions& consumer,
                             const RecordPrinter& printer,
                             ConsumeDecoder* decoder, int64_t count) {
  if (!wish.partitions.empty()) {
    return UsageError("a group assigns the partitions itself", "omit -p or -g");
  }
  client::GroupConsumerOptions options;
  options.consumer = consumer;
  options.group = flags.group;
  options.instance_id = flags.instance_id;
  options.assignor = flags.assignor;
  options.session_timeout =
      flags.session_timeout.value_or(options.session_timeout);
  if (flags.out_of_range == "fail") {
    options.out_of_range = client::OutOfRange::kFail;
  }
  if (wish.offsets.from.has_value()) {
    ASSIGN_OR_RETURN(options.start, GroupStartOf(*wish.offsets.from));
  }
  std::optional<GroupEnd> end;
  if (wish.until_end || wish.offsets.until.has_value()) {
    ASSIGN_OR_RETURN(end, GroupEnd::Find(session, flags.group, wish));
  } else if (!session.flags().regex) {
    // The group would wait for a topic with a mistyped name.
    ASSIGN_OR_RETURN(const auto admin, Connect(session));
    for (const std::string& topic : wish.topics) {
      RETURN_IF_ERROR(PartitionsOf(*admin, topic).status());
    }
  } else {
    // The member would try to connect for the whole timeout.
    ASSIGN_OR_RETURN(const auto admin, Connect(session));
    RETURN_IF_ERROR(admin->GetServerInfo().status());
  }
  return Member(&session, &printer, decoder, count, std::move(end),
                wish.skip_damaged)
      .Run(std::move(options), wish.topics);
}

}  // namespace barnabas::cli
