#include "metadata/config/message_yaml.h"

#include <cstdint>
#include <limits>
#include <optional>
#include <set>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "google/protobuf/descriptor.h"
#include "metadata/config/quantity.h"
#include "metadata/config/yaml_document.h"
#include "proto/types/nearest.h"
#include "proto/types/text.h"
#include "yaml-cpp/yaml.h"

namespace barnabas::config {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::Message;
using google::protobuf::Reflection;

// With aliases, a short text could repeat a large map very often.
constexpr size_t kMapsInListMax = 32;
constexpr char kNullRemark[] = "; in YAML, ~ and null mean no value";

// The position of an error, and the list to which it is added.
class Place {
 public:
  Place(std::string where, std::vector<std::string>& faults)
      : where_(std::move(where)), faults_(faults) {}

  void Fault(const std::string& what) const {
    faults_.push_back(absl::StrCat(where_, ": ", what));
  }

 private:
  const std::string where_;
  std::vector<std::string>& faults_;
};

std::string UnknownYamlKey(const Descriptor& message, const std::string& path,
                           const std::string& key) {
  std::vector<std::string> names;
  for (int i = 0; i < message.field_count(); ++i) {
    names.push_back(message.field(i)->name());
  }
  std::string text = absl::StrCat("unknown key \"", path, key, "\"");
  const std::string nearest = NearestName(key, names);
  if (!nearest.empty()) {
    absl::StrAppend(&text, "; did you mean \"", path, nearest, "\"?");
  }
  return text;
}

// Describes the values that a scalar field accepts.
std::string Wanted(const FieldDescriptor& field) {
  if (field.cpp_type() == FieldDescriptor::CPPTYPE_BOOL) {
    return "true or false";
  }
  if (absl::EndsWith(field.name(), "_ms")) return "a duration such as 30s";
  if (absl::EndsWith(field.name(), "bytes")) return "a size such as 64MiB";
  return "a whole number";
}

std::optional<int64_t> ParseYamlNumber(const FieldDescriptor& field,
                                       const std::string& text) {
  std::optional<int64_t> number;
  if (absl::EndsWith(field.name(), "_ms")) {
    number = ParseMilliseconds(text);
  } else if (absl::EndsWith(field.name(), "bytes")) {
    number = ParseBytes(text);
  } else {
    number = ParseInteger(text);
  }
  if (number.has_value() &&
      field.cpp_type() == FieldDescriptor::CPPTYPE_INT32 &&
      (*number > std::numeric_limits<int32_t>::max() ||
       *number < std::numeric_limits<int32_t>::min())) {
    return std::nullopt;
  }
  return number;
}

// Sets a scalar, or appends it to a list.
void SetScalar(const FieldDescriptor& field, const std::string& name,
               const std::string& text, Message& message, const Place& place) {
  const Reflection* reflection = message.GetReflection();
  const auto refuse = [&] {
    place.Fault(absl::StrCat("\"", name, "\" is ", Wanted(field), ", not \"",
                             text, "\""));
  };
  switch (field.cpp_type()) {
    case FieldDescriptor::CPPTYPE_STRING:
      if (field.is_repeated()) {
        reflection->AddString(&message, &field, text);
      } else {
        reflection->SetString(&message, &field, text);
      }
      return;
    case FieldDescriptor::CPPTYPE_BOOL: {
      const std::optional<bool> value = ParseYamlBool(text);
      if (!value.has_value()) return refuse();
      return reflection->SetBool(&message, &field, *value);
    }
    case FieldDescriptor::CPPTYPE_INT32:
    case FieldDescriptor::CPPTYPE_INT64: {
      const std::optional<int64_t> number = ParseYamlNumber(field, text);
      if (!number.has_value()) return refuse();
      if (field.cpp_type() == FieldDescriptor::CPPTYPE_INT32) {
        reflection->SetInt32(&message, &field, static_cast<int32_t>(*number));
      } else {
        reflection->SetInt64(&message, &field, *number);
      }
      return;
    }
    case FieldDescriptor::CPPTYPE_UINT32:
    case FieldDescriptor::CPPTYPE_UINT64:
    case FieldDescriptor::CPPTYPE_DOUBLE:
    case FieldDescriptor::CPPTYPE_FLOAT:
    case FieldDescriptor::CPPTYPE_ENUM:
    case FieldDescriptor::CPPTYPE_MESSAGE:
      break;
  }
  place.Fault(absl::StrCat("\"", name, "\" is not a single value"));
}

// Traverses a YAML tree and fills the message.
class YamlReader {
 public:
  // Without `lines`, errors name only `file`.
  YamlReader(std::string_view file, std::vector<std::string>& faults,
             bool lines = true)
      : file_(file), lines_(lines), faults_(faults) {}

  void ReadMap(const YAML::Node& node, const std::string& path,
               Message& message) {
    if (!node.IsMap()) {
      At(node).Fault(path.empty()
                         ? std::string("the file must contain keys and values")
                         : absl::StrCat("\"", Name(path),
                                        "\" must contain keys and values"));
      return;
    }
    std::set<std::string> seen;
    for (const auto& entry : node) {
      if (!entry.first.IsScalar()) {
        At(entry.first).Fault("a key must be a plain word");
        continue;
      }
      const std::string key = entry.first.Scalar();
      const FieldDescriptor* field =
          message.GetDescriptor()->FindFieldByName(key);
      if (field == nullptr) {
        At(entry.first)
            .Fault(UnknownYamlKey(*message.GetDescriptor(), path, key));
      } else if (!seen.insert(key).second) {
        At(entry.first)
            .Fault(absl::StrCat("key \"", path, key, "\" is given twice"));
      } else {
        ReadField(*field, entry.second, path + key, message);
      }
    }
  }

