#include "metadata/schema/protobuf_codec.h"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/type.pb.h>
#include <google/protobuf/util/json_util.h>
#include <google/protobuf/util/type_resolver_util.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>
#include <cstring>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "absl/types/span.h"
#include "metadata/schema/json_document.h"
#include "metadata/schema/protobuf_imports.h"
#include "metadata/schema/protobuf_source.h"
#include "metadata/schema/value_text.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace pb = google::protobuf;
namespace {

constexpr char kTypeUrlPrefix[] = "type.googleapis.com";

// Returns the name of a type of libprotobuf, or an empty text.
std::string_view WellKnownName(const pb::Descriptor& type) {
  const std::string& file = type.file()->name();
  if (!file.starts_with("google/protobuf/") || WellKnownFile(file) == nullptr)
    return "";
  return type.name();
}

bool IsWrapper(const pb::Descriptor& type) {
  return type.file()->name() == "google/protobuf/wrappers.proto";
}

class ProtobufDecoder {
 public:
  explicit ProtobufDecoder(std::string* json) : json_(*json) {}

  absl::Status Run(const pb::Descriptor& type, std::string_view bytes) {
    WriteMessage(type, {Item{.bytes = bytes}});
    if (fault_.empty()) return absl::OkStatus();
    return InvalidValue(absl::StrCat("not a message of the type ",
                                     type.full_name(), ": ", fault_));
  }

 private:
  using Field = pb::FieldDescriptor;
  enum Wire { kVarint, kFixed64, kSized, kGroup, kGroupEnd, kFixed32 };
  // One occurrence of a field.
  struct Item {
    const Field* field = nullptr;
    int wire = kSized;
    uint64_t number = 0;
    std::string_view bytes = {};
  };
  using Items = absl::Span<const Item>;
  static constexpr size_t kItemsMax = 4'000'000;
  // These fields take time, but neither input nor output.
  static constexpr size_t kOmittedMax = 50'000'000;

  static Wire WireOf(const Field& field) {
    switch (field.type()) {
      case Field::TYPE_DOUBLE:
      case Field::TYPE_FIXED64:
      case Field::TYPE_SFIXED64:
        return kFixed64;
      case Field::TYPE_FLOAT:
      case Field::TYPE_FIXED32:
      case Field::TYPE_SFIXED32:
        return kFixed32;
      case Field::TYPE_STRING:
      case Field::TYPE_BYTES:
      case Field::TYPE_MESSAGE:
        return kSized;
      case Field::TYPE_GROUP:
        return kGroup;
      default:
        return kVarint;
    }
  }

  void Fail(const std::string& fault) {
    if (fault_.empty()) fault_ = fault;
  }

  bool Continues() {
    if (json_.size() > kValueBytesMax) Fail("it has more than 64 MiB as JSON");
    if (level_ > kValueLevelsMax)
      Fail("it is nested more than 100 levels deep");
    return fault_.empty();
  }

  uint64_t TakeNumber(std::string_view& rest) {
    const std::optional<uint64_t> number = TakeVarint(&rest);
    if (!number.has_value()) Fail("it ends too early");
    return number.value_or(0);
  }

  Item TakeItem(uint64_t tag, std::string_view& rest) {
    Item item{.wire = static_cast<int>(tag & 7)};
    if (item.wire == kVarint) {
      item.number = TakeNumber(rest);
    } else if (item.wire == kGroup) {
      const char* const begin = rest.data();
      ++level_;
      for (uint64_t inner = 0;
           (inner = TakeNumber(rest)) != tag + 1 && Continues();) {
        TakeItem(inner, rest);
        item.bytes = {begin, rest.data()};
      }
      --level_;
    } else if (item.wire == kGroupEnd || item.wire > kFixed32) {
      Fail("it has an invalid tag");
    } else {
      const uint64_t size = item.wire == kSized     ? TakeNumber(rest)
                            : item.wire == kFixed32 ? 4
                                                    : 8;
      if (size > rest.size()) Fail("it ends too early");
      item.bytes = rest.substr(0, size);
      rest.remove_prefix(item.bytes.size());
      if (item.wire != kSized)
        std::memcpy(&item.number, item.bytes.data(), item.bytes.size());
    }
    return item;
  }

