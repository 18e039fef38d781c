// Converts JSON to Avro's binary encoding. It refuses what it would have to
// drop or cut: unknown fields, and too many digits.
#include <algorithm>
#include <cmath>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/json_document.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace {

class AvroEncoder {
 public:
  enum class Form {
    // Only the most natural form of each type, to choose a branch.
    kExact,
    // Also numbers and booleans as strings, as CSV has them.
    kLenient,
    // The default of a field. Its bytes are the characters U+0000 to U+00FF.
    kDefault,
  };

  // Unions are tried branch by branch, which `steps` bounds.
  AvroEncoder(std::string* payload, int64_t steps)
      : out_(*payload), steps_left_(steps) {}

  // Saves the time to build messages if the caller does not use error().
  void OmitMessages() { error_level_ = SIZE_MAX; }

  bool Write(const AvroType& type, const Json& value, Form form) {
    // A small input can make the encoder copy a long default many times.
    if (form == Form::kDefault) Charge(StringOf(value));
    if (--steps_left_ < 0 || path_.size() > kValueLevelsMax ||
        out_.size() > kValueBytesMax) {
      steps_left_ = -1;
      return false;
    }
    if (type.kind == Kind::kUnion) return WriteUnion(type, value, form);
    if (type.kind == Kind::kRecord && value.is_object())
      return WriteRecord(type, value, form);
    if (type.kind == Kind::kArray
            ? value.is_array()
            : type.kind == Kind::kMap && value.is_object())
      return WriteItems(type, value, form);
    if (WriteScalar(type, value, form)) return true;
    if (form == Form::kLenient && value.is_string() &&
        type.kind <= Kind::kDouble && !type.time.has_value()) {
      const auto cell = ReadJson(
          value == "" ? "null" : absl::AsciiStrToLower(StringOf(value)), 0,
          ErrorCode::kInvalidRecord);
      if (cell.ok() && WriteScalar(type, *cell, form)) return true;
    }
    return Fail([&] { return Shown(value) + " is not " + Expected(type); });
  }

  absl::Status error() const {
    return InvalidValue(steps_left_ < 0
                            ? "the value is too large or too deep, or fits too "
                              "many branches of its unions"
                            : error_);
  }

 private:
  using Kind = AvroType::Kind;

  void Charge(const std::string& text) {
    constexpr int64_t kBytesPerStep = 64;
    steps_left_ -= std::ssize(text) / kBytesPerStep;
  }

  static std::string Expected(const AvroType& type) {
    if (type.precision > 0)
      return absl::StrCat(
          "a decimal of ", type.precision, " digits with ", type.scale,
          " after the point",
          type.precision > 15 ? " (more than 15 digits need quotes)" : "");
    if (type.time.has_value()) {
      std::string text = "a time such as ";
      AppendTime(0, *type.time, &text);
      return text;
    }
    if (type.kind == Kind::kBytes) return "bytes in base64";
    if (type.kind == Kind::kFixed)
      return absl::StrCat(type.size, " bytes in base64");
    if (type.kind == Kind::kEnum) return "a symbol of " + type.name;
    if (type.kind != Kind::kUnion) return "of the type " + type.name;
    std::string text;
    for (const AvroType* const branch :
         absl::MakeSpan(type.items).subspan(0, 5))
      absl::StrAppend(&text, text.empty() ? "" : " or ",
                      branch->kind == Kind::kNull ? "null" : Expected(*branch));
    return text;
  }

  // Among the branches of a union, the deepest error says the most.
  bool Fail(absl::FunctionRef<std::string()> what) {
    if (path_.size() < error_level_) return false;
    error_level_ = path_.size();
    error_.clear();
    for (const std::string_view step : path_)
      absl::StrAppend(&error_,
                      error_.empty() ? "field "
                      : step == "[]" ? ""
                                     : ".",
                      Excerpt(step));
    absl::StrAppend(&error_, path_.empty() ? "" : ": ", what());
    return false;
  }

  bool At(std::string_view step, absl::FunctionRef<bool()> write) {
    path_.push_back(step);
    const bool written = write();
    path_.pop_back();
    return written;
  }

