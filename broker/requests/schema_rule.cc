#include "broker/requests/schema_rule.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "metadata/image/schema_state.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/record/record_scan.h"
#include "storage/record/schema_frame.h"

namespace barnabas::broker {

SchemaRule::SchemaRule(image::ClusterImage image,
                       const SchemaSubjects& subjects)
    : image_(std::move(image)),
      key_{"key", record::kKeySchemaHeader, subjects.of_key},
      value_{"value", record::kValueSchemaHeader, subjects.of_value} {}

inline bool SchemaRule::Accepts(Part& part, const Bytes& bytes,
                                Headers headers) {
  if (part.subjects.empty() || !bytes.has_value()) return true;
  const auto prefix = record::SchemaFrameOf(*bytes, {}, "");
  return (headers.empty() && prefix.has_value() &&
          prefix->id() == part.last_id) ||
         IsRegistered(part, *bytes, headers);
}

bool SchemaRule::IsRegistered(Part& part, std::string_view bytes,
                              Headers headers) {
  const auto frame = record::SchemaFrameOf(bytes, headers, part.header);
  if (!frame.has_value()) return false;
  if ((frame->has_id() && frame->id() == part.last_id) ||
      part.accepted.contains(AsAbsl(frame->name)))
    return true;
  const image::SchemaState& schemas = image_.schemas();
  for (const int32_t id : frame->has_id()
                              ? std::vector{frame->id()}
                              : schemas.IdsOfGuid(std::string(frame->guid()))) {
    for (const std::string& subject : part.subjects) {
      if (schemas.FindUse(id, subject, /*include_deleted=*/false) == nullptr)
        continue;
      part.accepted.emplace(frame->name);
      part.last_id = id;
      return true;
    }
  }
  lacks_schema_ = true;
  return false;
}

std::string SchemaRule::CauseOf(const Part& part, std::string_view bytes,
                                Headers headers) {
  const auto frame = record::SchemaFrameOf(bytes, headers, part.header);
  if (!frame.has_value())
    return absl::StrCat(
        "the ", part.name,
        " has no schema id, which schema.validation of the topic requires");
  return absl::StrCat("the ", part.name, " has the schema ",
                      frame->has_id() ? absl::StrCat(frame->id())
                                      : schema::GuidText(frame->guid()),
                      ", which is not a version of subject ",
                      part.subjects.front(),
                      part.subjects.size() > 1 ? " or of schema.subjects" : "");
}

bool SchemaRule::AcceptsAll(const v1::RecordBatch& records) {
  std::vector<record::HeaderView> headers;
  return std::ranges::all_of(records.records(), [&](const v1::Record& each) {
    headers.clear();
    for (const auto& header : each.headers()) {
      if (header.has_value())
        headers.push_back({header.name(), header.value()});
    }
    return (!each.has_key() || Accepts(key_, each.key(), headers)) &&
           (!each.has_value() || Accepts(value_, each.value(), headers));
  });
}

absl::Status SchemaRule::Check(const record::BatchHeader& header,
                               absl::Span<const std::string_view> slices) {
  std::vector<RecordError> refused;
  int32_t index = -1;
  const auto check = [&](const record::RecordView& each) {
    ++index;
    const bool key = Accepts(key_, each.key, each.headers);
    if ((key && Accepts(value_, each.value, each.headers)) ||
        refused.size() == kRecordErrorsMax)
      return;
    refused.push_back({index, key ? CauseOf(value_, *each.value, each.headers)
                                  : CauseOf(key_, *each.key, each.headers)});
  };
  RETURN_IF_ERROR(record::ScanFrames(header, slices, check));
  if (refused.empty()) return absl::OkStatus();
  return WithRecordErrors(
      MakeError(ErrorCode::kInvalidRecord,
                absl::StrCat("record ", refused[0].index,
                             " of the batch: ", refused[0].message),
                "use a serializer with this cluster's registry, or barnabas "
                "produce --schema latest"),
      refused);
}

}  // namespace barnabas::broker
