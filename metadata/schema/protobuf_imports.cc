#include "metadata/schema/protobuf_imports.h"

#include <glog/logging.h>
#include <google/protobuf/any.pb.h>
#include <google/protobuf/api.pb.h>
#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/empty.pb.h>
#include <google/protobuf/field_mask.pb.h>
#include <google/protobuf/struct.pb.h>
#include <google/protobuf/timestamp.pb.h>
#include <google/protobuf/wrappers.pb.h>

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "metadata/schema/protobuf_source.h"

namespace barnabas::schema {
namespace {

// Each file has only the names, types and numbers that its encoding needs.
constexpr std::pair<const char*, const char*> kBuiltInFiles[] = {
    {"confluent/meta.proto",
     "import 'google/protobuf/descriptor.proto';"
     "message Meta { string doc = 1; map<string, string> params = 2; repeated "
     "string tags = 3; repeated Rule rules = 4; }"
     "message Rule { string name = 1; string doc = 2; string expr = 3; string "
     "sql = 4; }"
     "extend google.protobuf.FileOptions { Meta file_meta = 1088; }"
     "extend google.protobuf.MessageOptions { Meta message_meta = 1088; }"
     "extend google.protobuf.FieldOptions { Meta field_meta = 1088; }"
     "extend google.protobuf.EnumOptions { Meta enum_meta = 1088; }"
     "extend google.protobuf.EnumValueOptions { Meta enum_value_meta = 1088; "
     "}"},
    {"confluent/type/decimal.proto",
     "message Decimal { bytes value = 1; uint32 precision = 2; int32 scale = "
     "3; }"},
    {"confluent/type/variant.proto",
     "message Variant { bytes metadata = 1; bytes value = 2; }"},
    {"confluent/types/decimal.proto",
     "import public 'confluent/type/decimal.proto';"},
    {"google/type/calendar_period.proto",
     "enum CalendarPeriod { CALENDAR_PERIOD_UNSPECIFIED = 0; DAY = 1; WEEK = "
     "2; FORTNIGHT = 3; MONTH = 4; QUARTER = 5; HALF = 6; YEAR = 7; }"},
    {"google/type/color.proto",
     "import 'google/protobuf/wrappers.proto';"
     "message Color { float red = 1; float green = 2; float blue = 3; "
     "google.protobuf.FloatValue alpha = 4; }"},
    {"google/type/date.proto",
     "message Date { int32 year = 1; int32 month = 2; int32 day = 3; }"},
    {"google/type/datetime.proto",
     "import 'google/protobuf/duration.proto';"
     "message DateTime { int32 year = 1; int32 month = 2; int32 day = 3; int32 "
     "hours = 4; int32 minutes = 5; int32 seconds = 6; int32 nanos = 7; oneof "
     "time_offset { google.protobuf.Duration utc_offset = 8; TimeZone "
     "time_zone = 9; } }"
     "message TimeZone { string id = 1; string version = 2; }"},
    {"google/type/dayofweek.proto",
     "enum DayOfWeek { DAY_OF_WEEK_UNSPECIFIED = 0; MONDAY = 1; TUESDAY = 2; "
     "WEDNESDAY = 3; THURSDAY = 4; FRIDAY = 5; SATURDAY = 6; SUNDAY = 7; }"},
    {"google/type/decimal.proto", "message Decimal { string value = 1; }"},
    {"google/type/expr.proto",
     "message Expr { string expression = 1; string title = 2; string "
     "description = 3; string location = 4; }"},
    {"google/type/fraction.proto",
     "message Fraction { int64 numerator = 1; int64 denominator = 2; }"},
    {"google/type/interval.proto",
     "import 'google/protobuf/timestamp.proto';"
     "message Interval { google.protobuf.Timestamp start_time = 1; "
     "google.protobuf.Timestamp end_time = 2; }"},
    {"google/type/latlng.proto",
     "message LatLng { double latitude = 1; double longitude = 2; }"},
    {"google/type/localized_text.proto",
     "message LocalizedText { string text = 1; string language_code = 2; }"},
    {"google/type/money.proto",
     "message Money { string currency_code = 1; int64 units = 2; int32 nanos = "
     "3; }"},
    {"google/type/month.proto",
     "enum Month { MONTH_UNSPECIFIED = 0; JANUARY = 1; FEBRUARY = 2; MARCH = "
     "3; APRIL = 4; MAY = 5; JUNE = 6; JULY = 7; AUGUST = 8; SEPTEMBER = 9; "
     "OCTOBER = 10; NOVEMBER = 11; DECEMBER = 12; }"},
    {"google/type/phone_number.proto",
     "message PhoneNumber { message ShortCode { string region_code = 1; string "
     "number = 2; } oneof kind { string e164_number = 1; ShortCode short_code "
     "= 2; } string extension = 3; }"},
    {"google/type/postal_address.proto",
     "message PostalAddress { int32 revision = 1; string region_code = 2; "
     "string language_code = 3; string postal_code = 4; string sorting_code = "
     "5; string administrative_area = 6; string locality = 7; string "
     "sublocality = 8; repeated string address_lines = 9; repeated string "
     "recipients = 10; string organization = 11; }"},
    {"google/type/quaternion.proto",
     "message Quaternion { double x = 1; double y = 2; double z = 3; double w "
     "= 4; }"},
    {"google/type/timeofday.proto",
     "message TimeOfDay { int32 hours = 1; int32 minutes = 2; int32 seconds = "
     "3; int32 nanos = 4; }"},
};

// What descriptor.proto has gained after Protobuf 3.21, as far as a file with
// proto2 or proto3 can use it.
constexpr char kNewerDescriptorTypes[] =
    "syntax = 'proto2';"
    "enum Edition { EDITION_UNKNOWN = 0; EDITION_LEGACY = 900; EDITION_PROTO2 "
    "= 998; EDITION_PROTO3 = 999; EDITION_2023 = 1000; EDITION_2024 = 1001; "
    "EDITION_MAX = 2147483647; }"
    "message FeatureSet { extensions 1000 to 10000; }"
    "message MessageOptions { optional bool "
    "deprecated_legacy_json_field_conflicts = 11; }"
    "message EnumOptions { optional bool "
    "deprecated_legacy_json_field_conflicts = 6; }"
    "message EnumValueOptions { optional bool debug_redact = 3; optional "
    "FieldOptions.FeatureSupport feature_support = 4; }"
    "message FieldOptions { optional bool debug_redact = 16; optional "
    "OptionRetention retention = 17; repeated OptionTargetType targets = 19; "
    "repeated EditionDefault edition_defaults = 20; optional FeatureSupport "
    "feature_support = 22;"
    "enum OptionRetention { RETENTION_UNKNOWN = 0; RETENTION_RUNTIME = 1; "
    "RETENTION_SOURCE = 2; }"
    "enum OptionTargetType { TARGET_TYPE_UNKNOWN = 0; TARGET_TYPE_FILE = 1; "
    "TARGET_TYPE_EXTENSION_RANGE = 2; TARGET_TYPE_MESSAGE = 3; "
    "TARGET_TYPE_FIELD = 4; TARGET_TYPE_ONEOF = 5; TARGET_TYPE_ENUM = 6; "
    "TARGET_TYPE_ENUM_ENTRY = 7; TARGET_TYPE_SERVICE = 8; TARGET_TYPE_METHOD = "
    "9; }"
    "message EditionDefault { optional Edition edition = 3; optional string "
    "value = 2; }"
    "message FeatureSupport { optional Edition edition_introduced = 1; "
    "optional Edition edition_deprecated = 2; optional string "
    "deprecation_warning = 3; optional Edition edition_removed = 4; optional "
    "string removal_error = 5; } }"
    "message ExtensionRangeOptions { repeated Declaration declaration = 2; "
    "optional VerificationState verification = 3;"
    "enum VerificationState { DECLARATION = 0; UNVERIFIED = 1; }"
    "message Declaration { optional int32 number = 1; optional string "
    "full_name = 2; optional string type = 3; optional bool reserved = 5; "
    "optional bool repeated = 6; } }";

google::protobuf::FileDescriptorProto MakeCurrentDescriptorFile() {
  namespace pb = google::protobuf;
  pb::FileDescriptorProto file;
  pb::FileOptions::descriptor()->file()->CopyTo(&file);
  ProtoSource newer;
  CHECK(newer.Read(kNewerDescriptorTypes).ok()) << "built-in types are valid";
  file.mutable_enum_type()->MergeFrom(newer.file().enum_type());
  for (const pb::DescriptorProto& each : newer.file().message_type()) {
    auto& messages = *file.mutable_message_type();
    const auto known =
        std::ranges::find(messages, each.name(), &pb::DescriptorProto::name);
    (known == messages.end() ? *messages.Add() : *known).MergeFrom(each);
  }
  return file;
}

}  // namespace

const google::protobuf::FileDescriptorProto& CurrentDescriptorFile() {
  static const auto& file =
      *new google::protobuf::FileDescriptorProto(MakeCurrentDescriptorFile());
  return file;
}

const google::protobuf::FileDescriptor* WellKnownFile(const std::string& name) {
  namespace pb = google::protobuf;
  // The linker includes only the files whose messages are named.
  for (const pb::Descriptor* const message :
       {pb::Any::descriptor(), pb::Api::descriptor(),
        pb::BoolValue::descriptor(), pb::Duration::descriptor(),
        pb::Empty::descriptor(), pb::FieldMask::descriptor(),
        pb::FileOptions::descriptor(), pb::SourceContext::descriptor(),
        pb::Struct::descriptor(), pb::Timestamp::descriptor(),
        pb::Type::descriptor()}) {
    if (message->file()->name() == name) return message->file();
  }
  return nullptr;
}

std::string BuiltInText(const std::string& name) {
  for (const auto& [path, body] : kBuiltInFiles) {
    if (name != path) continue;
    return absl::StrCat(
        "syntax = 'proto3'; package ",
        absl::StrReplaceAll(name.substr(0, name.rfind('/')), {{"/", "."}}), ";",
        body);
  }
  return "";
}

}  // namespace barnabas::schema
