#include "tools/cli/data/record_schemas.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/schema/commands.h"

namespace barnabas::cli {

namespace {

absl::StatusOr<std::optional<PartEncoder>> LoadPart(
    Session& session, const std::string& topic, SchemaCache::Part part,
    const std::string& choice, const std::string& message) {
  if (choice.empty()) {
    if (message.empty()) return std::nullopt;
    return UsageError("a message needs a schema",
                      "add --schema latest, or --key-schema latest");
  }
  const std::string subject =
      topic + (part == SchemaCache::Part::kKey ? "-key" : "-value");
  const size_t colon = choice.rfind(':');
  const std::string registering =
      absl::StrCat("barnabas schema register ", subject, " FILE");
  const absl::StatusOr<int32_t> version =
      ParseSchemaVersion(choice.substr(colon + 1));
  if (!version.ok())
    return WithHint(
        version.status(),
        "use latest, a number or SUBJECT:latest; a file needs " + registering);
  ASSIGN_OR_RETURN(const auto admin, ConnectSchemas(session));
  absl::StatusOr<PartEncoder> encoder = PartEncoder::Load(
      *admin, part,
      colon == std::string::npos ? subject : choice.substr(0, colon), *version,
      message);
  if (CodeOf(encoder.status()) == ErrorCode::kUnknownSubject &&
      colon == std::string::npos)
    return WithHint(encoder.status(), registering);
  RETURN_IF_ERROR(encoder.status());
  return std::optional(*std::move(encoder));
}

}  // namespace

void AddEncodeFlags(EncodeFlags* flags, std::vector<Flag>* table) {
  table->insert(
      table->end(),
      {{.names = "--schema",
        .value = "[SUBJECT:]VERSION",
        .help = "Encode values from JSON with a registered schema, such as "
                "latest; the default subject is TOPIC-value.",
        .set = SetText(&flags->schema)},
       {.names = "--key-schema",
        .value = "[SUBJECT:]VERSION",
        .help = "The same for keys and TOPIC-key.",
        .set = SetText(&flags->key_schema)},
       {.names = "--message",
        .value = "NAME",
        .help = "The Protobuf message of the values; default: the first one.",
        .set = SetText(&flags->message)},
       {.names = "--key-message",
        .value = "NAME",
        .help = "The same for keys.",
        .set = SetText(&flags->key_message)}});
}

absl::Status RecordEncoder::Load(Session& session, const std::string& topic,
                                 const EncodeFlags& flags, bool csv) {
  ASSIGN_OR_RETURN(key_, LoadPart(session, topic, SchemaCache::Part::kKey,
                                  flags.key_schema, flags.key_message));
  ASSIGN_OR_RETURN(value_, LoadPart(session, topic, SchemaCache::Part::kValue,
                                    flags.schema, flags.message));
  csv_ = csv;
  // Only Protobuf stores a null of JSON as zero.
  if (value_.has_value() && (csv || !value_->codec().MessageName().empty())) {
    columns_ = std::make_shared<SchemaColumns>(
        value_->codec(), [&session](const std::string& warning) {
          session.WarnDespiteQuiet(warning);
        });
  }
  return absl::OkStatus();
}

bool RecordEncoder::Skips(const FormatRecord& record) const {
  return value_.has_value() && !record.key.has_value() &&
         record.value.has_value() &&
         absl::StripAsciiWhitespace(*record.value).empty();
}

absl::Status RecordEncoder::Encode(FormatRecord* record) const {
  if (columns_ != nullptr && record->value.has_value()) {
    if (csv_) {
      ASSIGN_OR_RETURN(record->value, columns_->ConvertRow(*record->value));
    } else {
      RETURN_IF_ERROR(columns_->CheckDocument(*record->value));
    }
  }
  if (key_.has_value()) RETURN_IF_ERROR(key_->Encode(record));
  return value_.has_value() ? value_->Encode(record) : absl::OkStatus();
}

void AddDecodeFlags(DecodeFlags* flags, std::vector<Flag>* table) {
  table->insert(
      table->end(),
      {{.names = "--decode",
        .help = "Print keys and values that have a schema as JSON.",
        .set = SetSwitch(&flags->decode)},
       {.names = "--schema-file",
        .value = "FILE",
        .help = "Decode values that have no schema id with this schema.",
        .set = SetText(&flags->file.path),
        .completes = CompletionKind::kFile},
       {.names = "--message",
        .value = "NAME",
        .help = "The Protobuf message in that file; default: the first one.",
        .set = SetText(&flags->message)}});
  for (Flag& flag : SchemaFileFlagsFor(&flags->file, "--schema-type"))
    table->push_back(std::move(flag));
}

absl::Status ConsumeDecoder::Configure(const DecodeFlags& flags, bool commits) {
  if (commits) schemas_.RequireRights();
  decodes_ = flags.decode || !flags.file.path.empty();
  suggests_ = !decodes_ && session_.world().terminal.out_is_tty;
  if (flags.file.path.empty()) {
    if (flags.message.empty() && flags.file.folders.empty() &&
        flags.file.type == 0)
      return absl::OkStatus();
    return UsageError("--message, -I and --schema-type are for --schema-file",
                      "a record with a schema id needs only --decode");
  }
  ASSIGN_OR_RETURN(const auto files, ReadSchemaFiles(flags.file));
  const v1::Schema& main = files.back().schema;
  auto parsed = schema::Parse(main.type(), main.text(),
                              ImportsBefore(files, files.size() - 1));
  if (!parsed.ok()) return WithPrefix(parsed.status(), files.back().path);
  file_ = *std::move(parsed);
  ASSIGN_OR_RETURN(file_codec_, file_->CodecNamed(flags.message));
  return absl::OkStatus();
}

absl::Status ConsumeDecoder::Prepare(const client::ConsumedRecords& batch) {
  if (suggests_ && !batch.records().empty()) {
    const record::RecordView& first = batch.records()[0];
    const auto frame = record::SchemaFrameOf(
        first.value.value_or(""), first.headers, record::kValueSchemaHeader);
    suggests_ = !frame.has_value() || (frame->has_id() && frame->id() <= 0);
    if (!suggests_)
      session_.PrintLine(
          "the records seem to have a schema; --decode prints them as JSON");
  }
  if (!decodes_) return absl::OkStatus();
  RETURN_IF_ERROR(schemas_.Fetch(batch.records(), SchemaCache::Part::kValue));
  return schemas_.FetchKeys(batch.topic(), batch.records());
}

absl::StatusOr<std::string_view> ConsumeDecoder::DecodeValue(
    const record::RecordView& record) {
  absl::Status failure;
  // Plain Avro may begin with a zero, so the file comes first.
  if (file_codec_ != nullptr) {
    value_.clear();
    failure = file_codec_->Decode(*record.value, &value_);
    if (failure.ok()) return value_;
    failure = WithHint(failure, "check --schema-file and --message");
  }
  ASSIGN_OR_RETURN(const SchemaCache::Opened opened,
                   schemas_.Decode(record, SchemaCache::Part::kValue, &value_));
  if (opened.framed) return opened.payload;
  RETURN_IF_ERROR(failure);
  return MakeError(ErrorCode::kInvalidRecord, "the value has no schema id",
                   "name its schema with --schema-file, or leave out --decode");
}

record::RecordView ConsumeDecoder::DecodeParts(
    const client::ConsumedRecords& batch, record::RecordView record) {
  absl::Status failure;
  if (record.value.has_value()) {
    const absl::StatusOr<std::string_view> value = DecodeValue(record);
    if (value.ok()) record.value = *value;
    failure = value.status();
  }
  const auto key = schemas_.DecodeKey(batch.topic(), record, &key_);
  if (key.ok() && key->framed) record.key = key->payload;
  if (!key.ok()) failure.Update(WithContext(key.status(), "key"));
  if (!failure.ok() && failures_++ == 0) {
    first_failure_ = failure;
    session_.WarnDespiteQuiet(absl::StrCat(
        batch.topic(), "[", batch.partition(), "] at offset ",
        record.offset.value(), " cannot be decoded: ", failure.message()));
  }
  return record;
}

absl::Status ConsumeDecoder::Verdict() const {
  if (failures_ == 0) return absl::OkStatus();
  return MakeError(
      ErrorCode::kInvalidRecord,
      absl::StrCat(failures_, failures_ == 1 ? " record" : " records",
                   " could not be decoded, and remained as stored"),
      HintOf(first_failure_));
}

}  // namespace barnabas::cli
