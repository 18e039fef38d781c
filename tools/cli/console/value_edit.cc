#include "tools/cli/console/value_edit.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "proto/types/units.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

// It bounds the memory for the items of lists.
constexpr size_t kEditedJsonBytesMax = 2 * kMiB;

absl::StatusOr<std::string> EditableJson(const schema::ValueCodec& codec,
                                         std::string_view payload) {
  std::string json;
  RETURN_IF_ERROR(codec.Decode(payload, &json));
  if (json.size() <= kEditedJsonBytesMax) return json;
  return MakeError(ErrorCode::kLimitExceeded, "it has more than 2 MiB as JSON",
                   "send it with barnabas produce --schema");
}

// Returns `json` without the top-level members that `other` has too.
absl::StatusOr<std::string> WithoutEqualMembers(std::string_view json,
                                                std::string_view other) {
  ASSIGN_OR_RETURN(const std::string_view object, CheckJson(json));
  ASSIGN_OR_RETURN(const std::string_view other_object, CheckJson(other));
  if (!object.starts_with('{')) return std::string(object);
  std::map<std::string, std::string_view> others;
  RETURN_IF_ERROR(ForEachJsonItem(
      other_object, [&](const std::string& name, std::string_view member) {
        others[name] = member;
        return absl::OkStatus();
      }));
  std::string rest = "{";
  RETURN_IF_ERROR(ForEachJsonItem(object, [&](const std::string& name,
                                              std::string_view member) {
    const auto found = others.find(name);
    if (found == others.end() || ParseJson(member) != ParseJson(found->second))
      absl::StrAppend(&rest, rest.size() > 1 ? "," : "", JsonQuoted(name), ":",
                      std::string(member));
    return absl::OkStatus();
  }));
  return rest + "}";
}

// Pairs the equal items of two lists.
class ItemPairs {
 public:
  explicit ItemPairs(const ItemForms* items)
      : before_(items->before),
        after_(items->after),
        origins_(after_.size()),
        paired_(before_.size()) {
    // Of several equal items, the one at the same place comes first.
    const size_t count = std::min(before_.size(), after_.size());
    for (size_t i = 0; i < count; ++i) {
      if (!TryPair(i, i) && before_.size() != after_.size()) break;
    }
    for (size_t i = 1; i <= count; ++i) {
      if (!TryPair(before_.size() - i, after_.size() - i)) break;
    }
    std::multimap<std::string_view, size_t> moved;
    for (const size_t from : Unpaired()) moved.emplace(before_[from], from);
    for (size_t to = 0; to < after_.size(); ++to) {
      const auto found = moved.lower_bound(after_[to]);
      if (found != moved.end() && TryPair(found->second, to))
        moved.erase(found);
    }
  }

  // For each item after the edit, the place of its equal before the edit.
  const std::vector<std::optional<size_t>>& origins() const { return origins_; }

  // The places of the items that were changed or removed.
  std::vector<size_t> Unpaired() const {
    std::vector<size_t> places;
    for (size_t i = 0; i < paired_.size(); ++i) {
      if (!paired_[i]) places.push_back(i);
    }
    return places;
  }

 private:
  bool TryPair(size_t from, size_t to) {
    if (paired_[from] || origins_[to].has_value() ||
        before_[from] != after_[to])
      return false;
    paired_[from] = true;
    origins_[to] = from;
    return true;
  }

  const std::vector<std::string_view>& before_;
  const std::vector<std::string_view>& after_;

  std::vector<std::optional<size_t>> origins_;
  std::vector<bool> paired_;
};

}  // namespace

std::string ReencodingWarning(const std::string& name) {
  return absl::StrCat(
      "The edited part of ", name,
      " is encoded from its JSON alone, so it may lose unknown fields, union "
      "branches or invalid UTF-8.");
}

std::string MergeItems(const std::string& name, const ItemForms& items,
                       absl::FunctionRef<std::string(const ValueForms&)> merge,
                       EditWarnings* warnings) {
  std::string joined;
  // A map may be stored with one key twice.
  if (items.stored.size() != items.before.size()) {
    warnings->insert(ReencodingWarning(name));
    for (const std::string_view item : items.after) joined += item;
    return joined;
  }
  const ItemPairs pairs(&items);
  const std::vector<size_t> changed = pairs.Unpaired();
  // Otherwise, it is not known which of the items are new.
  const bool in_place = items.before.size() == items.after.size();
  const bool hides_content = std::ranges::any_of(changed, [&](size_t from) {
    return items.stored[from] != items.before[from];
  });
  for (size_t to = 0; to < items.after.size(); ++to) {
    if (const std::optional<size_t> from = pairs.origins()[to]) {
      joined += items.stored[*from];
    } else if (in_place && std::ranges::binary_search(changed, to)) {
      joined += merge({items.stored[to], items.before[to], items.after[to]});
      if (hides_content && changed.size() > 1)
        warnings->insert(absl::StrCat(
            "The edited items of ", name,
            " keep the unknown fields and union branches of their positions."));
    } else {
      joined += items.after[to];
      if (hides_content) warnings->insert(ReencodingWarning(name));
    }
  }
  return joined;
}

absl::StatusOr<std::string> ApplyEdit(const SchemaCache::Opened& stored,
                                      std::string_view json,
                                      EditWarnings* warnings) {
  const schema::ValueCodec& codec = *stored.codec;
  const v1::SchemaType type = stored.schema->version.schema().type();
  ASSIGN_OR_RETURN(const std::string shown,
                   EditableJson(codec, stored.payload));
  std::string edit(json);
  std::string before;
  absl::Status encoded = codec.Encode(shown, &before);
  // The encoder refuses some decoded fields, such as an Any of an unknown type.
  // A field of Protobuf that both texts lack keeps its stored bytes too.
  if (!encoded.ok() && type == v1::SCHEMA_TYPE_PROTOBUF) {
    ASSIGN_OR_RETURN(const std::string rest, WithoutEqualMembers(shown, json));
    before.clear();
    encoded = codec.Encode(rest, &before);
    if (encoded.ok()) {
      ASSIGN_OR_RETURN(edit, WithoutEqualMembers(json, shown));
    }
  }
  std::string after;
  const absl::Status refusal = codec.Encode(edit, &after);
  if (!refusal.ok() && !encoded.ok())
    return WithHint(refusal,
                    "the JSON of the original is refused too; to keep that "
                    "field, show the record as Hex and edit its bytes");
  RETURN_IF_ERROR(refusal);
  ASSIGN_OR_RETURN(std::string edited, EditableJson(codec, after));
  // Decoding has removed only the indentation of the editor.
  if (type == v1::SCHEMA_TYPE_JSON)
    return edited == shown ? std::string(stored.payload) : edited;
  // The edit has corrected a value that the encoder does not permit.
  if (!encoded.ok()) {
    warnings->insert(ReencodingWarning("the record"));
    return after;
  }
  const ValueForms forms{stored.payload, before, after};
  const schema::ParsedSchema& parsed = *stored.schema->parsed;
  if (type == v1::SCHEMA_TYPE_AVRO) {
    return MergeAvroEdit(static_cast<const schema::AvroSchema&>(parsed).root(),
                         forms, warnings);
  }
  return MergeProtobufEdit(static_cast<const schema::ProtobufSchema&>(parsed),
                           codec.MessageName(), forms, warnings);
}

}  // namespace barnabas::cli
