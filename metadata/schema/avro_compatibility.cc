// The rules of Avro's specification, section "Schema Resolution". As in Avro's
// own checkers, logical types count as their underlying types.
#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "metadata/schema/avro_schema.h"
#include "metadata/schema/compatibility.h"

namespace barnabas::schema {
namespace {

class AvroRules {
 public:
  explicit AvroRules(Comparison* comparison) : check_(*comparison) {}

  bool Reads(const AvroType& reader, const AvroType& writer) {
    // All fields share the primitive types, and each field gets its own
    // finding.
    if (reader.kind <= Kind::kString || writer.kind <= Kind::kString)
      return Compare(reader, writer);
    return check_.Pair(&reader, &writer,
                       [&] { return Compare(reader, writer); });
  }

 private:
  using Kind = AvroType::Kind;

  static bool Matches(const AvroType& reader, const AvroType& writer) {
    if (reader.kind != writer.kind) {
      const auto is_text = [](Kind kind) {
        return kind == Kind::kString || kind == Kind::kBytes;
      };
      return (writer.kind >= Kind::kInt && writer.kind < reader.kind &&
              reader.kind <= Kind::kDouble) ||
             (is_text(reader.kind) && is_text(writer.kind));
    }
    if (reader.ShortName() == writer.ShortName()) return true;
    const std::string space = reader.name.substr(0, reader.name.rfind('.') + 1);
    return std::ranges::any_of(reader.aliases, [&](const std::string& alias) {
      return alias == writer.name || space + alias == writer.name;
    });
  }

  bool Compare(const AvroType& reader, const AvroType& writer) {
    if (writer.kind == Kind::kUnion) {
      bool all = true;
      for (const AvroType* const branch : writer.items)
        all &= check_.Continues() && Reads(reader, *branch);
      return all;
    }
    if (reader.kind == Kind::kUnion) return ReadsAsBranch(reader, writer);
    if (!Matches(reader, writer)) {
      const bool renamed = reader.kind == writer.kind;
      return check_.Refuse(
          absl::StrCat("$READER has the type ", reader.name,
                       ", which cannot read the type ", writer.name,
                       " of $WRITER"),
          !check_.backward()
              ? "keep the type, and add a new field for the new one"
          : renamed ? absl::StrCat("keep the name, or add \"aliases\": [\"",
                                   writer.name, "\"]")
                    : "keep the type, use a union of both, or add a new field "
                      "with a default");
    }
    if (reader.size != writer.size)
      return check_.Refuse(
          absl::StrCat("the size is ", reader.size, " in $READER and ",
                       writer.size, " in $WRITER"),
          "keep the size, and add a new field for the new one");
    if (reader.kind == Kind::kEnum) return ReadsSymbols(reader, writer);
    if (!reader.items.empty())
      return check_.At(
          "[]", [&] { return Reads(*reader.items[0], *writer.items[0]); });
    bool all = true;
    for (const AvroType::Field& field : reader.fields)
      all &= check_.At(field.name, [&] { return ReadsField(field, writer); });
    return all;
  }

  bool ReadsAsBranch(const AvroType& reader, const AvroType& writer) {
    const AvroType* nearest = nullptr;
    for (const AvroType* const branch : reader.items) {
      if (!Matches(*branch, writer)) continue;
      if (check_.Try([&] { return Reads(*branch, writer); })) return true;
      nearest = branch;
    }
    if (nearest != nullptr) return Reads(*nearest, writer);
    return check_.Refuse(absl::StrCat("the union in $READER lacks the type ",
                                      writer.name, " of $WRITER"),
                         check_.backward() ? "add that type to the union"
                                           : "use a new field for that type");
  }

  bool ReadsSymbols(const AvroType& reader, const AvroType& writer) {
    for (const std::string& symbol : writer.symbols) {
      if (reader.has_default_symbol || reader.positions.contains(symbol))
        continue;
      return check_.Refuse(
          absl::StrCat("$READER lacks the symbol ", symbol, " of $WRITER"),
          check_.backward()
              ? "keep the symbol, or give the enum a \"default\""
              : "first register a version in which the enum has a \"default\"");
    }
    return true;
  }

  bool ReadsField(const AvroType::Field& field, const AvroType& writer) {
    auto found = writer.positions.find(field.name);
    for (const std::string& alias : field.aliases) {
      if (found == writer.positions.end()) found = writer.positions.find(alias);
    }
    if (found != writer.positions.end())
      return Reads(*field.type, *writer.fields[found->second].type);
    if (HasValidDefault(field)) return true;
    const bool invalid = field.default_value != nullptr;
    return check_.Refuse(
        invalid ? "$WRITER lacks this field, and its default in $READER is not "
                  "a value of its type"
                : "$WRITER lacks this field, and $READER has no default for it",
        !check_.backward() ? "keep the field, or first register a version that "
                             "gives it a \"default\""
        : invalid
            ? "correct the default; null needs a union with \"null\""
            : "add a \"default\", or name the earlier field in \"aliases\"");
  }

  Comparison& check_;
};

}  // namespace

void AvroSchema::CompareWithWriter(const ParsedSchema& writer,
                                   Comparison& comparison) const {
  comparison.At(root_->named() ? root_->ShortName() : "", [&] {
    return AvroRules(&comparison)
        .Reads(*root_, static_cast<const AvroSchema&>(writer).root());
  });
}

}  // namespace barnabas::schema
