#include "client/serving/request_size.h"

#include "absl/strings/str_cat.h"
#include "barnabas/v1/record.pb.h"
#include "client/rpc/slice_cursor.h"
#include "proto/types/error.h"

namespace barnabas::rpc {
namespace {

class RequestMeasure {
 public:
  using Type = google::protobuf::Descriptor;
  using Field = google::protobuf::FieldDescriptor;

  void AddFields(const Type& type, SliceCursor cursor, int depth) {
    while (!cursor.AtEnd() && Fits()) {
      const auto left = static_cast<int64_t>(cursor.left());
      WireField field;
      if (depth == kDepthMax || !cursor.ReadField(&field))
        return AddElements(left / 2, kLargestObjectBytes);
      const SliceCursor value = cursor.Split(field.value_bytes);
      const Field* const known =
          type.FindFieldByNumber(static_cast<int>(field.number));
      if (known != nullptr && field.wire_type == WireTypeOf(*known)) {
        AddValue(*known, value, depth);
      } else if (known != nullptr && known->is_packable() &&
                 field.wire_type == kWireBytes) {
        AddElements(static_cast<int64_t>(value.left()), kEntryBytes);
      } else {
        AddElements(1, kUnknownFieldBytes);
      }
    }
  }

  bool HasTooManyRecords() const { return records_ > kRequestRecordsMax; }
  bool Fits() const {
    return !HasTooManyRecords() && elements_ <= kRequestElementsMax;
  }
  // Without the contents of strings.
  int64_t bytes() const { return bytes_; }

 private:
  static constexpr int kDepthMax = 32;
  // The sizes include what the allocator adds, and unused capacity of lists.
  static constexpr int64_t kEntryBytes = 16;
  static constexpr int64_t kStringBytes = 56;
  static constexpr int64_t kObjectBytes = 40;
  static constexpr int64_t kMemberBytes = 12;
  static constexpr int64_t kUnknownFieldBytes = 96;
  static constexpr int64_t kLargestObjectBytes = 256;

  // Protobuf keeps a value with another wire type as an unknown field.
  static uint32_t WireTypeOf(const Field& field) {
    switch (field.type()) {
      case Field::TYPE_MESSAGE:
      case Field::TYPE_STRING:
      case Field::TYPE_BYTES:
        return kWireBytes;
      case Field::TYPE_DOUBLE:
      case Field::TYPE_FIXED64:
      case Field::TYPE_SFIXED64:
        return kWireFixed64;
      case Field::TYPE_FLOAT:
      case Field::TYPE_FIXED32:
      case Field::TYPE_SFIXED32:
        return kWireFixed32;
      default:
        return kWireVarint;
    }
  }

  void AddValue(const Field& field, const SliceCursor& value, int depth) {
    if (field.type() == Field::TYPE_MESSAGE) {
      const Type* const type = field.message_type();
      ++(type == record_ || type == header_ ? records_ : elements_);
      bytes_ += kObjectBytes + kMemberBytes * type->field_count();
      return AddFields(*type, value, depth + 1);
    }
    if (field.cpp_type() == Field::CPPTYPE_STRING) bytes_ += kStringBytes;
    if (field.is_repeated()) AddElements(1, kEntryBytes);
  }

  void AddElements(int64_t count, int64_t bytes_each) {
    elements_ += count;
    bytes_ += count * bytes_each;
  }

  const Type* const record_ = v1::Record::descriptor();
  const Type* const header_ = v1::Header::descriptor();
  int64_t records_ = 0;
  int64_t elements_ = 0;
  int64_t bytes_ = 0;
};

}  // namespace

absl::StatusOr<int64_t> MeasureRequest(
    const google::protobuf::Descriptor& type,
    absl::Span<const std::string_view> slices) {
  const SliceCursor cursor(slices);
  RequestMeasure measure;
  measure.AddFields(type, cursor, /*depth=*/0);
  if (measure.Fits())
    return measure.bytes() + static_cast<int64_t>(cursor.left());
  if (measure.HasTooManyRecords()) {
    return MakeError(ErrorCode::kMessageTooLarge,
                     absl::StrCat("the request has more than ",
                                  kRequestRecordsMax, " records and headers"),
                     "send several smaller requests, or encoded batches");
  }
  return MakeError(
      ErrorCode::kMessageTooLarge,
      absl::StrCat("the request has more than ", kRequestElementsMax,
                   " elements, or is not a ", type.full_name()),
      "send several smaller requests");
}

}  // namespace barnabas::rpc
