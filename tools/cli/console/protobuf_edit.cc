// Merges an edit into a message in Protobuf's encoding; see value_edit.h.
#include <google/protobuf/descriptor.h>
#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "metadata/schema/protobuf_schema.h"
#include "metadata/schema/value_text.h"
#include "proto/types/error.h"
#include "tools/cli/console/value_edit.h"

namespace barnabas::cli {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

enum class WireType { kVarint, kFixed64, kSized, kGroup, kGroupEnd, kFixed32 };

// One occurrence of a field.
struct WireField {
  int number = 0;
  std::string_view whole;
  // Without the tag and the length, or the two tags of a group.
  std::string_view content;
};

// A malformed number ends the message. The decoder does not examine a member of
// a oneof that a later one has replaced.
uint64_t TakeWireNumber(std::string_view& rest) {
  const auto number = schema::TakeVarint(&rest);
  if (!number.has_value()) rest.remove_prefix(rest.size());
  return number.value_or(0);
}

WireField TakeWireField(std::string_view& rest) {
  const char* const begin = rest.data();
  std::string_view ahead = rest;
  WireField field{static_cast<int>(TakeWireNumber(ahead) >> 3), {}, {}};
  int open_groups = 0;
  do {
    const char* const tag_begin = rest.data();
    uint64_t size = 0;
    switch (static_cast<WireType>(TakeWireNumber(rest) & 7)) {
      case WireType::kVarint:
        TakeWireNumber(rest);
        break;
      case WireType::kFixed64:
        size = sizeof(uint64_t);
        break;
      case WireType::kFixed32:
        size = sizeof(uint32_t);
        break;
      case WireType::kSized:
        size = TakeWireNumber(rest);
        break;
      case WireType::kGroup:
        ++open_groups;
        break;
      case WireType::kGroupEnd:
        --open_groups;
        break;
    }
    field.content = tag_begin == begin
                        ? rest.substr(0, size)
                        : std::string_view(ahead.data(), tag_begin);
    rest.remove_prefix(std::min<uint64_t>(size, rest.size()));
  } while (open_groups > 0 && !rest.empty());
  field.whole = {begin, rest.data()};
  return field;
}

std::string_view WireContent(std::string_view whole) {
  return TakeWireField(whole).content;
}

std::string JoinedFields(const std::vector<std::string_view>& occurrences) {
  std::string joined;
  for (const std::string_view each : occurrences) joined += each;
  return joined;
}

// A later occurrence of a message is merged into the earlier ones.
std::string JoinedContent(const std::vector<std::string_view>& occurrences) {
  std::string joined;
  for (const std::string_view each : occurrences) joined += WireContent(each);
  return joined;
}

std::string WrapAsField(const FieldDescriptor& field,
                        const std::string& content) {
  std::string whole;
  const auto append_number = [&](uint64_t number) {
    for (; number >= 0x80; number >>= 7)
      whole.push_back(static_cast<char>(number | 0x80));
    whole.push_back(static_cast<char>(number));
  };
  const auto append_tag = [&](WireType type) {
    append_number(static_cast<uint64_t>(field.number()) << 3 |
                  static_cast<uint64_t>(type));
  };
  const bool is_group = field.type() == FieldDescriptor::TYPE_GROUP;
  append_tag(is_group ? WireType::kGroup : WireType::kSized);
  if (!is_group) append_number(content.size());
  whole += content;
  if (is_group) append_tag(WireType::kGroupEnd);
  return whole;
}

class ProtobufMerger {
 public:
  explicit ProtobufMerger(EditWarnings* warnings) : warnings_(*warnings) {}

