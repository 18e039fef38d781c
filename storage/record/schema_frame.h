// SchemaFrame: how a key or value names its schema, in Confluent's format.
//
//   before the payload:  0x00, id (4 bytes, big-endian), [indexes]
//   or in a header:      0x00, id, [indexes]  or  0x01, GUID (16), [indexes]
//
// The header takes precedence. Only Protobuf has the indexes, which select a
// message of the file. Other values may begin with a zero too, so a frame means
// something only if its id is registered.
#ifndef BARNABAS_STORAGE_RECORD_SCHEMA_FRAME_H_
#define BARNABAS_STORAGE_RECORD_SCHEMA_FRAME_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/types/span.h"
#include "storage/record/byte_order.h"
#include "storage/record/record.h"

namespace barnabas::record {

inline constexpr std::string_view kKeySchemaHeader = "__key_schema_id";
inline constexpr std::string_view kValueSchemaHeader = "__value_schema_id";
inline constexpr size_t kSchemaIdBytes = 5;
inline constexpr size_t kSchemaGuidBytes = 17;

struct SchemaFrame {
  // The first byte, and the id or the GUID.
  std::string_view name;
  // The rest of the header. Without a header, the indexes begin `payload`.
  std::optional<std::string_view> indexes;
  std::string_view payload;

  bool has_id() const { return name.size() == kSchemaIdBytes; }
  int32_t id() const { return LoadBigEndian<int32_t>(name.data() + 1); }
  std::string_view guid() const { return name.substr(1); }
};

// Returns the frame of a key or value, if it has one.
inline std::optional<SchemaFrame> SchemaFrameOf(
    std::string_view bytes, absl::Span<const HeaderView> headers,
    std::string_view header_name) {
  for (auto header = headers.rbegin(); header != headers.rend(); ++header) {
    if (header->name != header_name || !header->value.has_value()) continue;
    const std::string_view value = *header->value;
    const size_t size =
        value.starts_with('\1') ? kSchemaGuidBytes : kSchemaIdBytes;
    if (value.size() < size || (value[0] & ~1) != 0) return std::nullopt;
    return SchemaFrame{value.substr(0, size), value.substr(size), bytes};
  }
  if (bytes.size() < kSchemaIdBytes || bytes[0] != 0) return std::nullopt;
  return SchemaFrame{bytes.substr(0, kSchemaIdBytes), std::nullopt,
                     bytes.substr(kSchemaIdBytes)};
}

inline std::string SchemaIdPrefix(int32_t id) {
  std::string prefix(kSchemaIdBytes, '\0');
  StoreBigEndian(id, prefix.data() + 1);
  return prefix;
}

}  // namespace barnabas::record

#endif  // BARNABAS_STORAGE_RECORD_SCHEMA_FRAME_H_
