#include "client/serving/request_size.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "barnabas/v1/producer.pb.h"
#include "tests/support/matchers.h"

namespace barnabas::rpc {
namespace {

using support::HasErrorCode;

std::string Times(int64_t count, const std::string& bytes) {
  std::string all;
  for (int64_t i = 0; i < count; ++i) all += bytes;
  return all;
}

absl::StatusOr<int64_t> MeasureBatch(const std::string& bytes) {
  return MeasureRequest(*v1::RecordBatch::descriptor(),
                        {std::string_view(bytes)});
}

const std::string kEmptyRecord("\x0a\x00", 2);

TEST(RequestSizeTest, EstimateIsNearTheMemoryOfTheParsedMessage) {
  for (const int value_bytes : {0, 1, 100, 10'000}) {
    v1::ProduceRequest request;
    auto* const batch = request.add_batches()->mutable_structured();
    for (int i = 0; i < 100; ++i) {
      v1::Record* const record = batch->add_records();
      record->set_value(std::string(value_bytes, 'x'));
      record->add_headers()->set_name("h");
    }
    const std::string bytes = request.SerializeAsString();
    std::vector<std::string_view> slices;
    for (size_t at = 0; at < bytes.size(); at += 7)
      slices.push_back(std::string_view(bytes).substr(at, 7));
    const auto measured =
        MeasureRequest(*v1::ProduceRequest::descriptor(), slices);
    ASSERT_OK(measured);
    EXPECT_GE(*measured, request.SpaceUsedLong()) << value_bytes;
    EXPECT_LE(*measured, 2 * request.SpaceUsedLong()) << value_bytes;
  }
}

TEST(RequestSizeTest, RefusesOneRecordAboveTheLimit) {
  const std::string full = Times(kRequestRecordsMax, kEmptyRecord);
  EXPECT_OK(MeasureBatch(full));
  EXPECT_THAT(MeasureBatch(full + kEmptyRecord),
              HasErrorCode(ErrorCode::kMessageTooLarge));
}

TEST(RequestSizeTest, CountsFieldsWithAnUnknownNumberOrAWrongType) {
  for (const std::string field : {"\x78\x01", "\x08\x01"}) {
    EXPECT_THAT(MeasureBatch(Times(kRequestElementsMax + 1, field)),
                HasErrorCode(ErrorCode::kMessageTooLarge));
  }
}

TEST(RequestSizeTest, AGroupDoesNotHideTheFieldsAfterIt) {
  const std::string group = {0x7b, 0x7c};
  EXPECT_OK(MeasureBatch(group + kEmptyRecord));
  EXPECT_THAT(MeasureBatch(group + Times(kRequestRecordsMax + 1, kEmptyRecord)),
              HasErrorCode(ErrorCode::kMessageTooLarge));
}

}  // namespace
}  // namespace barnabas::rpc
