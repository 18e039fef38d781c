#include "tools/cli/formats/record_json.h"

#include <cstddef>
#include <cstdint>
#include <utility>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

absl::Status NotARecord(std::string_view what, std::string_view hint) {
  return MakeError(ErrorCode::kInvalidRecord, what, hint);
}

absl::Status TakeTime(std::string_view value, FormatRecord* record) {
  if (KindOfJson(value) == Tree::Kind::kNull) return absl::OkStatus();
  int64_t time_ms = 0;
  if (!absl::SimpleAtoi(PlainJson(value), &time_ms)) {
    return NotARecord(
        absl::StrCat("\"timestampMs\" is ", AsAbsl(value.substr(0, 40)),
                     ", not a whole number of milliseconds since 1970"),
        "\"timestampMs\":\"1714564800123\"");
  }
  // `consume` prints -1 for a record without a time.
  if (time_ms != -1) record->timestamp_ms = time_ms;
  return absl::OkStatus();
}

absl::Status TakeField(const std::string& name, std::string_view value,
                       FormatRecord* record) {
  absl::Status status;
  if (name == "key" || name == "value") {
    absl::StatusOr<std::optional<std::string>> bytes = BytesOfJson(value);
    status = bytes.status();
    if (bytes.ok()) {
      (name == "key" ? record->key : record->value) = *std::move(bytes);
    }
  } else if (name == "headers") {
    if (KindOfJson(value) == Tree::Kind::kNull) return absl::OkStatus();
    absl::StatusOr<HeaderList> headers = HeadersOfJson(value);
    status = headers.status();
    if (headers.ok()) record->headers = *std::move(headers);
  } else if (name == "timestampMs") {
    return TakeTime(value, record);
  } else if (name != "topic" && name != "partition" && name != "offset" &&
             name != "leaderEpoch") {
    // Otherwise a misspelled name would silently lose data.
    return NotARecord(
        absl::StrCat("a record has no field ", JsonQuoted(name.substr(0, 40))),
        "the fields are key, value, headers and timestampMs; to send JSON "
        "documents as values, use -f documents");
  }
  return WithContext(status, JsonQuoted(name));
}

}  // namespace

void AppendRecordJson(const FormatRecord& record, bool meta_only,
                      std::string* out) {
  // Written directly, because a tree for each record would take several times
  // as long. 64-bit numbers are strings, as in all JSON of this program.
  absl::StrAppend(out, "{\"topic\":", JsonQuoted(record.topic),
                  ",\"partition\":", record.partition.value_or(-1),
                  ",\"offset\":\"", record.offset.value_or(-1),
                  "\",\"timestampMs\":\"", record.timestamp_ms.value_or(-1),
                  "\",\"leaderEpoch\":", record.leader_epoch.value_or(-1));
  if (!meta_only) {
    absl::StrAppend(
        out, ",\"key\":", ToJson(BytesTree(record.key), false),
        ",\"value\":", ToJson(BytesTree(record.value), false),
        ",\"headers\":", ToJson(HeadersTree(record.headers), false));
  }
  out->append("}\n");
}

absl::StatusOr<FormatRecord> ParseRecordJson(std::string_view text,
                                             bool* has_offset) {
  const absl::StatusOr<std::string_view> object = CheckJson(text);
  if (!object.ok()) {
    return NotARecord(absl::StrCat("the line is ", object.status().message()),
                      "write one JSON object a line, as consume -f json and jq "
                      "-c do; -f documents reads lists and indented JSON");
  }
  if (KindOfJson(*object) != Tree::Kind::kObject) {
    return NotARecord("the line is JSON, but not an object",
                      "write one JSON object a line: {\"value\":\"...\"}; -f "
                      "documents reads lists");
  }
  FormatRecord record;
  bool has_value = false;
  RETURN_IF_ERROR(ForEachJsonItem(
      *object, [&](const std::string& name, std::string_view value) {
        has_value |= name == "value";
        if (has_offset != nullptr && name == "offset") *has_offset = true;
        return TakeField(name, value, &record);
      }));
  if (!has_value) {
    return NotARecord("the record has no \"value\"",
                      "write \"value\":null for a record without a value");
  }
  return record;
}

}  // namespace barnabas::cli
