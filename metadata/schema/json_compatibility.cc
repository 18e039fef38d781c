// The rules for JSON Schema: the reader must accept every value that the writer
// accepts. Where that cannot be shown, the schemas are incompatible.
//
// Confluent's registry makes two exceptions, and so do these rules. A property
// with a default may become required, and oneOf is compared like anyOf.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "metadata/schema/compatibility.h"
#include "metadata/schema/json_schema.h"
#include "proto/types/error.h"

namespace barnabas::schema {
namespace {

class JsonRules {
 public:
  explicit JsonRules(Comparison* comparison) : check_(*comparison) {}

  // Null is the schema `true`.
  bool Reads(const JsonNode* reader, const JsonNode* writer) {
    if (reader == nullptr || reader == &AnyJson()) return true;
    if (writer == nullptr) writer = &AnyJson();
    return check_.Pair(reader, writer, [&] {
      return check_.Try([&] { return Same(reader, writer); }) ||
             Compare(*reader, *writer);
    });
  }

 private:
  using Kind = JsonNode::Kind;
  using Nodes = std::vector<const JsonNode*>;

  // Equal parts are compatible, also where the rules could not show it.
  bool Same(const JsonNode* a, const JsonNode* b) {
    // The members are other keys than the nodes, which Reads uses.
    return check_.Pair(&a->types, &b->types, [&] {
      return a->kind == b->kind && a->types == b->types &&
             Same(a->parts, b->parts) &&
             (a->keywords == b->keywords || Same(*a->keywords, *b->keywords));
    });
  }

  bool Same(const Nodes& a, const Nodes& b) {
    return std::ranges::equal(a, b,
                              [this](auto* x, auto* y) { return Same(x, y); });
  }

  bool Same(const JsonKeywords& a, const JsonKeywords& b) {
    const auto named = [this](const auto& x, const auto& y) {
      return x.first == y.first && Same(x.second, y.second);
    };
    const auto plain = [](const auto& x, const auto& y) {
      return x.first == y.first && *x.second == *y.second;
    };
    const auto bound = [](const JsonBound& x, const JsonBound& y) {
      return x.keyword == y.keyword && x.exclusive == y.exclusive &&
             *x.limit == *y.limit;
    };
    using std::ranges::equal;
    return a.values == b.values && a.required == b.required &&
           a.dependent_required == b.dependent_required &&
           equal(a.bounds, b.bounds, bound) && equal(a.plain, b.plain, plain) &&
           equal(a.single, b.single, named) &&
           equal(a.properties, b.properties, named) &&
           equal(a.pattern_properties, b.pattern_properties, named) &&
           equal(a.dependent_schemas, b.dependent_schemas, named) &&
           Same(a.prefix_items, b.prefix_items);
  }

  bool Fits(const JsonNode* reader, const JsonNode* writer) {
    return check_.Try([&] { return Reads(reader, writer); });
  }

  bool FitsOneOf(const JsonNode* reader, const Nodes& writers) {
    return std::ranges::any_of(
        writers, [&](const JsonNode* each) { return Fits(reader, each); });
  }

  bool Stricter(const std::string& keyword) {
    return check_.Refuse(
        absl::StrCat("\"", keyword,
                     "\" of $READER may refuse values that $WRITER permits"),
        check_.backward() ? "keep it as in $WRITER, or remove it"
                          : "keep it as in $READER");
  }

  static const JsonNode* Unwrapped(const JsonNode* node) {
    for (int i = 0; i < kSchemaLevelsMax && node->parts.size() == 1; ++i)
      node = node->parts[0];
    return node;
  }

