#include "metadata/schema/protobuf_meaning.h"

#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/tokenizer.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/text_format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/hash/hash.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "metadata/schema/protobuf_imports.h"
#include "metadata/schema/protobuf_schema.h"

namespace barnabas::schema {
namespace pb = google::protobuf;
namespace {

// Confluent's Java client leaves out these standard options.
constexpr std::string_view kOmittedOptions[] = {
    "declaration",
    "deprecated_legacy_json_field_conflicts",
    "lazy",
    "php_generic_services",
    "unverified_lazy",
    "verification",
    "weak"};

// The type of `options` in the pool, which also knows the custom options.
const pb::Descriptor* OptionsTypeIn(const pb::DescriptorPool& pool,
                                    const pb::Message& options) {
  const pb::Descriptor* const own = options.GetDescriptor();
  const pb::Descriptor* const type =
      pool.FindMessageTypeByName(own->full_name());
  return type != nullptr && type->file()->name() == own->file()->name() ? type
                                                                        : own;
}

// A name means the extension in the innermost scope that has it.
const pb::FieldDescriptor* FindExtension(const pb::DescriptorPool& pool,
                                         std::string scope,
                                         const std::string& name) {
  if (name.starts_with('.')) return pool.FindExtensionByName(name.substr(1));
  for (; !scope.empty(); scope.resize(scope.rfind('.'))) {
    if (const auto* const found =
            pool.FindExtensionByName(absl::StrCat(scope.substr(1), ".", name)))
      return found;
  }
  return pool.FindExtensionByName(name);
}

// The value of an option in Protobuf's text format.
std::string WrittenValue(const pb::UninterpretedOption& option) {
  if (option.has_aggregate_value()) return "{" + option.aggregate_value() + "}";
  if (option.has_string_value())
    return absl::StrCat("\"", absl::CEscape(option.string_value()), "\"");
  if (option.has_positive_int_value())
    return absl::StrCat(option.positive_int_value());
  if (option.has_negative_int_value())
    return absl::StrCat(option.negative_int_value());
  if (option.has_double_value())
    return absl::StrFormat("%.17g", option.double_value());
  return option.identifier_value();
}

// Returns the encoded option, unless its name or its value is not defined.
std::optional<std::string> EncodeOption(const pb::UninterpretedOption& option,
                                        const std::string& scope,
                                        const pb::DescriptorPool& pool,
                                        const pb::Message& prototype) {
  const pb::Descriptor* type = prototype.GetDescriptor();
  std::vector<std::string> names;
  for (const auto& part : option.name()) {
    if (type == nullptr) return std::nullopt;
    const pb::FieldDescriptor* const field =
        part.is_extension() ? FindExtension(pool, scope, part.name_part())
                            : type->FindFieldByName(part.name_part());
    if (field == nullptr || field->containing_type() != type)
      return std::nullopt;
    names.push_back(field->is_extension() ? "[" + field->full_name() + "]"
                                          : field->name());
    type = field->message_type();
  }
  ProtoSource errors;
  pb::TextFormat::Parser parser;
  parser.RecordErrorsTo(&errors);
  parser.AllowPartialMessage(true);
  const std::unique_ptr<pb::Message> parsed(prototype.New());
  if (!parser.ParseFromString(
          absl::StrCat(absl::StrJoin(names, "{"), ":", WrittenValue(option),
                       std::string(names.size() - 1, '}')),
          parsed.get()))
    return std::nullopt;
  return parsed->SerializePartialAsString();
}

// Each printer chooses its own quotes and separators.
std::string WithoutSeparators(const std::string& value) {
  ProtoSource errors;
  pb::io::ArrayInputStream input(value.data(), static_cast<int>(value.size()));
  pb::io::Tokenizer tokens(&input, &errors);
  std::string result;
  while (tokens.Next()) {
    const std::string& word = tokens.current().text;
    if (tokens.current().type == pb::io::Tokenizer::TYPE_STRING) {
      std::string text;
      pb::io::Tokenizer::ParseString(word, &text);
      const bool continues =
          tokens.previous().type == pb::io::Tokenizer::TYPE_STRING;
      absl::StrAppend(&result, continues ? "" : " \"", absl::CEscape(text));
    } else if (!absl::StrContains(",;:", word)) {
      absl::StrAppend(&result, "\n", word);
    }
  }
  return result;
}

std::string FieldValue(const pb::Message& owner,
                       const pb::FieldDescriptor* field, int index) {
  std::string text;
  pb::TextFormat::PrintFieldValueToString(owner, field, index, &text);
  return text;
}

// Removes a field, and returns its bytes with all maps in sorted order.
std::string TakeEncoded(pb::Message& owner, const pb::FieldDescriptor* field) {
  const std::unique_ptr<pb::Message> alone(owner.New());
  owner.GetReflection()->SwapFields(&owner, alone.get(), {field});
  std::string bytes;
  {
    pb::io::StringOutputStream output(&bytes);
    pb::io::CodedOutputStream coded(&output);
    coded.SetSerializationDeterministic(true);
    alone->SerializePartialToCodedStream(&coded);
  }
  return bytes;
}

// Prints the parts of a descriptor in sorted order, and collects their options.
class MeaningPrinter {
 public:
  explicit MeaningPrinter(const pb::DescriptorPool* pool) : pool_(*pool) {}

