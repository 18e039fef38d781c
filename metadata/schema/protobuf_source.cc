#include "metadata/schema/protobuf_source.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <re2/re2.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/strip.h"
#include "metadata/schema/protobuf_schema.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::schema {
namespace pb = google::protobuf;
namespace {

// libprotobuf copies the full name of a message into each of its fields, and
// compares ranges and options in pairs.
constexpr size_t kFullNameBytesMax = 512;
constexpr int kRangesMax = 1000;
// A renamed field ends with a number between two of these marks. A mark has no
// underscore, so it is the same in the field's JSON name.
constexpr char kRenameMark[] = "Zq7Renamed";

absl::Status NoEditions() {
  return InvalidSchema("editions of Protobuf are not supported",
                       "use syntax = \"proto3\" or \"proto2\"");
}

absl::Status TooLarge(const std::string& what) {
  return MakeError(ErrorCode::kLimitExceeded, what, "simplify the schema");
}

// The pool would report each pair of overlapping ranges.
absl::Status CheckRanges(const pb::Message& part) {
  std::vector<std::pair<int64_t, int64_t>> ranges;
  const auto add = [&](const auto& list, int64_t inclusive) {
    for (const auto& each : list)
      ranges.emplace_back(each.start(), each.end() + inclusive);
  };
  if (const auto* const message =
          dynamic_cast<const pb::DescriptorProto*>(&part)) {
    add(message->reserved_range(), 0);
    add(message->extension_range(), 0);
  } else if (const auto* const values =
                 dynamic_cast<const pb::EnumDescriptorProto*>(&part)) {
    add(values->reserved_range(), 1);
  }
  if (ranges.size() > kRangesMax)
    return TooLarge("a type has more than 1,000 ranges of numbers");
  std::ranges::sort(ranges);
  for (size_t i = 1; i < ranges.size(); ++i) {
    if (ranges[i].first < ranges[i - 1].second)
      return InvalidSchema(absl::StrCat(
          "two ranges of a type contain the number ", ranges[i].first));
  }
  return absl::OkStatus();
}

// Whether `item` is a standard option that the library's `options` lack.
bool IsNewerOption(const pb::Message& item, const pb::Message& options) {
  const auto* const option =
      dynamic_cast<const pb::UninterpretedOption*>(&item);
  return option != nullptr && !option->name(0).is_extension() &&
         options.GetDescriptor()->FindFieldByName(
             option->name(0).name_part()) == nullptr;
}

// The order of the result is a part of stored fingerprints.
void TakeOptions(pb::Message& part, const std::string& owner,
                 TakenOption::Path& path, std::vector<TakenOption>& taken) {
  const pb::Reflection& reflection = *part.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(part, &fields);
  std::string name = owner;
  for (const pb::FieldDescriptor* const field : fields) {
    if (field->message_type() == nullptr) {
      if (field->name() == "name")
        name += "." + reflection.GetString(part, field);
      continue;
    }
    for (int i = field->is_repeated() ? reflection.FieldSize(part, field) : 1;
         i-- > 0;) {
      pb::Message& item =
          field->is_repeated()
              ? *reflection.MutableRepeatedMessage(&part, field, i)
              : *reflection.MutableMessage(&part, field);
      const auto* const option = dynamic_cast<pb::UninterpretedOption*>(&item);
      if (option == nullptr) {
        path.emplace_back(field, i);
        TakeOptions(item, name, path, taken);
        path.pop_back();
      } else if (option->name(0).is_extension() || IsNewerOption(item, part)) {
        taken.push_back({path, name, *option});
        reflection.SwapElements(&part, field, i,
                                reflection.FieldSize(part, field) - 1);
        reflection.RemoveLast(&part, field);
      }
    }
  }
}

void ForEachMessage(pb::RepeatedPtrField<pb::DescriptorProto>& messages,
                    absl::FunctionRef<void(pb::DescriptorProto&)> visit) {
  for (pb::DescriptorProto& message : messages) {
    visit(message);
    ForEachMessage(*message.mutable_nested_type(), visit);
  }
}

std::string DefaultJsonName(const std::string& name) {
  std::string result;
  for (size_t i = 0; i < name.size(); ++i) {
    if (name[i] != '_')
      result +=
          i > 0 && name[i - 1] == '_' ? absl::ascii_toupper(name[i]) : name[i];
  }
  return result;
}

// Some generators write the default JSON names, and others do not.
void ClearDefaultJsonNames(
    pb::RepeatedPtrField<pb::FieldDescriptorProto>& fields) {
  for (pb::FieldDescriptorProto& field : fields) {
    if (field.json_name() == DefaultJsonName(field.name()))
      field.clear_json_name();
  }
}

// In proto3, the library refuses two fields whose names differ only in case and
// underscores, such as user_name and username.
void RenameSimilarFields(pb::DescriptorProto& message) {
  std::map<std::string, pb::DescriptorProto*> entries;
  for (pb::DescriptorProto& nested : *message.mutable_nested_type())
    entries[nested.name()] = &nested;
  std::set<std::string> names;
  for (const pb::FieldDescriptorProto& field : message.field()) {
    // The pool must still refuse a name that is repeated exactly.
    if (!names.insert(field.name()).second) return;
  }
  std::map<std::string, int> counts;
  for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
    const int earlier = counts[absl::AsciiStrToLower(
        absl::StrReplaceAll(field.name(), {{"_", ""}}))]++;
    if (earlier == 0) continue;
    const std::string mark = absl::StrCat(kRenameMark, earlier, kRenameMark);
    // The name of the entry of a map must follow from the name of its field.
    const auto entry =
        entries.find(DefaultJsonName("_" + field.name()) + "Entry");
    if (entry != entries.end() && field.type_name().ends_with(entry->first)) {
      const std::string ending = mark + "Entry";
      for (std::string* const name :
           {field.mutable_type_name(), entry->second->mutable_name()})
        *name = absl::StrCat(absl::StripSuffix(*name, "Entry"), ending);
    }
    field.mutable_name()->append(mark);
  }
}

