#include "metadata/schema/protobuf_schema.h"

#include <google/protobuf/descriptor.pb.h>

#include <algorithm>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "metadata/schema/protobuf_codec.h"
#include "metadata/schema/protobuf_imports.h"
#include "metadata/schema/protobuf_meaning.h"
#include "metadata/schema/value_text.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::schema {
namespace pb = google::protobuf;
namespace {

// Confluent's registry gives the file this name, and clients expect one.
constexpr char kOwnFileName[] = "default";
constexpr char kDescriptorFileName[] = "google/protobuf/descriptor.proto";

pb::FileDescriptorProto CopyOf(const pb::FileDescriptor& file) {
  pb::FileDescriptorProto copy;
  file.CopyTo(&copy);
  RestoreWrittenNames(copy);
  return copy;
}

// Clients disagree about the places of the entries of maps among nested
// messages. No record is such an entry, so its index counts declared messages.
const pb::Descriptor* NestedAt(const pb::Descriptor& type, int64_t index) {
  if (index < 0 || index >= type.nested_type_count()) return nullptr;
  const pb::Descriptor* found = type.nested_type(static_cast<int>(index));
  if (!found->options().map_entry()) return found;
  found = nullptr;
  for (int i = 0; i < type.nested_type_count() && index >= 0; ++i) {
    if (type.nested_type(i)->options().map_entry()) continue;
    found = type.nested_type(i);
    --index;
  }
  return found;
}

bool IsBuiltIn(const std::string& name) {
  return WellKnownFile(name) != nullptr || !BuiltInText(name).empty();
}

// Confluent's registry ignores an import that no reference names, and finds
// types in all references. This function therefore replaces such imports with
// the references. It returns the first import that it has removed.
std::optional<std::string> ReplaceUnknownImports(pb::FileDescriptorProto& file,
                                                 const Imports& imports) {
  const auto is_known = [&](const std::string& name) {
    return IsBuiltIn(name) ||
           std::ranges::count(imports, name, &v1::SchemaImport::name) > 0;
  };
  const std::vector<std::string> names(file.dependency().begin(),
                                       file.dependency().end());
  const auto unknown = std::ranges::find_if_not(names, is_known);
  if (unknown == names.end()) return std::nullopt;
  const std::set<int> exported(file.public_dependency().begin(),
                               file.public_dependency().end());
  file.clear_dependency();
  file.clear_public_dependency();
  file.clear_weak_dependency();
  std::set<std::string> added;
  const auto add = [&](const std::string& name, bool is_public) {
    if (!added.insert(name).second) return;
    if (is_public) file.add_public_dependency(file.dependency_size());
    file.add_dependency(name);
  };
  bool exports_unknown = false;
  for (int i = 0; i < std::ssize(names); ++i) {
    if (is_known(names[i])) {
      add(names[i], exported.contains(i));
    } else {
      exports_unknown |= exported.contains(i);
    }
  }
  for (const v1::SchemaImport& each : imports) {
    // The references of an imported file precede it.
    if (each.name() == file.name()) break;
    add(each.name(), exports_unknown);
  }
  return *unknown;
}

using SourceLines = std::list<absl::string_view>;

// DebugString prints nested messages before all fields. A map counts as a
// nested message too, so that would change the indexes by which records name
// their type. This moves each nested message behind the map that precedes it.
// It searches from `from` on, and returns the range of the lines of `type`.
std::pair<SourceLines::iterator, SourceLines::iterator> RestoreOrder(
    const pb::Descriptor& type, const std::string& indent,
    SourceLines::iterator from, SourceLines& lines) {
  const auto begin = std::find(
      from, lines.end(), absl::StrCat(indent, "message ", type.name(), " {"));
  const auto last = std::find(begin, lines.end(), indent + "}");
  if (last == lines.end()) return {from, from};
  const std::string inner = indent + "  ";
  auto next = std::next(begin);
  auto target = begin;
  for (int i = 0; i < type.nested_type_count() && target != last; ++i) {
    if (type.nested_type(i)->options().map_entry()) {
      target =
          std::find_if(std::next(target), last, [&](absl::string_view line) {
            return absl::StartsWith(line, inner + "map<");
          });
      // The options of a field can have several lines.
      while (target != last && !absl::EndsWith(*target, ";")) ++target;
      continue;
    }
    const auto [first, end] =
        RestoreOrder(*type.nested_type(i), inner, next, lines);
    next = end;
    if (target == begin || first == end) continue;
    lines.splice(std::next(std::exchange(target, std::prev(end))), lines, first,
                 end);
  }
  return {begin, std::next(last)};
}

std::string SourceOf(const pb::FileDescriptor& file) {
  const std::string text = file.DebugString();
  // A group is a nested message that has no lines of its own.
  if (absl::StrContains(text, " group ") &&
      file.syntax() == pb::FileDescriptor::SYNTAX_PROTO2)
    return text;
  SourceLines lines = absl::StrSplit(text, '\n');
  auto next = lines.begin();
  for (int i = 0; i < file.message_type_count(); ++i)
    next = RestoreOrder(*file.message_type(i), "", next, lines).second;
  return absl::StrJoin(lines, "\n");
}

}  // namespace