  bool WriteUnion(const AvroType& type, const Json& value, Form form) {
    const size_t begin = out_.size();
    const size_t error_level = error_level_;
    const auto as_branch = [&](int64_t index, const Json& inner, Form with) {
      const std::string& name = type.items[index]->name;
      const bool named = &inner != &value || Member(value, "@type") == name;
      if (value.is_object() && !named && with != Form::kDefault &&
          (type.ambiguous[index] ||
           (type.items[index]->named() && value.contains("@type")))) {
        return At("@type", [&] {
          return Fail([&] {
            return "it must name a record of the union, such as " + name;
          });
        });
      }
      out_.resize(begin);
      AppendZigZag(index, &out_);
      if (!Write(*type.items[index], inner, with)) return false;
      error_level_ = error_level;
      return true;
    };
    const int64_t count = steps_left_ < 0 ? 0 : std::ssize(type.items);
    for (int64_t i = 0; i < count && form == Form::kLenient; ++i) {
      if (as_branch(i, value, Form::kExact)) return true;
    }
    // Only the lenient form has already counted a step for each branch.
    const int64_t records =
        form == Form::kLenient
            ? std::ranges::count(type.items, Kind::kRecord, &AvroType::kind)
            : 0;
    // A record with exactly these fields precedes one that has further
    // defaults.
    for (int64_t i = 0; i < count && form == Form::kLenient; ++i) {
      const bool complete = type.items[i]->kind == Kind::kRecord &&
                            type.items[i]->fields.size() == value.size();
      if (complete && records > 1 && as_branch(i, value, form)) return true;
    }
    error_level_ = error_level;
    // Empty bytes precede null, for which an empty text can also stand.
    for (int64_t i = 0; i < count && form == Form::kLenient; ++i) {
      if (value.is_string() && type.items[i]->kind == Kind::kBytes &&
          StringOf(value).empty() && as_branch(i, value, form))
        return true;
    }
    for (int64_t i = 0; i < count; ++i) {
      if (as_branch(i, value, form)) return true;
    }
    // Avro's own JSON encoding names the branch.
    for (int64_t i = 0; i < count && form != Form::kDefault; ++i) {
      if (value.size() == 1 && value.contains(type.items[i]->name))
        return as_branch(i, value.front(), form);
    }
    return Fail([&] { return Shown(value) + " is not " + Expected(type); });
  }

  bool WriteRecord(const AvroType& type, const Json& value, Form form) {
    for (auto each = value.begin();
         each != value.end() && form != Form::kDefault; ++each) {
      if (type.positions.contains(each.key()) ||
          (each.key() == "@type" && *each == type.name))
        continue;
      return At(each.key(), [&] {
        return Fail([&] { return type.name + " has no such field"; });
      });
    }
    return std::ranges::all_of(type.fields, [&](const AvroType::Field& field) {
      return At(field.name, [&] {
        const auto found = value.find(field.name);
        if (found != value.end()) return Write(*field.type, *found, form);
        if (field.default_value != nullptr && form != Form::kExact)
          return Write(*field.type, *field.default_value, Form::kDefault);
        return (form == Form::kLenient && Write(*field.type, Json(), form)) ||
               Fail([] { return "it is missing, and has no default"; });
      });
    });
  }

  bool WriteItems(const AvroType& type, const Json& value, Form form) {
    if (!value.empty()) AppendZigZag(std::ssize(value), &out_);
    for (auto each = value.begin(); each != value.end(); ++each) {
      if (value.is_object() && form == Form::kDefault) Charge(each.key());
      if (value.is_object()) WriteSized(each.key());
      if (!At("[]", [&] { return Write(*type.items[0], *each, form); }))
        return false;
    }
    out_.push_back(0);
    return true;
  }

  void WriteSized(const std::string& bytes) {
    AppendZigZag(std::ssize(bytes), &out_);
    out_ += bytes;
  }

  bool WriteScalar(const AvroType& type, const Json& value, Form form) {
    switch (type.kind) {
      case Kind::kNull:
        return value.is_null();
      case Kind::kBoolean:
        if (value.is_boolean()) out_.push_back(value.get<bool>() ? 1 : 0);
        return value.is_boolean();
      case Kind::kInt:
      case Kind::kLong:
        return WriteInteger(type, value, form);
      case Kind::kFloat:
        return WriteReal<float>(value, form);
      case Kind::kDouble:
        return WriteReal<double>(value, form);
      case Kind::kString:
        if (value.is_string()) WriteSized(StringOf(value));
        return value.is_string();
      case Kind::kEnum: {
        const auto found = type.positions.find(StringOf(value));
        if (found != type.positions.end()) AppendZigZag(found->second, &out_);
        return found != type.positions.end();
      }
      case Kind::kBytes:
      case Kind::kFixed: {
        const std::optional<std::string> bytes = BytesOf(type, value, form);
        if (!bytes.has_value()) return false;
        if (type.kind == Kind::kBytes) AppendZigZag(std::ssize(*bytes), &out_);
        out_ += *bytes;
        return type.kind == Kind::kBytes || std::ssize(*bytes) == type.size;
      }
      case Kind::kArray:
      case Kind::kMap:
      case Kind::kUnion:
      case Kind::kRecord:
        break;
    }
    return false;
  }