  // Returns the known fields in the order of their declarations, and then the
  // extensions. Several parts of one message are merged.
  std::vector<Item> Split(const pb::Descriptor& type, Items parts) {
    std::vector<Item> items;
    items.reserve(std::min(type.field_count(), 32));
    for (const Item& part : parts) {
      for (std::string_view rest = part.bytes; !rest.empty() && Continues();) {
        const uint64_t tag = TakeNumber(rest);
        if (tag < 8 || tag > UINT32_MAX) Fail("it has an invalid tag");
        Item item = TakeItem(tag, rest);
        const auto number = static_cast<int>(tag >> 3);
        item.field = type.FindFieldByNumber(number);
        if (item.field == nullptr)
          item.field =
              type.file()->pool()->FindExtensionByNumber(&type, number);
        if (item.field == nullptr) continue;
        if (item.wire != WireOf(*item.field) &&
            !(item.wire == kSized && item.field->is_packable()))
          Fail(absl::StrCat("field ", WithWrittenNames(item.field->name()),
                            " is encoded as another type"));
        if (++item_count_ > kItemsMax)
          Fail("it has more than four million fields");
        items.push_back(item);
      }
    }
    if (type.real_oneof_decl_count() > 0) KeepLastOfOneofs(items);
    const auto place = [](const Item& item) {
      const bool extension = item.field->is_extension();
      return std::pair(extension,
                       extension ? item.field->number() : item.field->index());
    };
    if (!std::ranges::is_sorted(items, {}, place))
      std::ranges::stable_sort(items, {}, place);
    return items;
  }

  static void KeepLastOfOneofs(std::vector<Item>& items) {
    std::map<const pb::OneofDescriptor*, const Field*> last;
    for (auto item = items.rbegin(); item != items.rend(); ++item) {
      const pb::OneofDescriptor* const oneof = item->field->containing_oneof();
      if (oneof == nullptr) continue;
      const Field*& kept = last.try_emplace(oneof, item->field).first->second;
      if (kept != item->field) kept = item->field = nullptr;
    }
    std::erase_if(items,
                  [](const Item& item) { return item.field == nullptr; });
  }

  // Removes the items of `field` from the front.
  static Items TakeField(const Field* field, Items& rest) {
    size_t count = 0;
    while (count < rest.size() && rest[count].field == field) ++count;
    return std::exchange(rest, rest.subspan(count)).first(count);
  }

  static Item Last(Items items) {
    return items.empty() ? Item() : items.back();
  }

  void Close(char bracket) {
    if (json_.back() == ',') json_.pop_back();
    json_ += bracket;
  }

  void WriteMessage(const pb::Descriptor& type, Items parts) {
    ++level_;
    const std::vector<Item> items = Split(type, parts);
    if (Continues() && !WriteWellKnown(type, items)) {
      json_ += '{';
      WriteFields(type, items);
      Close('}');
    }
    --level_;
  }

  void WriteFields(const pb::Descriptor& type, Items rest) {
    for (int i = 0; (i < type.field_count() || !rest.empty()) && Continues();
         ++i) {
      const Field& field =
          i < type.field_count() ? *type.field(i) : *rest[0].field;
      const Items own = TakeField(&field, rest);
      const bool absent = own.empty() && field.has_presence();
      if (absent && field.is_required())
        Fail(absl::StrCat("the required field ", field.name(), " is missing"));
      // For a Value, null would mean that it is set.
      if (absent && (field.real_containing_oneof() != nullptr ||
                     (field.message_type() != nullptr &&
                      WellKnownName(*field.message_type()) == "Value"))) {
        if (++omitted_count_ > kOmittedMax)
          Fail("its messages leave out more than 50 million fields of oneofs");
        continue;
      }
      if (field.is_extension()) {
        AppendString("[" + field.full_name() + "]", &json_);
      } else {
        AppendString(WrittenName(field.name()), &json_);
      }
      json_ += absent ? ":null" : ":";
      if (!absent) WriteField(field, own);
      json_ += ',';
    }
  }

  void WriteField(const Field& field, Items items) {
    if (!field.is_repeated()) return WriteValue(field, items);
    ++level_;
    json_ += field.is_map() ? '{' : '[';
    for (const Item& item : items) {
      if (!Continues()) break;
      if (item.wire == WireOf(field)) {
        field.is_map() ? WriteEntry(*field.message_type(), item)
                       : WriteValue(field, {item});
        json_ += ',';
        continue;
      }
      for (std::string_view rest = item.bytes; !rest.empty() && Continues();
           json_ += ',')
        WriteValue(field, {TakeItem(WireOf(field), rest)});
    }
    Close(field.is_map() ? '}' : ']');
    --level_;
  }

  void WriteEntry(const pb::Descriptor& type, const Item& entry) {
    const std::vector<Item> items = Split(type, {entry});
    Items rest = items;
    const bool quoted = type.field(0)->type() == Field::TYPE_STRING;
    if (!quoted) json_ += '"';
    WriteValue(*type.field(0), TakeField(type.field(0), rest));
    json_ += quoted ? ":" : "\":";
    WriteValue(*type.field(1), rest);
  }