v1::SchemaFormat ProtobufSchema::FormatOf(std::string_view text) {
  const bool base64 = std::ranges::all_of(text, [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("+/=\r\n", c);
  });
  return base64 ? v1::SCHEMA_FORMAT_SERIALIZED : v1::SCHEMA_FORMAT_SOURCE;
}

absl::StatusOr<std::unique_ptr<ProtobufSchema>> ProtobufSchema::Parse(
    const std::string& text, const Imports& imports) {
  auto schema = std::make_unique<ProtobufSchema>();
  std::set<std::string> open;
  RETURN_IF_ERROR(schema->Build(kOwnFileName, text, imports, open));
  return schema;
}

absl::StatusOr<std::vector<std::string>> ProtobufSchema::ReferenceNames(
    const std::string& text) {
  ProtoSource source;
  RETURN_IF_ERROR(source.Read(text));
  std::vector<std::string> names;
  for (const std::string& name : source.file().dependency()) {
    if (!IsBuiltIn(name)) names.push_back(name);
  }
  return names;
}

absl::Status ProtobufSchema::Build(const std::string& name,
                                   const std::string& text,
                                   const Imports& imports,
                                   std::set<std::string>& open) {
  if (!open.insert(name).second)
    return InvalidSchema("the file imports itself");
  ProtoSource source;
  RETURN_IF_ERROR(source.Read(text));
  source.file().set_name(name);
  const std::optional<std::string> unknown =
      ReplaceUnknownImports(source.file(), imports);
  for (const std::string& each : source.file().dependency())
    RETURN_IF_ERROR(WithContext(BuildImport(each, imports, open),
                                "import " + Excerpt(each)));
  format_ = FormatOf(text);
  taken_options_ = source.TakeUnknownOptions();
  files_.push_back(pool_.BuildFileCollectingErrors(source.file(), &source));
  if (files_.back() == nullptr && taken_options_.empty()) {
    taken_options_ = source.TakeUnknownOptions();
    if (!taken_options_.empty())
      files_.back() = pool_.BuildFileCollectingErrors(source.file(), &source);
  }
  if (files_.back() != nullptr) return absl::OkStatus();
  if (!unknown.has_value()) return source.error();
  return InvalidSchema(
      absl::StrCat("import ", Excerpt(*unknown),
                   ": no reference has this name; ", source.error().message()),
      "register that file, and add a reference to it");
}

absl::Status ProtobufSchema::BuildImport(const std::string& name,
                                         const Imports& imports,
                                         std::set<std::string>& open) {
  if (pool_.FindFileByName(name) != nullptr) return absl::OkStatus();
  std::string text = BuiltInText(name);
  if (name == kDescriptorFileName) {
    text = absl::Base64Escape(CurrentDescriptorFile().SerializeAsString());
  } else if (const pb::FileDescriptor* const known = WellKnownFile(name)) {
    text = absl::Base64Escape(CopyOf(*known).SerializeAsString());
  } else if (const auto given =
                 std::ranges::find(imports, name, &v1::SchemaImport::name);
             given != imports.end()) {
    text = given->text();
  }
  return Build(name, text, imports, open);
}

std::string ProtobufSchema::Canonical() const {
  pb::FileDescriptorProto file = CopyOf(*files_.back());
  // Printers of .proto files change these orders, which no encoding depends on.
  const auto sort_by = [](auto* list, auto key) {
    std::stable_sort(list->pointer_begin(), list->pointer_end(),
                     [&](auto* a, auto* b) { return key(*a) < key(*b); });
  };
  if (file.public_dependency().empty() && file.weak_dependency().empty())
    sort_by(file.mutable_dependency(), std::identity());
  std::vector<pb::DescriptorProto*> open(
      file.mutable_message_type()->pointer_begin(),
      file.mutable_message_type()->pointer_end());
  for (size_t i = 0; i < open.size(); ++i) {
    auto* const nested = open[i]->mutable_nested_type();
    sort_by(open[i]->mutable_field(),
            [](const auto& field) { return field.number(); });
    // Declared messages keep their order, because it decides their indexes.
    sort_by(nested, [](const auto& type) {
      return type.options().map_entry() ? type.name() : "";
    });
    open.insert(open.end(), nested->pointer_begin(), nested->pointer_end());
  }
  std::string bytes = file.SerializeAsString();
  for (const TakenOption& each : taken_options_)
    absl::StrAppend(&bytes, each.owner, each.option.SerializeAsString());
  return bytes;
}

