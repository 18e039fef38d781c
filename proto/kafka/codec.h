// Encodes and decodes the messages of Kafka's protocol, in all versions.
//
// A message is a struct with one function that lists its fields in the order of
// the wire. The members have the names that Kafka's protocol guide gives them:
//
//   void Fields(auto& f) {
//     WIRE_FIELD(group_id);
//     WIRE_FIELD(group_instance_id, Since(3));
//     WIRE_FIELD(topics, Until(7) | NullSince(2));
//   }
//
// | member                      | on the wire                                |
// | bool, numbers, enums, Uuid  | the same, big-endian                       |
// | std::string                 | a string, or bytes with the rule AsBytes() |
// | std::vector                 | an array                                   |
// | Records                     | bytes, which are not copied when decoded   |
// | std::optional               | may be null, or absent if it is Tagged()   |
//
// A field that a version lacks keeps its default value, and is not written.
// Unknown tagged fields are skipped. The functions are thread-safe.
#ifndef BARNABAS_PROTO_KAFKA_CODEC_H_
#define BARNABAS_PROTO_KAFKA_CODEC_H_

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "proto/kafka/wire.h"
#include "proto/types/limits.h"
#include "proto/types/uuid.h"

namespace barnabas::kafka {

using Version = int16_t;
inline constexpr Version kNoVersion = std::numeric_limits<Version>::max();

// In which versions a field exists, and in which form. Combine rules with `|`.
struct FieldRule {
  Version since = 0;
  Version until = kNoVersion;
  // For std::optional.
  Version null_since = 0;
  int32_t tag = -1;
  bool bytes = false;