  void WriteValue(const Field& field, Items items) {
    const Item item = Last(items);
    const auto low = static_cast<uint32_t>(item.number);
    switch (field.type()) {
      case Field::TYPE_MESSAGE:
      case Field::TYPE_GROUP:
        return WriteMessage(*field.message_type(), items);
      case Field::TYPE_STRING:
        return AppendString(item.bytes, &json_);
      case Field::TYPE_BYTES:
        return AppendBase64(item.bytes, &json_);
      case Field::TYPE_DOUBLE:
        return AppendReal(std::bit_cast<double>(item.number), &json_);
      case Field::TYPE_FLOAT:
        return AppendReal(std::bit_cast<float>(low), &json_);
      case Field::TYPE_BOOL:
        json_ += item.number == 0 ? "false" : "true";
        return;
      case Field::TYPE_UINT64:
      case Field::TYPE_FIXED64:
        return AppendInteger(item.number, &json_);
      case Field::TYPE_INT64:
      case Field::TYPE_SFIXED64:
        return AppendInteger(static_cast<int64_t>(item.number), &json_);
      case Field::TYPE_UINT32:
      case Field::TYPE_FIXED32:
        return AppendInteger(low, &json_);
      case Field::TYPE_SINT32:
        return AppendInteger(FromZigZag(low), &json_);
      case Field::TYPE_SINT64:
        return AppendInteger(FromZigZag(item.number), &json_);
      case Field::TYPE_ENUM:
        if (const auto* const known =
                field.enum_type()->FindValueByNumber(static_cast<int32_t>(low)))
          return AppendString(known->name(), &json_);
        [[fallthrough]];
      case Field::TYPE_INT32:
      case Field::TYPE_SFIXED32:
        return AppendInteger(static_cast<int32_t>(low), &json_);
    }
  }

  // Returns false if the type has no special form.
  bool WriteWellKnown(const pb::Descriptor& type, Items items) {
    const std::string_view name = WellKnownName(type);
    if (name.empty()) return false;
    if (IsWrapper(type) || name == "Struct" || name == "ListValue") {
      WriteField(*type.field(0), items);
    } else if (name == "Value" &&
               (items.empty() || items[0].field->index() == 0)) {
      json_ += "null";
    } else if (name == "Value") {
      WriteValue(*items[0].field, items);
    } else if (name == "FieldMask") {
      std::string paths;
      for (const Item& item : items)
        paths.append(paths.empty() ? "" : ",").append(item.bytes);
      AppendString(paths, &json_);
    } else if (name == "Timestamp" || name == "Duration") {
      const auto seconds =
          static_cast<int64_t>(Last(TakeField(type.field(0), items)).number);
      return WriteTime(name == "Duration", seconds,
                       static_cast<int32_t>(Last(items).number));
    } else if (name == "Any") {
      const std::string_view url = Last(TakeField(type.field(0), items)).bytes;
      return WriteAny(*type.file()->pool(), url, Last(items));
    } else {
      return false;
    }
    return true;
  }

  bool WriteTime(bool duration, int64_t seconds, int64_t nanos) {
    if (!IsWritableTime(seconds) || std::abs(nanos) > 999'999'999 ||
        (nanos < 0 && !duration))
      return false;
    int digits = 9;
    for (; digits > 3 && nanos % 1000 == 0; digits -= 3) nanos /= 1000;
    if (duration) {
      json_ +=
          absl::StrFormat("\"%s%d.%0*ds\"", seconds < 0 || nanos < 0 ? "-" : "",
                          std::abs(seconds), digits, std::abs(nanos));
    } else {
      AppendTime(seconds, nanos, {TimeUnit::Kind::kTimestamp, digits}, &json_);
    }
    return true;
  }

  bool WriteAny(const pb::DescriptorPool& pool, std::string_view url,
                const Item& value) {
    const pb::Descriptor* const type =
        pool.FindMessageTypeByName(std::string(url.substr(url.rfind('/') + 1)));
    if (type == nullptr) return false;
    json_ += "{\"@type\":";
    AppendString(url, &json_);
    json_ += ',';
    if (WellKnownName(*type).empty() || type->field_count() == 0) {
      WriteFields(*type, Split(*type, {value}));
    } else {
      json_ += "\"value\":";
      WriteMessage(*type, {value});
    }
    Close('}');
    return true;
  }

