#include "tools/cli/records/part_encoder.h"

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/record/schema_frame.h"

namespace barnabas::cli {

absl::StatusOr<PartEncoder> PartEncoder::Load(client::SchemaAdmin& admin,
                                              SchemaCache::Part part,
                                              const std::string& subject,
                                              int32_t version,
                                              const std::string& message) {
  v1::GetSchemaRequest request;
  request.set_subject(ToUtf8(subject));
  request.set_version(version);
  ASSIGN_OR_RETURN(auto found, FetchSchema(admin, request));
  PartEncoder encoder;
  encoder.is_key_ = part == SchemaCache::Part::kKey;
  ASSIGN_OR_RETURN(encoder.codec_, found.parsed->CodecNamed(message));
  encoder.frame_ =
      record::SchemaIdPrefix(found.version.id()) + encoder.codec_->Indexes();
  encoder.schema_ = std::make_shared<SchemaCache::Registered>(std::move(found));
  return encoder;
}

absl::Status PartEncoder::Encode(FormatRecord* record) const {
  std::optional<std::string>& text = is_key_ ? record->key : record->value;
  if (!text.has_value()) return absl::OkStatus();
  std::string bytes = frame_;
  const absl::Status status = codec_->Encode(*text, &bytes);
  if (!status.ok() && !is_key_) return status;
  // A key is usually typed without quotes.
  if (!status.ok() &&
      !codec_->Encode(JsonQuoted(*text), &(bytes = frame_)).ok())
    return WithContext(status, "key");
  text = std::move(bytes);
  // Readers would prefer the header of a copied record to the new frame.
  std::erase_if(record->headers, [this](const auto& header) {
    return header.first ==
           (is_key_ ? record::kKeySchemaHeader : record::kValueSchemaHeader);
  });
  return absl::OkStatus();
}

}  // namespace barnabas::cli
