#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/outcomes.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/units.h"
#include "tools/cli/topic/commands.h"
#include "tools/cli/topic/topic_names.h"

namespace barnabas::cli {
namespace {

struct TrimFlags {
  std::string name;
  std::string to;
  std::vector<int32_t> partitions;
};

absl::StatusOr<v1::Position> PositionOf(const Session& session,
                                        const std::string& to) {
  if (to.empty()) {
    return UsageError("the new log start is missing",
                      "-o OFFSET, -o @TIME or -o end");
  }
  ASSIGN_OR_RETURN(const OffsetPoint point,
                   ParseOffsetPoint(to, session.clock().Wall()));
  v1::Position position;
  if (point.kind == OffsetPoint::Kind::kEnd) {
    position.set_end(true);
  } else if (point.kind == OffsetPoint::Kind::kTime) {
    const absl::Time time = absl::FromUnixMillis(point.value);
    if (time > session.clock().Wall() + absl::Hours(24)) {
      return UsageError(
          absl::StrCat(to, " is in the future, on ",
                       absl::FormatTime("%Y-%m-%d", time, absl::UTCTimeZone())),
          "correct the time, or delete all records with -o end");
    }
    position.set_timestamp_ms(point.value);
  } else if (point.kind == OffsetPoint::Kind::kOffset) {
    position.set_offset(point.value);
  } else {
    return UsageError("for this command, -o is an offset, @TIME or end");
  }
  return position;
}

std::string TrimQuestion(const TrimFlags& flags) {
  return absl::StrCat("delete all records of topic \"", flags.name,
                      "\" before ", flags.to,
                      flags.partitions.empty()
                          ? " in every partition"
                          : absl::StrCat(" in partitions ",
                                         absl::StrJoin(flags.partitions, ",")));
}

std::string TrimReport(const v1::TrimmedPartition& trimmed, bool dry_run) {
  if (trimmed.log_start() == trimmed.log_start_before()) {
    return absl::StrCat("already begins at ", trimmed.log_start(),
                        dry_run ? " (dry run)" : "");
  }
  std::string text = absl::StrCat("log start ", trimmed.log_start_before(),
                                  " -> ", trimmed.log_start());
  if (dry_run) return absl::StrCat(text, " (dry run)");
  const int64_t freed = trimmed.size_bytes_before() - trimmed.size_bytes();
  return absl::StrCat(text, ", ", ByteText(freed), " freed, ",
                      ByteText(trimmed.size_bytes()), " left",
                      freed > 0 || trimmed.size_bytes() == 0
                          ? ""
                          : " (only whole segments are deleted)");
}

absl::Status RunTrim(Session& session, TrimFlags flags) {
  TakeForm(session, &flags.to);
  v1::TrimTopicRequest request;
  ASSIGN_OR_RETURN(*request.mutable_to(), PositionOf(session, flags.to));
  RETURN_IF_ERROR(session.Confirm(TrimQuestion(flags)));
  const bool dry_run = !session.flags().writes.dry_run.empty();
  request.mutable_topic()->set_name(flags.name);
  request.mutable_partitions()->Add(flags.partitions.begin(),
                                    flags.partitions.end());
  request.set_validate_only(dry_run);
  request.set_request_id(session.RequestId());
  ASSIGN_OR_RETURN(const std::shared_ptr<client::Admin> admin,
                   Connect(session));
  ASSIGN_OR_RETURN(const v1::TrimTopicResponse reply,
                   admin->leaders().TrimTopic(request));
  std::vector<Outcome> outcomes;
  for (const v1::TrimmedPartition& trimmed : reply.partitions()) {
    Outcome& outcome = outcomes.emplace_back();
    outcome.name = absl::StrCat(reply.topic(), "[", trimmed.partition(), "]");
    if (trimmed.has_error()) {
      outcome.status = FromProto(trimmed.error());
    } else {
      outcome.message = TrimReport(trimmed, dry_run);
    }
  }
  return PrintOutcomes(session, "partition", "trimmed", outcomes, TreeOf(reply),
                       "partitions");
}

}  // namespace

Command TopicTrim() {
  auto flags = std::make_shared<TrimFlags>();
  Command command{.name = "trim",
                  .summary = "Delete the oldest records of a topic"};
  command.writes = Writes{.dry_run = true, .columns = OutcomeColumns()};
  command.details =
      "Earlier records are deleted permanently and cannot be read any more. "
      "Disk space is\n"
      "freed for complete segments.\n"
      "Example: barnabas topic trim orders -p 0 -o @-1h --dry-run";
  command.flags = {
      {.names = "-o,--to",
       .value = "WHERE",
       .help = "The first record to keep: an offset, the first record at or "
               "after @TIME (UTC), or end.",
       .set = SetText(&flags->to),
       .hidden_names = "--offset"},
      {.names = "-p,--partitions",
       .value = "0,1,4-7",
       .help = "Only these partitions.",
       .set = AddIntegers(&flags->partitions)},
  };
  command.arguments = {{.name = "NAME",
                        .help = "The topic.",
                        .set = SetText(&flags->name),
                        .completes = CompletionKind::kTopic}};
  command.run = [flags](Session& session) { return RunTrim(session, *flags); };
  return command;
}

}  // namespace barnabas::cli