  std::string& json_;
  int level_ = 0;
  size_t item_count_ = 0;
  size_t omitted_count_ = 0;
  std::string fault_;
};

Column::Kind ProtobufColumnKind(const pb::FieldDescriptor& field) {
  using Field = pb::FieldDescriptor;
  using enum Column::Kind;
  if (field.is_repeated()) return kNested;
  switch (field.cpp_type()) {
    case Field::CPPTYPE_BOOL:
      return kBoolean;
    case Field::CPPTYPE_FLOAT:
    case Field::CPPTYPE_DOUBLE:
      return kReal;
    case Field::CPPTYPE_STRING:
    case Field::CPPTYPE_ENUM:
      return kText;
    case Field::CPPTYPE_MESSAGE:
      break;
    default:
      return kInteger;
  }
  const pb::Descriptor& type = *field.message_type();
  if (IsWrapper(type)) return ProtobufColumnKind(*type.field(0));
  const std::string_view name = WellKnownName(type);
  if (name == "Timestamp") return kTime;
  if (name == "Duration" || name == "FieldMask") return kText;
  return name == "Value" ? kMixed : kNested;
}

// Gives the library's JSON parser the names that Decode prints.
class WrittenNameResolver final : public pb::util::TypeResolver {
 public:
  explicit WrittenNameResolver(const pb::DescriptorPool* pool)
      : types_(
            pb::util::NewTypeResolverForDescriptorPool(kTypeUrlPrefix, pool)) {}

  pb::util::Status ResolveMessageType(const std::string& url,
                                      pb::Type* type) override {
    const pb::util::Status status = types_->ResolveMessageType(url, type);
    std::set<std::string> names;
    for (pb::Field& field : *type->mutable_fields()) {
      field.set_name(std::string(WrittenName(field.name())));
      field.set_json_name(std::string(WrittenName(field.json_name())));
      names.insert(field.name());
    }
    // The parser prefers JSON names, so one must not hide another field.
    for (pb::Field& field : *type->mutable_fields()) {
      if (names.contains(field.json_name())) field.set_json_name(field.name());
    }
    return status;
  }

  pb::util::Status ResolveEnumType(const std::string& url,
                                   pb::Enum* type) override {
    return types_->ResolveEnumType(url, type);
  }

 private:
  const std::unique_ptr<pb::util::TypeResolver> types_;
};

class ProtobufCodec final : public ValueCodec {
 public:
  explicit ProtobufCodec(const pb::Descriptor* type)
      : type_(*type),
        resolver_(std::make_unique<WrittenNameResolver>(type->file()->pool())) {
  }

  absl::Status Decode(std::string_view payload,
                      std::string* json) const override {
    return ProtobufDecoder(json).Run(type_, payload);
  }

  absl::Status Encode(std::string_view json,
                      std::string* payload) const override {
    // The library also accepts texts that are not JSON.
    ASSIGN_OR_RETURN(const Json value, ReadJsonValue(json));
    if (!value.is_object())
      return InvalidValue(Shown(value) + " is not an object");
    std::string bytes;
    const auto status = pb::util::JsonToBinaryString(
        resolver_.get(), absl::StrCat(kTypeUrlPrefix, "/", type_.full_name()),
        {json.data(), json.size()}, &bytes);
    if (!status.ok())
      return InvalidValue(
          absl::StrCat("not a message of the type ", type_.full_name(), ": ",
                       absl::StripPrefix(status.message().as_string(), ": ")));
    *payload += bytes;
    return absl::OkStatus();
  }

  std::vector<Column> Columns() const override {
    std::vector<Column> columns(type_.field_count());
    for (int i = 0; i < type_.field_count(); ++i)
      columns[i] = {WithWrittenNames(type_.field(i)->name()),
                    ProtobufColumnKind(*type_.field(i)), true,
                    WithWrittenNames(type_.field(i)->json_name())};
    return columns;
  }

  std::string MessageName() const override { return type_.full_name(); }

  std::string Indexes() const override {
    std::vector<int> path;
    for (const auto* type = &type_; type != nullptr;
         type = type->containing_type())
      path.insert(path.begin(), type->index());
    if (path == std::vector{0}) path.clear();
    std::string bytes;
    AppendZigZag(std::ssize(path), &bytes);
    for (const int index : path) AppendZigZag(index, &bytes);
    return bytes;
  }

 private:
  const pb::Descriptor& type_;
  const std::unique_ptr<pb::util::TypeResolver> resolver_;
};

}  // namespace

std::unique_ptr<ValueCodec> MakeProtobufCodec(const pb::Descriptor* type) {
  return std::make_unique<ProtobufCodec>(type);
}

}  // namespace barnabas::schema
