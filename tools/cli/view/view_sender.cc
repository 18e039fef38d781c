#include "tools/cli/view/view_sender.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "barnabas/v1/transactions.grpc.pb.h"
#include "client/admin/node_ask.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/env/random.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/view/view_history.h"

namespace barnabas::cli {
namespace {

// Marks the records of a view, so that it never deletes those of others.
constexpr char kViewHeader[] = "barnabas.view";
// This size belongs to the format of the file: a repeated call must have the
// same rows.
constexpr size_t kPublishedBytesMax = 512 * kKiB;
constexpr size_t kPublishedRecordBytes = 48;
constexpr char kNewTopicHint[] =
    "start the view again when all brokers know the topic";

// A broker may learn of a new topic some time after its creation.
absl::Status RetryIfUnknown(const absl::Status& status) {
  const ErrorCode code = CodeOf(status);
  return code == ErrorCode::kUnknownTopic || absl::IsAlreadyExists(status)
             ? MakeError(ErrorCode::kBrokerNotAvailable,
                         AsStd(status.message()), kNewTopicHint)
             : status;
}

}  // namespace

bool WaitsForNewTopic(const absl::Status& status) {
  return HintOf(status) == kNewTopicHint;
}

ViewSender::ViewSender(ViewFile* file, std::string name, Queue queue)
    : file_(*file),
      access_(file->catalog().access()),
      name_(std::move(name)),
      queue_(std::move(queue)),
      caller_(access_.reading.client, BootstrapOf(access_.reading.client)) {}

absl::StatusOr<std::string> ViewSender::OpenTopic(const std::string& topic) {
  absl::StatusOr<v1::TopicInfo> found = LookUpTopic(*access_.admin, topic);
  if (CodeOf(found.status()) == ErrorCode::kUnknownTopic) {
    v1::CreateTopicsRequest request;
    v1::CreateTopic& wanted = *request.add_topics();
    wanted.set_name(topic);
    v1::SettingValue& setting = *wanted.add_settings();
    setting.set_key(queue_.setting.first);
    setting.set_value(queue_.setting.second);
    ASSIGN_OR_RETURN(const auto reply, access_.admin->CreateTopics(request));
    for (const v1::TopicResult& result : reply.results()) {
      if (result.has_error()) return RetryIfUnknown(FromProto(result.error()));
    }
    found = LookUpTopic(*access_.admin, topic);
  }
  RETURN_IF_ERROR(RetryIfUnknown(found.status()));
  return topic_ids_[topic] = found->id();
}

absl::Status ViewSender::ReadTopic(
    const std::string& topic,
    absl::FunctionRef<absl::Status(const ReadChunk&)> visit) {
  const auto extent = ExtentOf(*access_.admin, topic);
  RETURN_IF_ERROR(
      RetryIfUnknown(extent.ok() ? extent->CheckComplete() : extent.status()));
  RETURN_IF_ERROR(ForEachChunk(access_, extent->ranges, visit));
  // The last call of a killed runner may still commit.
  return extent->held_back.empty()
             ? absl::OkStatus()
             : MakeError(ErrorCode::kTransactionBusy, extent->held_back,
                         "start the view again when the transaction has ended");
}

bool ViewSender::IsOwn(const record::RecordView& record) const {
  return std::ranges::any_of(
      record.headers, [&](const record::HeaderView& header) {
        return header.name == kViewHeader && header.value == name_;
      });
}

absl::StatusOr<bool> ViewSender::Continues(const std::string& destination) {
  ASSIGN_OR_RETURN(const std::string before,
                   file_.Get(queue_.prefix + "published"));
  // A restore of the sources may also have reset the topics of the view.
  if (file_.offsets_moved() && !destination.empty()) return false;
  return before == destination;
}

absl::Status ViewSender::BeginSequence(const std::string& destination) {
  RETURN_IF_ERROR(file_.Set(queue_.prefix + "published", destination));
  RETURN_IF_ERROR(file_.Set(
      queue_.prefix + "transactional id",
      absl::StrCat("view.", name_, ".", absl::Hex(env::RandomSeed()))));
  return file_.Set(queue_.prefix + "sequence", "1");
}

absl::StatusOr<bool> ViewSender::SendSome() {
  Database& database = file_.database();
  v1::WriteRequest request;
  std::map<std::string, v1::RecordBatch> batches;
  int64_t last = 0;
  ASSIGN_OR_RETURN(Statement row, database.Prepare(queue_.select));
  for (size_t bytes = 0;;) {
    ASSIGN_OR_RETURN(const bool more, row.Step());
    if (!more) break;
    bytes += kPublishedRecordBytes + name_.size() + row[2].bytes.size() +
             row[3].bytes.size() + row[4].bytes.size();
    if (bytes > kPublishedBytesMax && !batches.empty()) break;
    last = row[0].integer;
    v1::Record& record = *batches[row[1].Plain()].add_records();
    if (!record.ParseFromString(std::string(row[4].bytes)))
      return MakeError(ErrorCode::kStorageError,
                       queue_.flag + ": a queued record is damaged",
                       "restore a copy of the database");
    if (!row[2].is_null()) record.set_key(std::string(row[2].bytes));
    if (!row[3].is_null()) record.set_value(std::string(row[3].bytes));
    v1::Header& mark = *record.add_headers();
    mark.set_name(kViewHeader);
    mark.set_value(name_);
  }
  RETURN_IF_ERROR(row.Bind({}));
  if (batches.empty()) return false;
  for (auto& [topic, records] : batches) {
    v1::ProduceBatch& batch = *request.add_batches();
    batch.mutable_topic()->set_name(topic);
    batch.mutable_topic()->set_id(topic_ids_[topic]);
    *batch.mutable_structured() = std::move(records);
  }
  ASSIGN_OR_RETURN(*request.mutable_transactional_id(),
                   file_.Get(queue_.prefix + "transactional id"));
  ASSIGN_OR_RETURN(const std::string stored,
                   file_.Get(queue_.prefix + "sequence"));
  int64_t sequence = 0;
  if (!absl::SimpleAtoi(stored, &sequence))
    return MakeError(ErrorCode::kOutOfOrderSequence,
                     "the table _view has no valid sequence");
  request.set_sequence(sequence);
  request.set_await_visible(true);
  const auto reply = client::Ask<v1::Transactions, v1::WriteResponse>(
      &caller_, client::CallKind::kWrite, request,
      &v1::Transactions::Stub::Write);
  // The id changes with each rebuild, so the ACL needs its prefix.
  if (absl::IsPermissionDenied(reply.status()))
    return WithHint(
        reply.status(),
        absl::StrReplaceAll(HintOf(reply.status()),
                            {{request.transactional_id(),
                              absl::StrCat("'view.", name_, ".*'")}}));
  if (!reply.ok())
    return WithPrefix(
        sequence == 1 ? RetryIfUnknown(reply.status()) : reply.status(),
        queue_.flag);
  // Only the call before a crash is repeated. Otherwise another copy of the
  // file has used the sequence.
  if (reply->duplicate() && !may_repeat_)
    return MakeError(ErrorCode::kOutOfOrderSequence,
                     queue_.flag +
                         ": the topic has changes that this file lacks, "
                         "so the file is an older copy");
  may_repeat_ = false;
  RETURN_IF_ERROR(database.Execute("BEGIN IMMEDIATE"));
  RETURN_IF_ERROR(
      database.Query(queue_.remove, {SqlValue::Integer(last)}).status());
  RETURN_IF_ERROR(
      file_.Set(queue_.prefix + "sequence", absl::StrCat(sequence + 1)));
  RETURN_IF_ERROR(database.Execute("COMMIT"));
  return true;
}

absl::Status ViewSender::Drain() {
  absl::StatusOr<bool> sent = !topic_ids_.empty();
  while (sent.value_or(false)) sent = SendSome();
  may_repeat_ = false;
  if (sent.ok() || CodeOf(sent.status()) != ErrorCode::kOutOfOrderSequence)
    return sent.status();
  // The next start then compares the topics with the file.
  RETURN_IF_ERROR(file_.Set("catching up", "1"));
  RETURN_IF_ERROR(file_.Set(queue_.prefix + "published", "outdated"));
  return WithHint(sent.status(),
                  "make sure that no copy of the database has a runner; the "
                  "next start sends what the topic lacks");
}

}  // namespace barnabas::cli