// The parser refuses -inf and -nan as the value of an option, and a whole
// number beyond 64 bits as a floating-point value. Returns a token that it
// accepts, or an empty text if it needs none. `before` has the three tokens
// before `word`.
std::string ReplacementFor(const std::string& word,
                           const std::vector<std::string>& before) {
  const bool negative = before[2] == "-";
  if (before[negative ? 1 : 2] != "=") return "";
  uint64_t number = 0;
  if (word[0] != '0' && std::ranges::all_of(word, absl::ascii_isdigit) &&
      (!absl::SimpleAtoi(word, &number) || (negative && number > 1ULL << 63)))
    return word + ".0";
  if (!negative || before[0] == "default") return "";
  return word == "inf" ? "1e999" : word == "nan" ? word : "";
}

}  // namespace

absl::Status ProtoSource::Read(const std::string& text) {
  serialized_ = ProtobufSchema::FormatOf(text) == v1::SCHEMA_FORMAT_SERIALIZED;
  if (!serialized_) {
    RETURN_IF_ERROR(ReadSource(text));
  } else if (std::string bytes; !absl::Base64Unescape(text, &bytes) ||
                                !file_.ParseFromString(bytes)) {
    return InvalidSchema(
        "the text is neither a .proto file nor a FileDescriptorProto in "
        "base64");
  }
  if (file_.syntax() == "editions") return NoEditions();
  file_.clear_source_code_info();
  file_.clear_name();
  RETURN_IF_ERROR(CheckLimits(file_, file_.package().size()));
  ClearDefaultJsonNames(*file_.mutable_extension());
  ForEachMessage(*file_.mutable_message_type(),
                 [&](pb::DescriptorProto& message) {
                   ClearDefaultJsonNames(*message.mutable_extension());
                   ClearDefaultJsonNames(*message.mutable_field());
                   if (file_.syntax() == "proto3") RenameSimilarFields(message);
                 });
  return absl::OkStatus();
}

absl::Status ProtoSource::error() const {
  return InvalidSchema(
      WithWrittenNames(std::string(absl::StripSuffix(error_, "."))));
}

std::vector<TakenOption> ProtoSource::TakeUnknownOptions() {
  std::vector<TakenOption> taken;
  TakenOption::Path path;
  if (unknown_option_) TakeOptions(file_, "", path, taken);
  if (!taken.empty()) error_.clear();
  return taken;
}

void ProtoSource::AddError(int line, pb::io::ColumnNumber column,
                           const std::string& message) {
  if (error_.empty())
    error_ =
        absl::StrCat("line ", line + 1, ", column ", column + 1, ": ", message);
}

void ProtoSource::AddError(const std::string&, const std::string& element,
                           const pb::Message* part, ErrorLocation location,
                           const std::string& message) {
  // The pool takes inf and nan only for the values of an enum.
  const auto* const option = dynamic_cast<const pb::UninterpretedOption*>(part);
  unknown_option_ |=
      location == OPTION_NAME ||
      (option != nullptr && (option->identifier_value() == "inf" ||
                             option->identifier_value() == "nan"));
  int line = 0;
  int column = 0;
  if (locations_.Find(part, location, &line, &column))
    AddError(line, column, message);
  if (error_.empty()) error_ = element + ": " + message;
}

