// The request /api/encode; see record_stream.h.
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/admin/schema_admin.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/record/record.h"
#include "tools/cli/console/record_stream.h"
#include "tools/cli/console/value_edit.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/formats/record_json.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/records/part_encoder.h"
#include "tools/cli/records/schema_cache.h"

namespace barnabas::cli {
namespace {

// Encodes the key or the value of one record. Its methods return sentences for
// the preview.
class EncodedPart {
 public:
  EncodedPart(const ApiCall* call, SchemaCache::Part part, FormatRecord* record)
      : call_(*call),
        part_(part),
        name_(part == SchemaCache::Part::kKey ? "key" : "value"),
        json_(call->Field(name_ + "Json")),
        record_(*record),
        bytes_(part == SchemaCache::Part::kKey ? record->key : record->value) {}

  absl::StatusOr<std::string> Encode() {
    if (!call_.fields.contains(name_ + "Json")) return "";
    absl::StatusOr<std::string> remark =
        bytes_.has_value() ? Edit() : EncodeNew();
    if (remark.ok()) return remark;
    return WithPrefix(remark.status(), "the " + name_ + " cannot be encoded");
  }

 private:
  absl::StatusOr<std::string> EncodeNew() {
    const std::string subject = call_.Field("topic") + "-" + name_;
    ASSIGN_OR_RETURN(const auto admin,
                     client::SchemaAdmin::Create(call_.options));
    const absl::StatusOr<PartEncoder> encoder = PartEncoder::Load(
        *admin, part_, subject, /*version=*/-1, call_.Field(name_ + "Message"));
    if (CodeOf(encoder.status()) == ErrorCode::kUnknownSubject)
      return WithHint(encoder.status(),
                      absl::StrCat("choose another format, or run barnabas "
                                   "schema register ",
                                   subject, " FILE"));
    RETURN_IF_ERROR(encoder.status());
    bytes_ = json_;
    RETURN_IF_ERROR(encoder->Encode(&record_));
    const std::string message = encoder->codec().MessageName();
    return absl::StrCat(
        "The ", name_, " is encoded", message.empty() ? "" : " as ", message,
        " with version ", encoder->version().version(), " of ", subject, ". ");
  }

  absl::StatusOr<std::string> Edit() {
    if (!call_.Field(name_ + "Message").empty())
      return UsageError("an edited record keeps its Protobuf message",
                        "leave the name of the message empty");
    std::vector<record::HeaderView> headers;
    for (const auto& [name, value] : record_.headers)
      headers.push_back({name, value});
    record::RecordView stored;
    stored.key = record_.key;
    stored.value = record_.value;
    stored.headers = headers;
    SchemaCache schemas(call_.options);
    RETURN_IF_ERROR(schemas.Fetch({stored}, part_));
    ASSIGN_OR_RETURN(const auto opened, schemas.Open(stored, part_));
    if (opened.schema == nullptr)
      return UsageError("the original has no registered schema id",
                        absl::StrCat("keep its header __", name_,
                                     "_schema_id, or choose another format"));
    EditWarnings warnings;
    ASSIGN_OR_RETURN(const std::string payload,
                     ApplyEdit(opened, json_, &warnings));
    // The frame stays, with the indexes of its Protobuf message.
    bytes_->replace(bytes_->size() - opened.payload.size(), std::string::npos,
                    payload);
    std::string remark = absl::StrCat("The ", name_, " keeps the schema id ",
                                      opened.schema->version.id(), ". ");
    for (const std::string& each : warnings)
      absl::StrAppend(&remark, each, " ");
    return remark;
  }

  const ApiCall& call_;
  const SchemaCache::Part part_;
  const std::string name_;
  const std::string json_;

  // The result. `bytes_` is a member of `record_`.
  FormatRecord& record_;
  std::optional<std::string>& bytes_;
};

}  // namespace

absl::Status EncodeRecord(const ApiCall& call) {
  ASSIGN_OR_RETURN(FormatRecord record, ParseRecordJson(call.Field("record")));
  std::string remarks;
  for (const auto part : {SchemaCache::Part::kKey, SchemaCache::Part::kValue}) {
    ASSIGN_OR_RETURN(const std::string remark,
                     EncodedPart(&call, part, &record).Encode());
    remarks += remark;
  }
  if (!remarks.empty()) remarks.pop_back();
  Tree encoded = Tree::Object();
  encoded.Add("key", BytesTree(record.key))
      .Add("value", BytesTree(record.value))
      .Add("headers", HeadersTree(record.headers));
  Tree reply = Tree::Object();
  reply.Add("record", std::move(encoded)).Add("remarks", Tree::Text(remarks));
  return call.reply.Write(ToJson(reply, false) + "\n");
}

}  // namespace barnabas::cli