  std::string Merge(const Descriptor& type, const ValueForms& forms) {
    if (forms.before == forms.after) return std::string(forms.stored);
    Fields fields;
    Split(forms.stored, &ItemForms::stored, &fields);
    Split(forms.before, &ItemForms::before, &fields);
    Split(forms.after, &ItemForms::after, &fields);
    std::string merged;
    // A oneof may be stored with several members, of which the last one counts.
    std::set<int> replaced;
    std::map<int, std::string> edited;
    for (const auto& [number, items] : fields) {
      if (items.before == items.after) continue;
      const FieldDescriptor* field = type.FindFieldByNumber(number);
      if (field == nullptr)
        field = type.file()->pool()->FindExtensionByNumber(&type, number);
      replaced.insert(number);
      // The items of a MessageSet have a number that is not declared.
      if (field == nullptr) {
        edited[number] = JoinedFields(items.after);
        warnings_.insert(ReencodingWarning(type.full_name()));
        continue;
      }
      edited[number] = MergeField(*field, ContentType(*field, fields), items);
      const auto* const oneof = field->containing_oneof();
      for (int i = 0; oneof != nullptr && i < oneof->field_count(); ++i)
        replaced.insert(oneof->field(i)->number());
    }
    // Encoders write fields in the order of their numbers. Equal keys then have
    // equal bytes.
    auto next = edited.begin();
    for (std::string_view rest = forms.stored; !rest.empty();) {
      const WireField each = TakeWireField(rest);
      for (; next != edited.end() && next->first <= each.number; ++next)
        merged += next->second;
      if (!replaced.contains(each.number)) merged += each.whole;
    }
    for (; next != edited.end(); ++next) merged += next->second;
    return merged;
  }

 private:
  // The occurrences of each field, by its number.
  using Fields = std::map<int, ItemForms>;

  static void Split(std::string_view rest,
                    std::vector<std::string_view> ItemForms::*form,
                    Fields* fields) {
    while (!rest.empty()) {
      const WireField each = TakeWireField(rest);
      ((*fields)[each.number].*form).push_back(each.whole);
    }
  }

  // Returns the type of the message in a field, or null. An Any has its message
  // as bytes, and the type in its field 1.
  static const Descriptor* ContentType(const FieldDescriptor& field,
                                       const Fields& siblings) {
    if (field.full_name() != "google.protobuf.Any.value")
      return field.message_type();
    const auto urls = siblings.find(1);
    if (urls == siblings.end() || urls->second.before != urls->second.after)
      return nullptr;
    const std::string url = JoinedContent(urls->second.after);
    return field.file()->pool()->FindMessageTypeByName(
        url.substr(url.rfind('/') + 1));
  }

  std::string MergeField(const FieldDescriptor& field, const Descriptor* type,
                         const ItemForms& items) {
    if (field.is_repeated() && !field.is_packable()) {
      const auto merge_item = [&](const ValueForms& item) {
        if (type == nullptr) return std::string(item.after);
        return WrapAsField(field, Merge(*type, {WireContent(item.stored),
                                                WireContent(item.before),
                                                WireContent(item.after)}));
      };
      return MergeItems("the field " + field.name(), items, merge_item,
                        &warnings_);
    }
    // A replaced member of a oneof is still stored, but must not come back.
    const bool was_set =
        !items.before.empty() || field.containing_oneof() == nullptr;
    if (type != nullptr && was_set && !items.after.empty()) {
      return WrapAsField(field, Merge(*type, {JoinedContent(items.stored),
                                              JoinedContent(items.before),
                                              JoinedContent(items.after)}));
    }
    return JoinedFields(items.after);
  }

  EditWarnings& warnings_;
};

}  // namespace

absl::StatusOr<std::string> MergeProtobufEdit(
    const schema::ProtobufSchema& file, const std::string& message,
    const ValueForms& forms, EditWarnings* warnings) {
  google::protobuf::FileDescriptorSet files;
  google::protobuf::DescriptorPool pool;
  if (files.ParseFromString(file.DescriptorSet())) {
    for (const auto& each : files.file()) pool.BuildFile(each);
  }
  const Descriptor* const type = pool.FindMessageTypeByName(message);
  if (type == nullptr)
    return MakeError(ErrorCode::kInvalidSchema,
                     "the descriptor of " + message + " cannot be built",
                     "edit the record as Base64");
  return ProtobufMerger(warnings).Merge(*type, forms);
}

}  // namespace barnabas::cli