absl::Status ProtoSource::ReadSource(const std::string& text) {
  pb::io::ArrayInputStream counted(text.data(), static_cast<int>(text.size()));
  pb::io::Tokenizer words(&counted, this);
  // This text has all tokens in their places, but with the replacements.
  std::string accepted;
  bool replaced = false;
  std::vector<std::string> before(3);
  for (int braces = 0, angles = 0, brackets = 0, count = 0; words.Next();
       ++count) {
    const pb::io::Tokenizer::Token& token = words.current();
    const std::string& word = token.text;
    if (count == 0 && word == "edition") return NoEditions();
    // The parser is recursive, and has no limit of its own.
    braces = std::max(0, braces + (word == "{") - (word == "}"));
    angles = std::max(0, angles + (word == "<") - (word == ">"));
    brackets = std::max(0, brackets + (word == "[") - (word == "]"));
    if (std::max({braces, angles, brackets}) > kSchemaLevelsMax)
      return NestedTooDeeply();
    const std::string replacement = ReplacementFor(word, before);
    replaced |= !replacement.empty();
    if (replacement == "nan") accepted[accepted.rfind('-')] = ' ';
    const int lines = token.line - words.previous().line;
    accepted.append(lines, '\n');
    accepted.append(
        token.column - (lines > 0 ? 0 : words.previous().end_column), ' ');
    accepted += replacement.empty() ? word : replacement;
    before.erase(before.begin());
    before.push_back(word);
  }
  if (!error_.empty()) return error();
  const std::string& parsed = replaced ? accepted : text;
  pb::io::ArrayInputStream input(parsed.data(),
                                 static_cast<int>(parsed.size()));
  pb::io::Tokenizer tokens(&input, this);
  pb::compiler::Parser parser;
  parser.RecordErrorsTo(this);
  parser.RecordSourceLocationsTo(&locations_);
  return parser.Parse(&tokens, &file_) ? absl::OkStatus() : error();
}

absl::Status ProtoSource::CheckLimits(const pb::Message& part,
                                      size_t name_bytes) {
  // Its value is a text whose nesting nobody has checked.
  if (serialized_ &&
      part.GetDescriptor() == pb::UninterpretedOption::descriptor())
    return InvalidSchema("the descriptor has an uninterpreted option",
                         "compile it with protoc, or send the source");
  RETURN_IF_ERROR(CheckRanges(part));
  const pb::Reflection& reflection = *part.GetReflection();
  std::vector<const pb::FieldDescriptor*> fields;
  reflection.ListFields(part, &fields);
  for (const pb::FieldDescriptor* const field : fields) {
    const std::string& name = field->name();
    if (field->message_type() == nullptr) {
      const bool is_name =
          !field->is_repeated() && (name == "name" || name == "type_name" ||
                                    name == "extendee" || name == "name_part");
      const size_t bytes =
          is_name ? reflection.GetString(part, field).size() : 0;
      if (name == "name") name_bytes += bytes;
      if (std::max(bytes, name_bytes) > kFullNameBytesMax)
        return TooLarge("a full name has more than 512 bytes");
    } else if (!field->is_repeated()) {
      RETURN_IF_ERROR(CheckLimits(reflection.GetMessage(part, field), 0));
    } else {
      const int count = reflection.FieldSize(part, field);
      if (name == "name" && count > kSchemaLevelsMax) return NestedTooDeeply();
      if (name == "uninterpreted_option" && count > kRangesMax)
        return TooLarge("an element has more than 1,000 options");
      for (int i = 0; i < count; ++i) {
        const pb::Message& item = reflection.GetRepeatedMessage(part, field, i);
        RETURN_IF_ERROR(CheckLimits(item, name_bytes));
        unknown_option_ |= IsNewerOption(item, part);
      }
    }
  }
  return absl::OkStatus();
}

std::string_view WrittenName(std::string_view name) {
  return name.ends_with(kRenameMark) ? name.substr(0, name.find(kRenameMark))
                                     : name;
}

std::string WithWrittenNames(std::string text) {
  static const RE2& mark =
      *new RE2(absl::StrCat(kRenameMark, "[0-9]+", kRenameMark), RE2::Latin1);
  RE2::GlobalReplace(&text, mark, "");
  return text;
}

void RestoreWrittenNames(pb::FileDescriptorProto& file) {
  ForEachMessage(
      *file.mutable_message_type(), [](pb::DescriptorProto& message) {
        message.set_name(WithWrittenNames(message.name()));
        for (pb::FieldDescriptorProto& field : *message.mutable_field()) {
          field.set_name(std::string(WrittenName(field.name())));
          if (field.has_type_name())
            field.set_type_name(WithWrittenNames(field.type_name()));
        }
      });
}

}  // namespace barnabas::schema
