// The rules for Protobuf. They give the verdicts of Confluent's registry, which
// also protect the names of packages and messages.
#include <google/protobuf/descriptor.pb.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "metadata/schema/compatibility.h"
#include "metadata/schema/protobuf_schema.h"

namespace barnabas::schema {
namespace pb = google::protobuf;
namespace {

class ProtobufRules {
 public:
  explicit ProtobufRules(Comparison* comparison) : check_(*comparison) {}

  bool Reads(const pb::Descriptor& reader, const pb::Descriptor& writer) {
    return check_.Pair(&reader, &writer, [&] {
      bool all = true;
      for (int i = 0; i < reader.field_count(); ++i) {
        const Field& field = *reader.field(i);
        all &= check_.At(WrittenName(field.name()), [&] {
          return ReadsField(field, writer.FindFieldByNumber(field.number()));
        });
      }
      for (int i = 0; i < writer.field_count(); ++i) {
        const Field& field = *writer.field(i);
        if (reader.FindFieldByNumber(field.number()) == nullptr)
          all &= check_.At(WrittenName(field.name()),
                           [&] { return MayLack(reader, field); });
      }
      for (int i = 0; i < reader.real_oneof_decl_count(); ++i) {
        const pb::OneofDescriptor& oneof = *reader.oneof_decl(i);
        all &=
            check_.At(oneof.name(), [&] { return ReadsOneof(oneof, writer); });
      }
      return all;
    });
  }

 private:
  using Field = pb::FieldDescriptor;

  // Types with the same result have the same encoding.
  static Field::Type EncodingOf(const Field& field) {
    switch (field.type()) {
      case Field::TYPE_INT64:
      case Field::TYPE_UINT32:
      case Field::TYPE_UINT64:
      case Field::TYPE_BOOL:
      case Field::TYPE_ENUM:
        return Field::TYPE_INT32;
      case Field::TYPE_SINT64:
        return Field::TYPE_SINT32;
      case Field::TYPE_SFIXED32:
        return Field::TYPE_FIXED32;
      case Field::TYPE_SFIXED64:
        return Field::TYPE_FIXED64;
      case Field::TYPE_BYTES:
        return Field::TYPE_STRING;
      default:
        return field.type();
    }
  }

  static std::string TypeText(const Field& field) {
    if (field.is_map()) return "map";
    return absl::StrCat(field.is_repeated() ? "repeated " : "",
                        field.message_type() == nullptr
                            ? field.type_name()
                            : field.message_type()->full_name());
  }

  // An imported message may move to another package.
  static std::string LocalName(const pb::Descriptor& type) {
    const size_t package = type.file()->package().size();
    return type.full_name().substr(package == 0 ? 0 : package + 1);
  }

  bool ReadsField(const Field& reader, const Field* writer) {
    if (reader.is_required() && (writer == nullptr || !writer->is_required()))
      return check_.Refuse("$READER requires this field, and $WRITER does not",
                           check_.backward() ? "make it optional"
                                             : "keep it as a required field");
    if (writer == nullptr) return true;
    const pb::Descriptor* const message = reader.message_type();
    if (EncodingOf(reader) != EncodingOf(*writer) ||
        reader.is_packable() != writer->is_packable() ||
        (message != nullptr && !reader.is_map() && !writer->is_map() &&
         LocalName(*message) != LocalName(*writer->message_type()))) {
      return check_.Refuse(
          absl::StrCat("field ", reader.number(), " has the type ",
                       TypeText(reader), " in $READER, and ", TypeText(*writer),
                       " in $WRITER"),
          absl::StrCat(
              "keep the type, or give the field a new number and reserve ",
              reader.number()));
    }
    return message == nullptr || Reads(*message, *writer->message_type());
  }

  bool MayLack(const pb::Descriptor& reader, const Field& field) {
    if (field.is_required())
      return check_.Refuse(
          "$WRITER requires this field, and $READER lacks it",
          check_.backward() ? "keep the field" : "make it optional");
    const pb::OneofDescriptor* const oneof = field.real_containing_oneof();
    if (oneof == nullptr) return true;
    bool kept = reader.FindOneofByName(oneof->name()) != nullptr;
    for (int i = 0; i < oneof->field_count() && !kept; ++i) {
      const Field* const other =
          reader.FindFieldByNumber(oneof->field(i)->number());
      kept = other != nullptr && other->real_containing_oneof() != nullptr;
    }
    return !kept ||
           check_.Refuse(
               absl::StrCat("the oneof ", oneof->name(),
                            " has this field in $WRITER, but not in $READER"),
               check_.backward() ? "keep the field, and mark it as deprecated"
                                 : "add the field outside of the oneof");
  }

  bool ReadsOneof(const pb::OneofDescriptor& oneof,
                  const pb::Descriptor& writer) {
    const Field* first = nullptr;
    for (int i = 0; i < oneof.field_count(); ++i) {
      const Field* const field =
          writer.FindFieldByNumber(oneof.field(i)->number());
      if (first == nullptr) first = field;
      if (field == nullptr || field == first ||
          (field->containing_oneof() != nullptr &&
           field->containing_oneof() == first->containing_oneof()))
        continue;
      return check_.Refuse(
          absl::StrCat("$WRITER can set both ", WithWrittenNames(first->name()),
                       " and ", WithWrittenNames(field->name()),
                       ", but this oneof of $READER keeps only one"),
          "leave existing fields where they are, and add new ones");
    }
    return true;
  }

  Comparison& check_;
};

}  // namespace

void ProtobufSchema::CompareWithWriter(const ParsedSchema& writer,
                                       Comparison& comparison) const {
  const pb::FileDescriptor& own = *files_.back();
  const pb::FileDescriptor& other =
      *static_cast<const ProtobufSchema&>(writer).files_.back();
  if (own.package() != other.package()) {
    comparison.Refuse(
        absl::StrCat("the package is \"", own.package(),
                     "\" in $READER, and \"", other.package(), "\" in $WRITER"),
        "keep the package, or use a new subject");
    return;
  }
  for (const pb::Descriptor* const written : MessagesOf(other)) {
    comparison.At(written->full_name(), [&] {
      const pb::Descriptor* const read =
          pool_.FindMessageTypeByName(written->full_name());
      if (read != nullptr && read->file() == &own)
        return ProtobufRules(&comparison).Reads(*read, *written);
      return comparison.Refuse(
          "$WRITER has this message, and $READER does not",
          comparison.backward()
              ? "keep the message in this file, because records may have its "
                "type"
              : "define it in an imported file, or use the level BACKWARD");
    });
  }
}

}  // namespace barnabas::schema