  bool Compare(const JsonNode& reader, const JsonNode& writer) {
    bool all = true;
    if (reader.kind == Kind::kAllOf) {
      // What is unevaluated depends on all parts, and these have changed.
      const JsonNode* own =
          reader.parts.size() > 1 ? reader.parts[0] : &AnyJson();
      if (own->kind == Kind::kAnyOf && !own->parts.empty()) own = own->parts[0];
      if (own->keywords != nullptr && !HasNoUnevaluated(*own->keywords))
        return false;
      for (const JsonNode* const part : reader.parts)
        all &= Reads(part, &writer);
      return all;
    }
    if (writer.kind == Kind::kAllOf && writer.parts.size() > 1) {
      return FitsOneOf(&reader, writer.parts) ||
             std::ranges::any_of(
                 reader.parts,
                 [&](const JsonNode* part) { return Fits(part, &writer); }) ||
             Reads(&reader, Nearest(writer.parts, reader));
    }
    if (writer.kind != Kind::kPlain) {
      for (const JsonNode* const part : writer.parts)
        all &= Reads(&reader, part);
      return all;
    }
    if (writer.types == 0) return true;
    if (const std::optional<bool> verdict = ReadsValues(reader, writer))
      return *verdict;
    if (reader.kind == Kind::kPlain) return ReadsPlain(reader, writer);
    if (std::ranges::any_of(reader.parts, [&](const JsonNode* part) {
          return Fits(part, &writer);
        }))
      return true;
    if (!reader.parts.empty() &&
        (Unwrapped(Nearest(reader.parts, writer))->types & writer.types) != 0)
      return Reads(Nearest(reader.parts, writer), &writer);
    return check_.Refuse(
        absl::StrCat("$WRITER permits ", JsonTypesText(writer.types),
                     ", and no alternative of $READER does"),
        "keep the alternatives, or add a new property");
  }

  // Chooses the part whose refusal explains the most.
  static const JsonNode* Nearest(const Nodes& parts, const JsonNode& other) {
    return *std::ranges::max_element(parts, {}, [&](const JsonNode* part) {
      const JsonNode& node = *Unwrapped(part);
      int likeness =
          (node.kind == other.kind) + ((node.types & other.types) != 0);
      if (node.keywords == nullptr || other.keywords == nullptr)
        return likeness;
      for (const auto& each : node.keywords->properties)
        likeness += other.keywords->properties.contains(each.first);
      return likeness;
    });
  }

  // If the writer lists its values, each one can be tried.
  std::optional<bool> ReadsValues(const JsonNode& reader,
                                  const JsonNode& writer) {
    if (!writer.keywords->values.has_value()) return std::nullopt;
    const auto continues = [this] { return check_.Continues(); };
    for (const Json& value : *writer.keywords->values) {
      const absl::Status read =
          ValidateJson(reader, value, patterns_, continues);
      if (read.ok() ||
          CodeOf(ValidateJson(writer, value, patterns_, continues)) ==
              ErrorCode::kInvalidRecord)
        continue;
      if (CodeOf(read) != ErrorCode::kInvalidRecord) return std::nullopt;
      return check_.Refuse(
          absl::StrCat("$WRITER permits ", Shown(value),
                       ", and $READER does not"),
          check_.backward() ? "keep this value" : "leave out this value");
    }
    return reader.keywords == nullptr ||
           KeepsUnknown(*reader.keywords, *writer.keywords);
  }

  bool ReadsPlain(const JsonNode& reader, const JsonNode& writer) {
    if ((writer.types & ~reader.types) != 0) {
      return check_.Refuse(
          absl::StrCat("$WRITER permits ", JsonTypesText(writer.types),
                       ", but $READER permits ", JsonTypesText(reader.types)),
          check_.backward() ? "keep the type, or permit both"
                            : "keep the type");
    }
    const JsonKeywords& own = *reader.keywords;
    const JsonKeywords& other = *writer.keywords;
    bool all = KeepsUnknown(own, other) && HasNoUnevaluated(own);
    if (own.values.has_value() && own.values != other.values)
      all = Stricter("enum");
    for (const JsonBound& bound : own.bounds) {
      if ((bound.types & writer.types) != 0 && !IsImplied(bound, other))
        all = Stricter(bound.keyword);
    }
    for (const char* const keyword : {"pattern", "format"}) {
      if ((writer.types & kJsonString) != 0 && own.plain.contains(keyword) &&
          own.Plain(keyword) != other.Plain(keyword))
        all = Stricter(keyword);
    }
    if ((writer.types & kJsonNumber) != 0 && own.plain.contains("multipleOf") &&
        !IsMultipleOf(other.Plain("multipleOf"), own.Plain("multipleOf")))
      all = Stricter("multipleOf");
    all &= ReadsConditions(own, other);
    if ((writer.types & kJsonArray) != 0) all &= ReadsArray(own, other);
    if ((writer.types & kJsonObject) != 0) all &= ReadsObject(own, other);
    return all;
  }