  void ReadList(const FieldDescriptor& field, const YAML::Node& node,
                const std::string& name, Message& message) {
    const bool maps = field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE;
    if (!node.IsSequence()) {
      At(node).Fault(absl::StrCat("\"", name, "\" must be a list: ",
                                  maps ? "[{key: value}]" : "[a, b]"));
      return;
    }
    if (maps && node.size() > kMapsInListMax) {
      return At(node).Fault(absl::StrCat("\"", name, "\" has more than ",
                                         kMapsInListMax, " items"));
    }
    for (const YAML::Node& item : node) {
      if (maps) {
        const Reflection* reflection = message.GetReflection();
        const int index = reflection->FieldSize(message, &field);
        ReadMap(item, absl::StrCat(name, "[", index, "]."),
                *reflection->AddMessage(&message, &field));
      } else if (item.IsScalar()) {
        SetScalar(field, name, item.Scalar(), message, At(item));
      } else {
        At(item).Fault(absl::StrCat("\"", name,
                                    "\" must be a list of single values",
                                    item.IsNull() ? kNullRemark : ""));
      }
    }
  }

 private:
  static std::string Name(const std::string& path) {
    return path.substr(0, path.size() - 1);
  }

  Place At(const YAML::Node& node) {
    if (!lines_) return Place(file_, faults_);
    return Place(absl::StrCat(file_, ":", node.Mark().line + 1), faults_);
  }

  void ReadField(const FieldDescriptor& field, const YAML::Node& node,
                 const std::string& name, Message& message) {
    if (field.is_repeated()) return ReadList(field, node, name, message);
    if (field.cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE) {
      // "key:" without a value is ignored, unless the key alone has a meaning.
      if (node.IsNull() &&
          (field.name() == "kafka" || field.name() == "authentication"))
        message.GetReflection()->MutableMessage(&message, &field);
      if (node.IsNull()) return;
      return ReadMap(
          node, name + ".",
          *message.GetReflection()->MutableMessage(&message, &field));
    }
    if (!node.IsScalar()) {
      At(node).Fault(absl::StrCat("\"", name, "\" must be one value",
                                  node.IsNull() ? kNullRemark : ""));
      return;
    }
    SetScalar(field, name, node.Scalar(), message, At(node));
  }

  const std::string file_;
  const bool lines_;
  std::vector<std::string>& faults_;
};

}  // namespace

bool MergeYaml(std::string_view file, std::string_view text,
               google::protobuf::Message& message,
               std::vector<std::string>& faults) {
  const absl::StatusOr<YAML::Node> root = LoadYamlDocument(text);
  if (!root.ok()) {
    faults.push_back(absl::StrCat(AsAbsl(file), ":", root.status().message()));
    return false;
  }
  const size_t before = faults.size();
  if (!root->IsNull()) YamlReader(file, faults).ReadMap(*root, "", message);
  const std::string tab = TabFault(text);
  if (faults.size() == before || tab.empty()) return true;
  // The other faults are probably consequences.
  faults.insert(faults.begin() + static_cast<std::ptrdiff_t>(before),
                absl::StrCat(AsAbsl(file), ":", tab));
  return true;
}

void MergeOverride(std::string_view assignment,
                   google::protobuf::Message& message,
                   std::vector<std::string>& faults) {
  const std::string where = absl::StrCat("--set ", AsAbsl(assignment));
  const Place place(where, faults);
  const size_t equals = assignment.find('=');
  if (equals == std::string_view::npos) {
    return place.Fault("write it as key=value");
  }
  const std::string name(assignment.substr(0, equals));
  const std::string value(assignment.substr(equals + 1));
  Message* owner = &message;
  const FieldDescriptor* field = nullptr;
  std::string path;
  const std::vector<std::string> parts = absl::StrSplit(name, '.');
  for (const std::string& part : parts) {
    if (field != nullptr) {
      if (field->is_repeated() ||
          field->cpp_type() != FieldDescriptor::CPPTYPE_MESSAGE) {
        return place.Fault(absl::StrCat("\"", path.substr(0, path.size() - 1),
                                        "\" has no keys below it"));
      }
      owner = owner->GetReflection()->MutableMessage(owner, field);
    }
    field = owner->GetDescriptor()->FindFieldByName(part);
    if (field == nullptr) {
      return place.Fault(UnknownYamlKey(*owner->GetDescriptor(), path, part));
    }
    absl::StrAppend(&path, part, ".");
  }
  if (!field->is_repeated()) {
    return SetScalar(*field, name, value, *owner, place);
  }
  owner->GetReflection()->ClearField(owner, field);
  if (field->cpp_type() == FieldDescriptor::CPPTYPE_MESSAGE && !value.empty()) {
    const absl::StatusOr<YAML::Node> list = LoadYamlDocument(value);
    if (!list.ok())
      return place.Fault(absl::StrCat("line ", list.status().message()));
    return YamlReader(where, faults, /*lines=*/false)
        .ReadList(*field, *list, name, *owner);
  }
  const std::vector<std::string> items = absl::StrSplit(value, ',');
  for (const std::string& item : items) {
    if (!item.empty()) SetScalar(*field, name, item, *owner, place);
  }
}

}  // namespace barnabas::config
