// Merges an edit into a value in Avro's binary encoding; see value_edit.h.
#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/value_text.h"
#include "tools/cli/console/value_edit.h"

namespace barnabas::cli {
namespace {

using schema::AvroType;

int64_t TakeAvroNumber(std::string_view& rest) {
  return schema::FromZigZag(schema::TakeVarint(&rest).value_or(0));
}

std::string_view TakeAvroString(std::string_view& rest) {
  const int64_t size = TakeAvroNumber(rest);
  const std::string_view text = rest.substr(0, size);
  rest.remove_prefix(text.size());
  return text;
}

std::string_view TakeAvroValue(const AvroType& type, std::string_view& rest);

// An item of a map begins with its key.
std::vector<std::string_view> TakeAvroItems(const AvroType& type,
                                            std::string_view& rest) {
  std::vector<std::string_view> items;
  for (int64_t count = 0; (count = TakeAvroNumber(rest)) != 0;) {
    // A negative count is followed by the size of its block.
    if (count < 0) TakeAvroNumber(rest);
    for (; count != 0; count += count < 0 ? 1 : -1) {
      const char* const begin = rest.data();
      if (type.kind == AvroType::Kind::kMap) TakeAvroString(rest);
      TakeAvroValue(*type.items[0], rest);
      items.emplace_back(begin, rest.data());
    }
  }
  return items;
}

std::string_view TakeAvroValue(const AvroType& type, std::string_view& rest) {
  using enum AvroType::Kind;
  const char* const begin = rest.data();
  switch (type.kind) {
    case kNull:
      break;
    case kBoolean:
    case kInt:
    case kLong:
    case kEnum:
      TakeAvroNumber(rest);
      break;
    case kFloat:
      rest.remove_prefix(sizeof(float));
      break;
    case kDouble:
      rest.remove_prefix(sizeof(double));
      break;
    case kFixed:
      rest.remove_prefix(type.size);
      break;
    case kBytes:
    case kString:
      TakeAvroString(rest);
      break;
    case kUnion:
      TakeAvroValue(*type.items[TakeAvroNumber(rest)], rest);
      break;
    case kArray:
    case kMap:
      TakeAvroItems(type, rest);
      break;
    case kRecord:
      for (const AvroType::Field& field : type.fields)
        TakeAvroValue(*field.type, rest);
      break;
  }
  return {begin, rest.data()};
}

std::string_view KeyOfAvroItem(std::string_view item) {
  return TakeAvroString(item);
}

class AvroMerger {
 public:
  explicit AvroMerger(EditWarnings* warnings) : warnings_(*warnings) {}

  // `name` is that of the innermost field.
  std::string Merge(const AvroType& type, const std::string& name,
                    ValueForms forms) {
    using enum AvroType::Kind;
    if (forms.before == forms.after) return std::string(forms.stored);
    if (type.kind == kUnion) return MergeUnion(type, name, forms);
    if (type.kind == kArray || type.kind == kMap)
      return MergeList(type, name, forms);
    if (type.kind != kRecord) return std::string(forms.after);
    std::string merged;
    for (const AvroType::Field& field : type.fields) {
      merged += Merge(*field.type, "the field " + field.name,
                      {TakeAvroValue(*field.type, forms.stored),
                       TakeAvroValue(*field.type, forms.before),
                       TakeAvroValue(*field.type, forms.after)});
    }
    return merged;
  }

 private:
  std::string MergeUnion(const AvroType& type, const std::string& name,
                         ValueForms forms) {
    const AvroType& stored = *type.items[TakeAvroNumber(forms.stored)];
    const AvroType& before = *type.items[TakeAvroNumber(forms.before)];
    const int64_t index = TakeAvroNumber(forms.after);
    const AvroType& after = *type.items[index];
    std::string merged;
    schema::AppendZigZag(index, &merged);
    if (&stored == &after && &before == &after)
      return merged + Merge(after, name, forms);
    if (&stored == &after) {
      if (!stored.fields.empty() || !stored.items.empty())
        warnings_.insert(ReencodingWarning(name));
    } else if (stored.kind != AvroType::Kind::kNull &&
               after.kind != AvroType::Kind::kNull) {
      warnings_.insert(absl::StrCat(
          "The union branch of ", name, " changes from ", stored.name, " to ",
          after.name, "; to keep it, write {\"", stored.name, "\": VALUE}."));
    }
    return merged.append(forms.after);
  }

  std::string MergeList(const AvroType& type, const std::string& name,
                        ValueForms forms) {
    const bool is_map = type.kind == AvroType::Kind::kMap;
    ItemForms items{TakeAvroItems(type, forms.stored),
                    TakeAvroItems(type, forms.before),
                    TakeAvroItems(type, forms.after)};
    if (is_map) {
      // The encoder sorts the keys. It also replaces invalid UTF-8 in them, and
      // then the stored items cannot be assigned.
      std::ranges::sort(items.stored, {}, KeyOfAvroItem);
      if (!std::ranges::equal(items.stored, items.before, {}, KeyOfAvroItem,
                              KeyOfAvroItem))
        items.stored.clear();
    }
    const auto merge_item = [&](ValueForms item) {
      const char* const begin = item.after.data();
      if (is_map) {
        for (auto* const form : {&item.stored, &item.before, &item.after})
          TakeAvroString(*form);
      }
      return std::string(begin, item.after.data()) +
             Merge(*type.items[0], name, item);
    };
    std::string merged;
    if (!items.after.empty())
      schema::AppendZigZag(std::ssize(items.after), &merged);
    return merged + MergeItems(name, items, merge_item, &warnings_) + '\0';
  }

  EditWarnings& warnings_;
};

}  // namespace

std::string MergeAvroEdit(const AvroType& root, const ValueForms& forms,
                          EditWarnings* warnings) {
  return AvroMerger(warnings).Merge(root, "the record", forms);
}

}  // namespace barnabas::cli