  constexpr bool Covers(Version version) const {
    return since <= version && version <= until;
  }
  constexpr FieldRule operator|(const FieldRule& other) const {
    return {std::max(since, other.since), std::min(until, other.until),
            std::max(null_since, other.null_since), std::max(tag, other.tag),
            bytes || other.bytes};
  }
};
// Both bounds are inclusive.
constexpr FieldRule Since(Version version) { return {.since = version}; }
constexpr FieldRule Until(Version version) { return {.until = version}; }
constexpr FieldRule NullSince(Version version) {
  return {.null_since = version};
}
// The member is a std::optional. List tagged fields in the order of their tags.
constexpr FieldRule Tagged(int32_t tag) { return {.tag = tag}; }
constexpr FieldRule AsBytes() { return {.bytes = true}; }

#define WIRE_FIELD(name, ...) \
  f(#name, name, ::barnabas::kafka::FieldRule(__VA_ARGS__))

// In the fields `*authorized_operations`: the response does not list them.
inline constexpr int32_t kNoOperations = std::numeric_limits<int32_t>::min();

// The record batches of a partition.
struct Records {
  // After decoding, a part of the input.
  std::string_view bytes = {};
  // Instead of `bytes`: the sender inserts this many bytes after the encoding.
  size_t inserted = 0;
};

// The version of a message, and whether it has the form of KIP-482.
struct Format {
  Version version = 0;
  bool flexible = false;
};

// What requests have as the static member `kApi`.
struct Api {
  int16_t key = 0;
  std::string_view name;
  // The versions that are served, inclusive.
  Version oldest = 0;
  Version newest = 0;
  Version flexible_since = kNoVersion;

  constexpr Format FormatOf(Version version) const {
    return {version, version >= flexible_since};
  }
};

template <typename T>
inline constexpr bool kIsOptional = false;
template <typename T>
inline constexpr bool kIsOptional<std::optional<T>> = true;
template <typename T>
inline constexpr bool kIsVector = false;
template <typename T>
inline constexpr bool kIsVector<std::vector<T>> = true;
// Whether a value begins with its length, which also expresses null.
template <typename T>
inline constexpr bool kHasLength =
    kIsVector<T> || std::is_same_v<T, std::string> ||
    std::is_same_v<T, Records>;

// Whether a length has 16 instead of 32 bits, unless the format is flexible.
template <typename T>
constexpr bool HasShortLength(const FieldRule& rule) {
  return std::is_same_v<T, std::string> && !rule.bytes;
}

class Decoder {
 public:
  Decoder(std::string_view bytes, Format format,
          int64_t elements_max = kKafkaElementsMax)
      : in_(bytes), format_(format), elements_left_(elements_max) {}

  // Returns false if the bytes are malformed, or have more than
  // `elements_max` elements in arrays. Like Kafka, it ignores bytes after
  // the message.
  template <typename Message>
  [[nodiscard]] bool Decode(Message& message) {
    Read(message, {});
    return in_.valid();
  }
  // The name of the field at which decoding has failed.
  std::string_view field() const { return field_; }

  template <typename T>
  void operator()(const char* name, T& value, const FieldRule& rule) {
    if (!rule.Covers(format_.version) || rule.tag != tag_ || !in_.valid())
      return;
    field_ = name;
    if constexpr (kIsOptional<T>) {
      if (rule.tag < 0) return ReadNullable(value, rule);
      if constexpr (kHasLength<typename T::value_type>) {
        ReadNullable(value, rule);
      } else {
        Read(value.emplace(), rule);
      }
    } else {
      Read(value, rule);
    }
  }

 private:
  // Negative for null.
  int64_t ReadLength(bool is_short) {
    if (!format_.flexible)
      return is_short ? in_.Int<int16_t>() : in_.Int<int32_t>();
    const int64_t length = static_cast<int64_t>(in_.Varint()) - 1;
    in_.Require(!is_short || length <= std::numeric_limits<int16_t>::max());
    return length;
  }

  template <typename T>
  void ReadNullable(std::optional<T>& value, const FieldRule& rule) {
    value.reset();
    if constexpr (kHasLength<T>) {
      const int64_t length = ReadLength(HasShortLength<T>(rule));
      if (length >= 0) return ReadContent(value.emplace(), length);
    } else {
      if (in_.Int<int8_t>() >= 0) return Read(value.emplace(), rule);
    }
    in_.Require(format_.version >= rule.null_since);
  }

  template <typename T>
  void Read(T& value, const FieldRule& rule) {
    if constexpr (std::is_same_v<T, bool>) {
      value = in_.Int<int8_t>() != 0;
    } else if constexpr (std::is_enum_v<T>) {
      value = static_cast<T>(in_.Int<std::underlying_type_t<T>>());
    } else if constexpr (std::is_integral_v<T>) {
      value = in_.Int<T>();
    } else if constexpr (std::is_same_v<T, double>) {
      value = std::bit_cast<double>(in_.Int<uint64_t>());
    } else if constexpr (std::is_same_v<T, Uuid>) {
      value = in_.Id();
    } else if constexpr (kHasLength<T>) {
      const int64_t length = ReadLength(HasShortLength<T>(rule));
      if (in_.Require(length >= 0)) ReadContent(value, length);
    } else {
      const int32_t outer = std::exchange(tag_, -1);
      value.Fields(*this);
      if (format_.flexible) ReadTaggedFields(value);
      tag_ = outer;
    }
  }

  template <typename T>
  void ReadTaggedFields(T& value) {
    for (size_t left = in_.Varint(); left > 0 && in_.valid(); --left) {
      tag_ = static_cast<int32_t>(in_.Varint() & 0x7fffffff);
      const Reader content(in_.Bytes(in_.Varint()));
      // Each tag costs a pass over the fields.
      in_.Require(--elements_left_ >= 0);
      Reader outer = std::exchange(in_, content);
      value.Fields(*this);
      outer.Require(in_.valid());
      in_ = outer;
    }
  }

  void ReadContent(std::string& text, int64_t length) {
    text = in_.Bytes(length);
  }
  void ReadContent(Records& records, int64_t length) {
    records.bytes = in_.Bytes(length);
  }
  template <typename T>
  void ReadContent(std::vector<T>& array, int64_t count) {
    elements_left_ -= count;
    if (!in_.Require(elements_left_ >= 0 &&
                     static_cast<size_t>(count) <= in_.bytes_left()))
      return;
    array.clear();
    array.reserve(count);
    while (count-- > 0 && in_.valid()) Read(array.emplace_back(), {});
  }

  Reader in_;
  const Format format_;
  int64_t elements_left_;
  // The tagged field to read, or -1 for the other fields.
  int32_t tag_ = -1;
  const char* field_ = "";
};

class Encoder {
 public:
  explicit Encoder(Format format) : format_(format) {}

  // Appends the message. Returns false if a field is null although the version
  // has no null there, or if a string has more than 32,767 bytes.
  template <typename Message>
  [[nodiscard]] bool Encode(const Message& message) {
    // Fields is not const, because the decoder uses it too.
    Write(const_cast<Message&>(message), {});
    return refused_ == nullptr;
  }
  // The name of the field that was refused.
  std::string_view field() const { return refused_ == nullptr ? "" : refused_; }
  // The bytes. Callers may write a header before the message.
  Writer& out() { return out_; }
  // The positions in the bytes at which Records::inserted belong, in order.
  const std::vector<size_t>& insertions() const { return insertions_; }

  template <typename T>
  void operator()(const char* name, T& value, const FieldRule& rule) {
    if (!rule.Covers(format_.version)) return;
    field_ = name;
    if constexpr (!kIsOptional<T>) {
      Write(value, rule);
    } else if (rule.tag < 0) {
      WriteNullable(value, rule);
    } else if (value.has_value()) {
      std::swap(out_, tags_[rule.tag]);
      Write(*value, rule);
      std::swap(out_, tags_[rule.tag]);
    }
  }

 private:
  // -1 for null.
  void WriteLength(int64_t length, bool is_short) {
    if (is_short && length > std::numeric_limits<int16_t>::max())
      refused_ = field_;
    if (format_.flexible) return out_.Varint(length + 1);
    if (!is_short) return out_.Int(static_cast<int32_t>(length));
    out_.Int(static_cast<int16_t>(length));
  }

  template <typename T>
  void WriteNullable(std::optional<T>& value, const FieldRule& rule) {
    if (!value.has_value() && format_.version < rule.null_since)
      refused_ = field_;
    if constexpr (kHasLength<T>) {
      if (!value.has_value()) WriteLength(-1, HasShortLength<T>(rule));
    } else {
      out_.Int<int8_t>(value.has_value() ? 1 : -1);
    }
    if (value.has_value()) Write(*value, rule);
  }

  template <typename T>
  void Write(T& value, const FieldRule& rule) {
    if constexpr (std::is_same_v<T, bool>) {
      out_.Int<int8_t>(value ? 1 : 0);
    } else if constexpr (std::is_enum_v<T>) {
      out_.Int(static_cast<std::underlying_type_t<T>>(value));
    } else if constexpr (std::is_integral_v<T>) {
      out_.Int(value);
    } else if constexpr (std::is_same_v<T, double>) {
      out_.Int(std::bit_cast<uint64_t>(value));
    } else if constexpr (std::is_same_v<T, Uuid>) {
      out_.Id(value);
    } else if constexpr (std::is_same_v<T, std::string>) {
      WriteLength(std::ssize(value), !rule.bytes);
      out_.Bytes(value);
    } else if constexpr (std::is_same_v<T, Records>) {
      WriteLength(value.bytes.size() + value.inserted, /*is_short=*/false);
      out_.Bytes(value.bytes);
      if (value.inserted > 0) insertions_.push_back(out_.size());
    } else if constexpr (kIsVector<T>) {
      WriteLength(std::ssize(value), /*is_short=*/false);
      for (auto& element : value) Write(element, {});
    } else {
      Writer::Tags outer = std::exchange(tags_, {});
      value.Fields(*this);
      if (format_.flexible) out_.EndStructure(tags_);
      tags_ = std::move(outer);
    }
  }

  const Format format_;
  Writer out_;
  std::vector<size_t> insertions_;
  // Those of the structure that is being written.
  Writer::Tags tags_;
  const char* field_ = "";
  const char* refused_ = nullptr;
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_CODEC_H_
