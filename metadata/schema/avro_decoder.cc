// Converts Avro's binary encoding to JSON. Every length is checked against the
// remaining input.
#include <cstdint>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "metadata/schema/avro_schema.h"

namespace barnabas::schema {
namespace {

class AvroDecoder {
 public:
  explicit AvroDecoder(std::string_view payload)
      : rest_(payload),
        values_left_(kEmptyValuesMax + kValueLevelsMax * std::ssize(payload)) {}

  // Without kWrites, it only passes the value, and `json` is null.
  template <bool kWrites>
  void Read(const AvroType& type, int level, std::string* json) {
    using enum AvroType::Kind;
    if (--values_left_ < 0) return Fail("it has too many empty items");
    if (kWrites && json->size() > kValueBytesMax)
      return Fail("it has more than 64 MiB as JSON");
    switch (type.kind) {
      case kNull:
        if (kWrites) json->append("null");
        return;
      case kBoolean: {
        const auto byte = Fixed<uint8_t>();
        if (byte > 1) return Fail("a boolean is neither 0 nor 1");
        if (kWrites) json->append(byte == 1 ? "true" : "false");
        return;
      }
      case kInt:
      case kLong: {
        const int64_t value = Number();
        if (type.kind == kInt && value != static_cast<int32_t>(value))
          return Fail("an int has more than 32 bits");
        if (!kWrites) return;
        return type.time.has_value() ? AppendTime(value, *type.time, json)
                                     : AppendInteger(value, json);
      }
      case kFloat:
        if (const auto value = Fixed<float>(); kWrites) AppendReal(value, json);
        return;
      case kDouble:
        if (const auto value = Fixed<double>(); kWrites)
          AppendReal(value, json);
        return;
      case kString:
        if (const auto text = Bytes(Number()); kWrites)
          AppendString(text, json);
        return;
      case kBytes:
      case kFixed: {
        const auto bytes = Bytes(type.kind == kFixed ? type.size : Number());
        if (type.precision > 0 && bytes.size() > kDecimalBytesMax)
          return Fail("a decimal has more than 1,000 digits");
        if (!kWrites) return;
        return type.precision > 0 ? AppendDecimal(bytes, type.scale, json)
                                  : AppendBase64(bytes, json);
      }
      case kEnum: {
        const auto index = static_cast<uint64_t>(Number());
        if (index >= type.symbols.size())
          return Fail("an enum has no such symbol");
        if (kWrites) AppendString(type.symbols[index], json);
        return;
      }
      case kUnion: {
        const auto index = static_cast<uint64_t>(Number());
        if (index >= type.items.size())
          return Fail("a union has no such branch");
        const AvroType& branch = *type.items[index];
        Read<kWrites>(branch, level, json);
        if (!kWrites || !type.ambiguous[index] || fault_ != nullptr) return;
        json->pop_back();
        json->append(branch.fields.empty() ? "" : ",").append("\"@type\":");
        AppendString(branch.name, json);
        return json->push_back('}');
      }
      case kArray:
      case kMap:
      case kRecord:
        return ReadNested<kWrites>(type, level + 1, json);
    }
  }

  absl::Status Finish() {
    if (!rest_.empty()) Fail("bytes follow its end");
    if (fault_ == nullptr) return absl::OkStatus();
    return InvalidValue(
        absl::StrCat("not a value of its Avro schema: ", fault_));
  }

 private:
  // Null and empty records take no bytes, so the input does not bound them.
  static constexpr int64_t kEmptyValuesMax = 10'000;

  template <bool kWrites>
  [[gnu::noinline]] void ReadNested(const AvroType& type, int level,
                                    std::string* json) {
    if (level > kValueLevelsMax)
      return Fail("it is nested more than 100 levels deep");
    const bool is_array = type.kind == AvroType::Kind::kArray;
    const auto item = [&](std::string_view name, const AvroType& inner) {
      if (kWrites && !is_array) {
        AppendString(name, json);
        json->push_back(':');
      }
      Read<kWrites>(inner, level, json);
      if (kWrites) json->push_back(',');
    };
    if (kWrites) json->push_back(is_array ? '[' : '{');
    for (const AvroType::Field& field : type.fields) {
      if (fault_ == nullptr) item(field.name, *field.type);
    }
    for (int64_t count = 0; !type.items.empty() && (count = Number()) != 0;) {
      // A negative count is followed by the size of its block.
      if (count < 0) Number();
      for (; count != 0 && fault_ == nullptr; count += count < 0 ? 1 : -1)
        item(is_array ? "" : Bytes(Number()), *type.items[0]);
    }
    if (!kWrites) return;
    if (json->back() == ',') json->pop_back();
    json->push_back(is_array ? ']' : '}');
  }

  void Fail(const char* fault) {
    if (fault_ == nullptr) fault_ = fault;
    rest_ = {};
  }

  int64_t Number() {
    const std::optional<uint64_t> value = TakeVarint(&rest_);
    if (!value.has_value()) Fail("it ends too early");
    return FromZigZag(value.value_or(0));
  }

  std::string_view Bytes(int64_t size) {
    if (size < 0 || size > std::ssize(rest_)) Fail("it ends too early");
    const std::string_view bytes = rest_.substr(0, size);
    rest_.remove_prefix(bytes.size());
    return bytes;
  }

  template <typename Value>
  Value Fixed() {
    Value value = 0;
    const std::string_view bytes = Bytes(sizeof(value));
    if (!bytes.empty()) std::memcpy(&value, bytes.data(), sizeof(value));
    return value;
  }

  std::string_view rest_;
  int64_t values_left_;
  const char* fault_ = nullptr;
};

}  // namespace

absl::Status AvroSchema::Decode(std::string_view payload,
                                std::string* json) const {
  // Confluent's serializers write such a value without its length.
  if (root_->kind == AvroType::Kind::kBytes) {
    AppendBase64(payload, json);
    return absl::OkStatus();
  }
  AvroDecoder decoder(payload);
  decoder.Read<true>(*root_, 0, json);
  return decoder.Finish();
}

absl::Status AvroSchema::DecodeFields(
    std::string_view payload, absl::Span<std::string* const> wanted) const {
  AvroDecoder decoder(payload);
  size_t bytes = 0;
  for (size_t i = 0; i < wanted.size(); ++i) {
    const AvroType& type = *root_->fields[i].type;
    if (wanted[i] == nullptr) {
      decoder.Read<false>(type, 1, nullptr);
      continue;
    }
    wanted[i]->clear();
    decoder.Read<true>(type, 1, wanted[i]);
    bytes += wanted[i]->size();
    if (bytes > kValueBytesMax)
      return InvalidValue("the value has more than 64 MiB as JSON");
  }
  return decoder.Finish();
}

}  // namespace barnabas::schema