  // `path` is absent for a type of another file, whose options do not count.
  std::string Print(const pb::Message& part, const pb::Message* parent,
                    std::optional<std::string> path) {
    const pb::Reflection& reflection = *part.GetReflection();
    std::vector<const pb::FieldDescriptor*> fields;
    reflection.ListFields(part, &fields);
    std::vector<std::string> items;
    for (const pb::FieldDescriptor* const field : fields) {
      const std::string& name = field->name();
      if (name.ends_with("dependency")) continue;
      if (name == "options") {
        const pb::Message& options = reflection.GetMessage(part, field);
        if (path.has_value()) AddOptions(options, *path);
        // This option changes the encoding.
        if (const auto* const own =
                dynamic_cast<const pb::MessageOptions*>(&options);
            own != nullptr && own->message_set_wire_format())
          items.emplace_back("message set");
      } else if (name == "oneof_index") {
        items.push_back("oneof " +
                        dynamic_cast<const pb::DescriptorProto&>(*parent)
                            .oneof_decl(reflection.GetInt32(part, field))
                            .name());
      } else if (field->is_repeated()) {
        PrintList(part, field, path, items);
      } else {
        const std::string value = FieldValue(part, field, -1);
        items.push_back(absl::StrCat(name, " ", value));
        // These fields have the number 1, so they precede the options.
        if (path.has_value() && (name == "name" || name == "start"))
          *path += value;
      }
    }
    std::ranges::sort(items);
    return absl::StrCat("{", absl::StrJoin(items, ","), "}");
  }

  std::vector<Meaning::Option> Options() const {
    std::vector<Meaning::Option> all;
    all.reserve(options_.size());
    for (const auto& [key, option] : options_) all.push_back(option);
    return all;
  }

 private:
  void PrintList(const pb::Message& part, const pb::FieldDescriptor* field,
                 const std::optional<std::string>& path,
                 std::vector<std::string>& items) {
    const pb::Reflection& reflection = *part.GetReflection();
    std::set<int> numbers;
    for (int i = 0, declared = 0; i < reflection.FieldSize(part, field); ++i) {
      std::string& item = items.emplace_back(field->name());
      if (field->message_type() == nullptr) {
        item += FieldValue(part, field, i);
        continue;
      }
      const pb::Message& each = reflection.GetRepeatedMessage(part, field, i);
      // Records name a message by its index. The first value of an enum is its
      // default, and a number is printed with its first name. No other order
      // matters.
      const auto* const type = dynamic_cast<const pb::DescriptorProto*>(&each);
      if (type != nullptr && !type->options().map_entry())
        absl::StrAppend(&item, declared++);
      if (const auto* const value =
              dynamic_cast<const pb::EnumValueDescriptorProto*>(&each))
        absl::StrAppend(&item, i == 0, numbers.insert(value->number()).second);
      item += Print(each, &part, path);
    }
  }

  void AddOptions(const pb::Message& stored, const std::string& path) {
    std::unique_ptr<pb::Message> parsed(
        factory_.GetPrototype(OptionsTypeIn(pool_, stored))->New());
    if (!parsed->ParsePartialFromString(stored.SerializePartialAsString())) {
      parsed.reset(stored.New());
      parsed->CopyFrom(stored);
    }
    pb::Message& options = *parsed;
    const pb::Reflection& reflection = *options.GetReflection();
    std::vector<const pb::FieldDescriptor*> fields;
    reflection.ListFields(options, &fields);
    for (const pb::FieldDescriptor* const field : fields) {
      if (field->name() == "uninterpreted_option" && !field->is_extension())
        continue;
      // Confluent's own options describe values, and all clients keep them.
      Add(absl::StrCat(path, field->number()), TakeEncoded(options, field))
          .may_be_omitted =
          field->is_extension()
              ? !field->full_name().starts_with("confluent.")
              : std::ranges::count(kOmittedOptions, field->name()) > 0;
    }
    const pb::UnknownFieldSet& unknown = reflection.GetUnknownFields(options);
    for (int i = 0; i < unknown.field_count(); ++i) {
      pb::UnknownFieldSet one;
      one.AddField(unknown.field(i));
      std::string bytes;
      one.SerializeToString(&bytes);
      AddUndefined(absl::StrCat(path, "#", unknown.field(i).number()), bytes);
    }
    for (const pb::UninterpretedOption& each :
         stored.GetReflection()->GetRepeatedFieldRef<pb::UninterpretedOption>(
             stored,
             stored.GetDescriptor()->FindFieldByName("uninterpreted_option"))) {
      std::string key = path;
      for (const auto& part : each.name()) key += "#" + part.name_part();
      AddUndefined(key, WithoutSeparators(WrittenValue(each)));
    }
  }

