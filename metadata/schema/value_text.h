// The parts of values that Avro and Protobuf share: variable-length numbers,
// and the JSON of numbers, bytes, times and decimals.
#ifndef BARNABAS_METADATA_SCHEMA_VALUE_TEXT_H_
#define BARNABAS_METADATA_SCHEMA_VALUE_TEXT_H_

#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace barnabas::schema {

// Removes a number of base 128 from the front. It is absent if it is malformed.
inline std::optional<uint64_t> TakeVarint(std::string_view* bytes) {
  uint64_t value = 0;
  for (size_t i = 0; i < bytes->size() && i < 10; ++i) {
    const auto byte = static_cast<uint8_t>((*bytes)[i]);
    value |= uint64_t{byte & 0x7fU} << (7 * i);
    if (byte >= 0x80) continue;
    bytes->remove_prefix(i + 1);
    return value;
  }
  return std::nullopt;
}
inline int64_t FromZigZag(uint64_t value) {
  return static_cast<int64_t>((value >> 1) ^ -(value & 1));
}
void AppendZigZag(int64_t value, std::string* bytes);

template <typename Integer>
void AppendInteger(Integer value, std::string* json) {
  char text[24];
  json->append(text,
               std::to_chars(text, text + sizeof(text), value).ptr - text);
}
// Writes the shortest text that gives the value again, always with a point or
// an exponent. JSON lacks NaN and the infinities, so they become strings.
void AppendReal(float value, std::string* json);
void AppendReal(double value, std::string* json);
// Invalid UTF-8 becomes U+FFFD.
void AppendString(std::string_view text, std::string* json);
void AppendBase64(std::string_view bytes, std::string* json);

// A number of days or of parts of a second, since 1970 or since midnight.
struct TimeUnit {
  enum class Kind { kDate, kTime, kTimestamp, kLocalTimestamp };
  Kind kind = Kind::kTimestamp;
  // After the point: 3, 6 or 9, and 0 for a date.
  int digits = 0;
};
// Writes RFC 3339 in quotes, or the number if that cannot express it.
void AppendTime(int64_t value, TimeUnit unit, std::string* json);
// The same for a time within the years 1 to 9999.
void AppendTime(int64_t seconds, int64_t fraction, TimeUnit unit,
                std::string* json);
bool IsWritableTime(int64_t seconds);
// The result is absent if the text is invalid or more precise than the unit.
std::optional<int64_t> ParseTime(std::string text, TimeUnit unit);

// The conversion of a decimal takes quadratic time.
inline constexpr int kDecimalDigitsMax = 1000;
inline constexpr size_t kDecimalBytesMax = 416;
// `bytes` are the unscaled value, big-endian in two's complement.
void AppendDecimal(std::string_view bytes, int scale, std::string* json);
// Returns the fewest such bytes, or nothing if digits would be lost.
std::optional<std::string> ParseDecimal(std::string_view text, int precision,
                                        int scale);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_VALUE_TEXT_H_