  bool HasNoUnevaluated(const JsonKeywords& own) {
    for (const char* const keyword :
         {"unevaluatedProperties", "unevaluatedItems"}) {
      if (!own.plain.contains(keyword)) continue;
      return check_.Refuse(
          absl::StrCat("$READER and $WRITER differ beside \"", keyword,
                       "\", whose effect cannot be compared"),
          "use the level NONE for this change");
    }
    return true;
  }

  bool KeepsUnknown(const JsonKeywords& own, const JsonKeywords& other) {
    constexpr const char* kKnown[] = {"pattern",     "format",
                                      "multipleOf",  "uniqueItems",
                                      "minContains", "maxContains"};
    for (const JsonKeywords* const side : {&own, &other}) {
      for (const auto& [keyword, value] : side->plain) {
        if (std::ranges::count(kKnown, keyword) > 0 ||
            own.Plain(keyword) == other.Plain(keyword))
          continue;
        return check_.Refuse(
            absl::StrCat(
                "the effect of \"", Excerpt(keyword),
                "\" cannot be compared, and it differs in $READER and $WRITER"),
            "keep it, or use the level NONE for this change; keywords that "
            "begin with x- may change");
      }
    }
    return true;
  }

  static bool IsImplied(const JsonBound& bound, const JsonKeywords& writer) {
    if (!bound.upper && bound.types != kJsonNumber && bound.Permits(0))
      return true;
    return std::ranges::any_of(writer.bounds, [&](const JsonBound& other) {
      return other.types == bound.types && other.upper == bound.upper &&
             (bound.Permits(other.limit->get<long double>()) ||
              (other.exclusive && *other.limit == *bound.limit));
    });
  }

  bool ReadsConditions(const JsonKeywords& own, const JsonKeywords& other) {
    if (own.Single("not") != nullptr &&
        (other.Single("not") == nullptr ||
         !Fits(other.Single("not"), own.Single("not"))))
      return Stricter("not");
    if (own.Single("if") == nullptr) return true;
    if (other.Single("if") == nullptr ||
        !Fits(own.Single("if"), other.Single("if")) ||
        !Fits(other.Single("if"), own.Single("if")))
      return Stricter("if");
    return Reads(own.Single("then"), other.Single("then")) &&
           Reads(own.Single("else"), other.Single("else"));
  }

  bool ReadsArray(const JsonKeywords& own, const JsonKeywords& other) {
    bool all = true;
    if (own.Plain("uniqueItems") == true && other.Plain("uniqueItems") != true)
      all = Stricter("uniqueItems");
    const size_t count =
        std::max(own.prefix_items.size(), other.prefix_items.size());
    for (size_t i = 0; i <= count && check_.Continues(); ++i)
      all &= check_.At(i < count ? absl::StrCat("[", i, "]") : "[]",
                       [&] { return Reads(own.ItemAt(i), other.ItemAt(i)); });
    const JsonNode* const wanted = own.Single("contains");
    const JsonNode* const given = other.Single("contains");
    const auto limit = [](const JsonKeywords& side, const char* keyword,
                          double otherwise) {
      return side.plain.contains(keyword) ? side.Plain(keyword).get<double>()
                                          : otherwise;
    };
    if (wanted != nullptr &&
        (given == nullptr || !Fits(wanted, given) ||
         (own.plain.contains("maxContains") && !Fits(given, wanted))))
      return Stricter("contains");
    if (limit(own, "minContains", 1) > limit(other, "minContains", 1))
      return Stricter("minContains");
    if (limit(own, "maxContains", 1e300) < limit(other, "maxContains", 1e300))
      return Stricter("maxContains");
    return all;
  }