  // A repeated option may arrive in several parts.
  Meaning::Option& Add(const std::string& name, const std::string& value) {
    const size_t key = absl::HashOf(name);
    Meaning::Option& option = options_[key];
    option.key = key;
    option.value = absl::HashOf(option.value, value);
    return option;
  }

  void AddUndefined(const std::string& name, const std::string& value) {
    Meaning::Option& option = Add(name, value);
    option.may_be_omitted = option.undefined = true;
  }

  const pb::DescriptorPool& pool_;
  pb::DynamicMessageFactory factory_;
  std::map<size_t, Meaning::Option> options_;
};

// An Any can contain each message that `file` imports, also indirectly.
std::vector<const pb::Descriptor*> ImportedMessages(
    const pb::FileDescriptor& file) {
  std::vector<const pb::FileDescriptor*> files = {&file};
  std::vector<const pb::Descriptor*> messages;
  for (size_t at = 0; at < files.size(); ++at) {
    for (int i = 0; i < files[at]->dependency_count(); ++i) {
      const pb::FileDescriptor* const each = files[at]->dependency(i);
      // A file of libprotobuf is the same for all schemas.
      if (std::ranges::count(files, each) > 0 ||
          WellKnownFile(each->name()) != nullptr)
        continue;
      files.push_back(each);
      std::ranges::copy(MessagesOf(*each), std::back_inserter(messages));
    }
  }
  return messages;
}

// The messages, enums and extensions of other files that a record of `file` can
// contain.
std::set<std::string> PrintImportedTypes(const pb::FileDescriptor& file,
                                         MeaningPrinter& printer) {
  std::vector<const pb::Descriptor*> open = MessagesOf(file);
  std::set<const void*> seen(open.begin(), open.end());
  std::set<std::string> printed;
  const auto add = [&](const auto* type, auto copy) {
    if (type == nullptr || !seen.insert(type).second) return false;
    if (type->file() == &file) return true;
    type->CopyTo(&copy);
    printed.insert(absl::StrCat(type->full_name(), " ", type->file()->syntax(),
                                printer.Print(copy, nullptr, std::nullopt)));
    return true;
  };
  const auto add_message = [&](const pb::Descriptor* type) {
    if (add(type, pb::DescriptorProto())) open.push_back(type);
  };
  // `open` grows during this loop.
  for (size_t at = 0; at < open.size();) {
    const pb::Descriptor& type = *open[at++];
    std::vector<const pb::FieldDescriptor*> fields;
    file.pool()->FindAllExtensions(&type, &fields);
    for (const pb::FieldDescriptor* const extension : fields)
      add(extension, pb::FieldDescriptorProto());
    for (int i = 0; i < type.field_count(); ++i)
      fields.push_back(type.field(i));
    for (const pb::FieldDescriptor* const field : fields) {
      add(field->enum_type(), pb::EnumDescriptorProto());
      add_message(field->message_type());
    }
    if (type.full_name() == "google.protobuf.Any")
      std::ranges::for_each(ImportedMessages(file), add_message);
  }
  return printed;
}

}  // namespace

void RestoreOptions(const std::vector<TakenOption>& taken,
                    const pb::DescriptorPool& pool, bool with_undefined,
                    pb::FileDescriptorProto& file) {
  pb::DynamicMessageFactory factory;
  // The options of an element were taken from the last to the first.
  for (size_t at = taken.size(); at-- > 0;) {
    const TakenOption& each = taken[at];
    pb::Message* part = &file;
    for (const auto& [field, index] : each.path) {
      const pb::Reflection& reflection = *part->GetReflection();
      part = field->is_repeated()
                 ? reflection.MutableRepeatedMessage(part, field, index)
                 : reflection.MutableMessage(part, field);
    }
    const std::string scope =
        absl::StrCat(file.package().empty() ? "" : ".", file.package(),
                     each.owner.substr(1 + file.name().size()));
    const std::optional<std::string> bytes =
        EncodeOption(each.option, scope, pool,
                     *factory.GetPrototype(OptionsTypeIn(pool, *part)));
    if (bytes.has_value() && part->MergeFromString(*bytes)) continue;
    if (with_undefined)
      part->GetReflection()
          ->AddMessage(part, part->GetDescriptor()->FindFieldByName(
                                 "uninterpreted_option"))
          ->CopyFrom(each.option);
  }
}

Meaning MeaningOf(const pb::FileDescriptor& file,
                  const pb::FileDescriptorProto& copy) {
  MeaningPrinter printer(file.pool());
  std::set<std::string> parts = PrintImportedTypes(file, printer);
  parts.insert(printer.Print(copy, nullptr, ""));
  for (int i = 0; i < file.public_dependency_count(); ++i)
    parts.insert("public " + file.public_dependency(i)->name());
  return {absl::StrJoin(parts, "\n"), printer.Options()};
}

}  // namespace barnabas::schema
