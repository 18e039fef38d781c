// Writer and Reader: the types of Kafka's protocol, in their flexible form
// (KIP-482). Kafka's records about groups use them too.
//
// Integers are big-endian. Counts and lengths are variable-length integers,
// increased by one, and 0 means null. Use an object on one thread at a time.
#ifndef BARNABAS_PROTO_KAFKA_WIRE_H_
#define BARNABAS_PROTO_KAFKA_WIRE_H_

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "proto/types/uuid.h"

namespace barnabas::kafka {

class Writer {
 public:
  // The tagged fields of a structure. Those with default values are left out.
  using Tags = std::map<uint32_t, Writer>;

  template <typename T>
  void Int(T value) {
    char bytes[sizeof(T)];
    for (size_t i = 0; i < sizeof(T); ++i) {
      bytes[i] = static_cast<char>(value >> (8 * (sizeof(T) - 1 - i)));
    }
    bytes_.append(bytes, sizeof(T));
  }
  void Id(const Uuid& id) {
    bytes_.append(reinterpret_cast<const char*>(id.bytes().data()),
                  id.bytes().size());
  }
  void Count(size_t count) { Varint(count + 1); }
  void Text(std::string_view text) {
    Count(text.size());
    bytes_.append(text);
  }
  void TextOrNull(std::string_view text) {
    if (text.empty()) return Varint(0);
    Text(text);
  }
  // Callers have limited the length of names to far less than 32 KiB.
  void KeyText(std::string_view text) {
    Int(static_cast<int16_t>(text.size()));
    bytes_.append(text);
  }
  void EndStructure(const Tags& tags) {
    Varint(tags.size());
    for (const auto& [tag, field] : tags) {
      Varint(tag);
      Varint(field.bytes_.size());
      bytes_.append(field.bytes_);
    }
  }
  void Bytes(std::string_view bytes) { bytes_.append(bytes); }
  void Varint(size_t value) {
    for (; value >= 0x80; value >>= 7) {
      bytes_.push_back(static_cast<char>(value | 0x80));
    }
    bytes_.push_back(static_cast<char>(value));
  }

  size_t size() const { return bytes_.size(); }
  std::string Take() { return std::move(bytes_); }

 private:
  std::string bytes_;
};

// Reads what Writer writes. After the first malformed field, it returns zeros
// and empty texts, and is not valid.
class Reader {
 public:
  explicit Reader(std::string_view bytes) : rest_(bytes) {}

  template <typename T>
  T Int() {
    uint64_t value = 0;
    for (const char byte : Bytes(sizeof(T))) {
      value = value << 8 | static_cast<uint8_t>(byte);
    }
    return static_cast<T>(value);
  }
  Uuid Id() {
    std::array<uint8_t, 16> id{};
    const std::string_view bytes = Bytes(id.size());
    std::copy(bytes.begin(), bytes.end(), id.begin());
    return Uuid(id);
  }
  // Null counts as empty. Each element has at least one byte.
  size_t Count() {
    const size_t count = std::max<size_t>(Varint(), 1) - 1;
    return Require(count <= rest_.size()) ? count : 0;
  }
  std::string Text() { return std::string(Bytes(Count())); }
  std::string KeyText() { return std::string(Bytes(Int<uint16_t>())); }
  // Calls `read` for each element of an array.
  template <typename Read>
  void Array(Read read) {
    for (size_t left = Count(); left > 0 && valid_; --left) read();
  }
  // Calls `read(tag, reader)` for each tagged field. It may ignore the field.
  template <typename Read>
  void EndStructure(Read read) {
    for (size_t left = Varint(); left > 0 && valid_; --left) {
      const size_t tag = Varint();
      Reader field(Bytes(Varint()));
      read(tag, field);
      Require(field.valid_);
    }
  }

  std::string_view Bytes(size_t size) {
    if (!Require(size <= rest_.size())) return {};
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(size);
    return bytes;
  }
  size_t Varint() {
    size_t value = 0;
    for (int shift = 0; Require(shift < 32); shift += 7) {
      const size_t byte = Int<uint8_t>();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
    return 0;
  }

  bool Require(bool condition) { return valid_ = valid_ && condition; }
  bool valid() const { return valid_; }
  bool AtValidEnd() const { return valid_ && rest_.empty(); }
  size_t bytes_left() const { return rest_.size(); }

 private:
  std::string_view rest_;
  bool valid_ = true;
};

}  // namespace barnabas::kafka

#endif  // BARNABAS_PROTO_KAFKA_WIRE_H_