void ProtobufSchema::DefineStandardOptions() const {
  if (pool_.FindFileByName(kDescriptorFileName) != nullptr) return;
  // This fails if the schema defines these types itself. The newer options then
  // count as undefined.
  ProtoSource errors;
  pool_.BuildFileCollectingErrors(CurrentDescriptorFile(), &errors);
}

Meaning ProtobufSchema::FindMeaning() const {
  DefineStandardOptions();
  pb::FileDescriptorProto file = CopyOf(*files_.back());
  RestoreOptions(taken_options_, pool_, /*with_undefined=*/true, file);
  Meaning meaning = MeaningOf(*files_.back(), file);
  meaning.format = format_;
  return meaning;
}

std::string ProtobufSchema::TextIn(v1::SchemaFormat format) const {
  DefineStandardOptions();
  if (format == v1::SCHEMA_FORMAT_SOURCE)
    return ToUtf8(WithWrittenNames(SourceOf(*files_.back())));
  pb::FileDescriptorProto file = CopyOf(*files_.back());
  RestoreOptions(taken_options_, pool_, /*with_undefined=*/false, file);
  return absl::Base64Escape(file.SerializeAsString());
}

std::string ProtobufSchema::DescriptorSet() const {
  pb::FileDescriptorSet set;
  for (const pb::FileDescriptor* const file : files_)
    *set.add_file() = CopyOf(*file);
  return set.SerializeAsString();
}

const ValueCodec* ProtobufSchema::CodecOf(const pb::Descriptor* type) const {
  std::unique_ptr<ValueCodec>& codec = codecs_[type];
  if (codec == nullptr) codec = MakeProtobufCodec(type);
  return codec.get();
}

absl::StatusOr<const ValueCodec*> ProtobufSchema::CodecAt(
    std::string_view* indexes) const {
  const pb::FileDescriptor& file = *files_.back();
  const std::string_view all = *indexes;
  const auto next = [&] { return FromZigZag(TakeVarint(indexes).value_or(1)); };
  const int64_t count = next();
  // The count 0 is short for the first message.
  const int64_t first = count <= 0 ? count : next();
  const pb::Descriptor* type = first >= 0 && first < file.message_type_count()
                                   ? file.message_type(static_cast<int>(first))
                                   : nullptr;
  for (int64_t i = 1; i < count && type != nullptr; ++i) {
    type = NestedAt(*type, next());
  }
  if (type != nullptr) return CodecOf(type);
  // KafkaJS's registry client writes the first message without indexes. It then
  // begins with a tag, which is at least 8.
  if (file.message_type_count() > 0 &&
      (all.empty() || static_cast<uint8_t>(all[0]) >= 8)) {
    *indexes = all;
    return CodecOf(file.message_type(0));
  }
  return InvalidValue(
      "its message indexes name no message of its Protobuf schema");
}

absl::StatusOr<const ValueCodec*> ProtobufSchema::CodecNamed(
    const std::string& message) const {
  std::vector<std::string> names;
  // The messages at the top level come first.
  for (const pb::Descriptor* const type : MessagesOf(*files_.back())) {
    const std::string& name = names.emplace_back(type->full_name());
    if (message.empty() || name == message || name.ends_with("." + message))
      return CodecOf(type);
  }
  return MakeError(
      ErrorCode::kInvalidRequest,
      "the schema has no message " + Excerpt(message),
      names.empty() ? "use the file that defines the message"
                    : "use one of " + Excerpt(absl::StrJoin(names, ", "), 400));
}

std::vector<const pb::Descriptor*> MessagesOf(const pb::FileDescriptor& file) {
  std::vector<const pb::Descriptor*> all(file.message_type_count());
  for (int i = 0; i < file.message_type_count(); ++i)
    all[i] = file.message_type(i);
  for (size_t at = 0; at < all.size(); ++at) {
    for (int i = 0; i < all[at]->nested_type_count(); ++i) {
      if (!all[at]->nested_type(i)->options().map_entry())
        all.push_back(all[at]->nested_type(i));
    }
  }
  return all;
}

}  // namespace barnabas::schema