  bool ReadsObject(const JsonKeywords& own, const JsonKeywords& other) {
    bool all = true;
    for (const JsonKeywords* const side : {&own, &other}) {
      for (const auto& each : side->properties) {
        if (side == &own || !own.properties.contains(each.first))
          all &= check_.At(each.first, [&] {
            return ReadsProperty(each.first, own, other);
          });
      }
    }
    for (const std::string& name : own.required) {
      if (other.required.contains(name) ||
          (own.properties.contains(name) &&
           own.properties.at(name)->has_default))
        continue;
      all &= check_.At(name, [&] {
        return check_.Refuse(
            "$READER requires this property, and $WRITER does not",
            check_.backward()
                ? "remove it from \"required\", or give it a \"default\""
                : "keep it in \"required\"");
      });
    }
    for (const auto& [name, needed] : own.dependent_required) {
      const auto found = other.dependent_required.find(name);
      if (found == other.dependent_required.end() ||
          !std::ranges::includes(found->second, needed))
        all &= check_.At(name, [&] { return Stricter("dependencies"); });
    }
    for (const auto& [name, node] : own.dependent_schemas)
      all &= Reads(node, other.dependent_schemas.contains(name)
                             ? other.dependent_schemas.at(name)
                             : nullptr);
    if (!Fits(own.Single("propertyNames"), other.Single("propertyNames")))
      all = Stricter("propertyNames");
    return ReadsUnnamed(own, other) && all;
  }

  bool ReadsProperty(const std::string& name, const JsonKeywords& own,
                     const JsonKeywords& other) {
    const bool in_reader = own.properties.contains(name);
    const bool in_writer = other.properties.contains(name);
    const auto readers = patterns_.SchemasOf(own, name);
    const auto writers = patterns_.SchemasOf(other, name);
    if (!readers.ok() || !writers.ok()) {
      // ReadsUnnamed compares the schemas of equal patterns.
      if (in_reader && in_writer &&
          std::ranges::all_of(own.pattern_properties, [&](const auto& each) {
            return other.pattern_properties.contains(each.first);
          }))
        return Reads(own.properties.at(name), other.properties.at(name));
      return Stricter("patternProperties");
    }
    return std::ranges::all_of(*readers, [&](const JsonNode* reader) {
      if (writers->empty()) {
        return Fits(reader, nullptr) ||
               check_.Refuse(
                   "$WRITER does not name this property and lacks "
                   "\"additionalProperties\": false, so its records may have "
                   "it with any value",
                   check_.backward()
                       ? "use the level FORWARD, or register one version with "
                         "\"additionalProperties\": false at the level NONE; "
                         "later versions can then add properties"
                       : "keep the property");
      }
      if (!in_reader && reader->types == 0) {
        return FitsOneOf(reader, *writers) ||
               check_.Refuse(
                   "$WRITER has this property, and $READER forbids it with "
                   "\"additionalProperties\": false",
                   check_.backward()
                       ? "keep the property"
                       : "leave it out, or use the level BACKWARD");
      }
      return (writers->size() > 1 && FitsOneOf(reader, *writers)) ||
             Reads(reader, writers->front());
    });
  }

  // The properties that neither schema names.
  bool ReadsUnnamed(const JsonKeywords& own, const JsonKeywords& other) {
    const JsonNode* const own_rest = own.Single("additionalProperties");
    const JsonNode* const other_rest = other.Single("additionalProperties");
    for (const auto& each : own.pattern_properties) {
      const auto same = other.pattern_properties.find(each.first);
      const bool fits =
          same != other.pattern_properties.end()
              ? Fits(each.second, same->second)
              : Fits(each.second, other_rest) &&
                    std::ranges::all_of(other.pattern_properties,
                                        [&](const auto& any) {
                                          return Fits(each.second, any.second);
                                        });
      if (!fits) return Stricter("patternProperties");
    }
    for (const auto& [pattern, node] : other.pattern_properties) {
      if (!own.pattern_properties.contains(pattern) && !Fits(own_rest, node))
        return Stricter("additionalProperties");
    }
    return Fits(own_rest, other_rest) || Stricter("additionalProperties");
  }

  Comparison& check_;
  JsonPatterns patterns_;
};

}  // namespace

void JsonSchema::CompareWithWriter(const ParsedSchema& writer,
                                   Comparison& comparison) const {
  JsonRules(&comparison)
      .Reads(root_, static_cast<const JsonSchema&>(writer).root_);
}

}  // namespace barnabas::schema