  bool WriteInteger(const AvroType& type, const Json& value, Form form) {
    std::optional<int64_t> number;
    if (value.is_string() && type.time.has_value() && form != Form::kDefault) {
      number = ParseTime(StringOf(value), *type.time);
    } else if (type.time.has_value() && form == Form::kExact) {
      return false;
    } else if (value.is_number_float()) {
      const auto real = value.get<double>();
      if (form == Form::kLenient && std::trunc(real) == real &&
          std::abs(real) < 0x1p53)
        number = static_cast<int64_t>(real);
    } else if (value.is_number_unsigned() ? value.get<uint64_t>() <= INT64_MAX
                                          : value.is_number()) {
      number = value.get<int64_t>();
    }
    if (!number.has_value() ||
        (type.kind == Kind::kInt && *number != static_cast<int32_t>(*number)))
      return false;
    AppendZigZag(*number, &out_);
    return true;
  }

  template <typename Real>
  bool WriteReal(const Json& value, Form form) {
    using Limits = std::numeric_limits<Real>;
    Real real = Limits::quiet_NaN();
    if (value.is_number()) {
      real = static_cast<Real>(value.get<double>());
      // Another branch of the union may hold the number without rounding.
      if (std::isinf(real) ||
          (form == Form::kExact && real != value.get<long double>()))
        return false;
    } else if (form != Form::kExact &&
               (value == "Infinity" || value == "-Infinity")) {
      real = value == "Infinity" ? Limits::infinity() : -Limits::infinity();
    } else if (form == Form::kExact || value != "NaN") {
      return false;
    }
    out_.append(reinterpret_cast<const char*>(&real), sizeof(real));
    return true;
  }

  static std::optional<std::string> BytesOf(const AvroType& type,
                                            const Json& value, Form form) {
    // In a union, a branch for numbers or strings takes precedence.
    if (form == Form::kExact && (type.precision == 0 || value.is_number()))
      return std::nullopt;
    if (type.precision > 0 && form != Form::kDefault)
      return DecimalOf(type, value);
    if (!value.is_string()) return std::nullopt;
    const std::string& text = StringOf(value);
    std::string bytes;
    if (form != Form::kDefault) {
      // Many words are base64 without padding.
      if (absl::Base64Unescape(text, &bytes) &&
          absl::Base64Escape(bytes) == text)
        return bytes;
      return std::nullopt;
    }
    for (size_t i = 0; i < text.size(); ++i) {
      const auto first = static_cast<uint8_t>(text[i]);
      if (first > 0xc3) return std::nullopt;
      bytes.push_back(static_cast<char>(
          first < 0x80 ? first : first << 6 | (text[++i] & 0x3f)));
    }
    return bytes;
  }

  static std::optional<std::string> DecimalOf(const AvroType& type,
                                              const Json& value) {
    std::string text = value.is_number() ? value.dump() : StringOf(value);
    if (value.is_number_float()) {
      // The parser has rounded a number with more digits than this.
      text = absl::StrFormat("%.15g", value.get<double>());
      if (double back = 0; !absl::SimpleAtod(text, &back) ||
                           back != value.get<double>() ||
                           std::abs(back) >= 1e15)
        return std::nullopt;
    }
    std::optional<std::string> bytes =
        ParseDecimal(text, type.precision, type.scale);
    if (bytes.has_value() && std::ssize(*bytes) < type.size)
      bytes->insert(0, type.size - bytes->size(),
                    (bytes->front() & 0x80) == 0 ? '\0' : '\xff');
    return bytes;
  }

  std::string& out_;
  int64_t steps_left_;
  std::vector<std::string_view> path_;
  std::string error_;
  size_t error_level_ = 0;
};

constexpr int64_t kAvroStepsMin = 100'000;

}  // namespace

bool HasValidDefault(const AvroType::Field& field) {
  std::string payload;
  AvroEncoder encoder(&payload, kAvroStepsMin);
  encoder.OmitMessages();
  return field.default_value != nullptr &&
         encoder.Write(*field.type, *field.default_value,
                       AvroEncoder::Form::kDefault);
}

absl::Status AvroSchema::Encode(std::string_view json,
                                std::string* payload) const {
  ASSIGN_OR_RETURN(const Json value, ReadJsonValue(json));
  if (root_->kind == AvroType::Kind::kBytes) {
    // Confluent's serializers write such a value without its length.
    std::string bytes;
    if (!value.is_string() || !absl::Base64Unescape(StringOf(value), &bytes))
      return InvalidValue(Shown(value) + " is not bytes in base64");
    *payload += bytes;
    return absl::OkStatus();
  }
  AvroEncoder encoder(payload, kAvroStepsMin + 100 * std::ssize(json));
  return encoder.Write(*root_, value, AvroEncoder::Form::kLenient)
             ? absl::OkStatus()
             : encoder.error();
}

}  // namespace barnabas::schema
