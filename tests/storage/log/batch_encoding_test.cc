#include "storage/log/batch_encoding.h"

#include <gtest/gtest.h>
#include <lz4frame.h>

#include <random>
#include <string>
#include <vector>

#include "proto/types/status_macros.h"
#include "storage/record/compression.h"
#include "tests/support/batches.h"
#include "tests/support/matchers.h"

namespace barnabas::log {
namespace {

class BatchEncodingTest : public testing::Test {
 protected:
  using Codec = record::Codec;

  std::string BatchWith(Codec codec) const {
    return support::BatchOf(records_, codec,
                            {ProducerId(7), ProducerEpoch(1), 5});
  }
  std::string PlainRecords() const {
    return BatchWith(Codec::kNone).substr(record::kBatchHeaderBytes);
  }
  // Returns a batch with the right header, and `block` in place of its records.
  std::string BatchWith(Codec codec, const std::string& block) const {
    std::string batch =
        BatchWith(codec).substr(0, record::kBatchHeaderBytes) + block;
    record::BatchHeader header = support::HeaderOf(batch);
    header.length =
        static_cast<int32_t>(batch.size() - record::kBatchOverheadBytes);
    support::Reseal(header, &batch);
    return batch;
  }
  static std::string Noise(size_t size) {
    std::mt19937 random(1);
    std::string noise(size, '\0');
    for (char& byte : noise) byte = static_cast<char>(random());
    return noise;
  }
  static std::string DefectOf(const std::string& batch) {
    return record::DefectOf({support::HeaderOf(batch), batch});
  }

  absl::StatusOr<std::string> Store(const std::string& batch) const {
    ASSIGN_OR_RETURN(
        const CheckedBatch checked,
        CheckRecords(support::HeaderOf(batch), {batch}, config_, 1000));
    ASSIGN_OR_RETURN(const auto encoded,
                     EncodeAgain(checked, {batch}, config_));
    return encoded.value_or(batch);
  }

  const std::vector<Codec> codecs_ = {
      Codec::kNone, Codec::kGzip, Codec::kSnappy, Codec::kLz4, Codec::kZstd};
  std::vector<support::TestRecord> records_{
      100, {1000, "key", "some value", {{"name", std::nullopt}}}};
  LogConfig config_;
};

TEST_F(BatchEncodingTest, EveryCodecBecomesThatOfTheTopic) {
  for (const Codec wanted : codecs_) {
    config_.compression.codec = wanted;
    for (const Codec sent : codecs_)
      EXPECT_EQ(Store(BatchWith(sent)).value(), BatchWith(wanted));
  }
}

TEST_F(BatchEncodingTest, TheLevelTakesEffect) {
  config_.compression = {.codec = Codec::kZstd, .level = -1000};
  EXPECT_GT(Store(BatchWith(Codec::kNone)).value().size(),
            BatchWith(Codec::kZstd).size());
}

TEST_F(BatchEncodingTest, AnEarlierSettingOnlyShrinksBatches) {
  config_.compression = {.codec = Codec::kSnappy, .may_grow = false};
  EXPECT_EQ(Store(BatchWith(Codec::kZstd)).value(), BatchWith(Codec::kZstd));
  EXPECT_EQ(Store(BatchWith(Codec::kNone)).value(), BatchWith(Codec::kSnappy));
}

TEST_F(BatchEncodingTest, TheLimitAppliesToTheResult) {
  config_.message_bytes_max = std::ssize(BatchWith(Codec::kZstd));
  for (const Codec wanted : {Codec::kNone, Codec::kSnappy}) {
    config_.compression.codec = wanted;
    EXPECT_THAT(Store(BatchWith(Codec::kZstd)),
                support::HasErrorCode(ErrorCode::kBatchTooLarge));
  }
}

TEST_F(BatchEncodingTest, NoiseOfTheLargestSizeStaysUncompressed) {
  records_ = {{1000, "key", Noise(5000), {}}};
  config_.message_bytes_max = std::ssize(BatchWith(Codec::kNone));
  config_.compression.codec = Codec::kGzip;
  EXPECT_EQ(Store(BatchWith(Codec::kNone)).value(), BatchWith(Codec::kNone));
}

TEST_F(BatchEncodingTest, OffsetsAndAttributesOfRecordsAreCorrected) {
  constexpr size_t kAttributes = 1;
  constexpr size_t kOffsetDelta = 3;
  for (const Codec codec : codecs_) {
    for (const size_t position : {kAttributes, kOffsetDelta}) {
      std::string plain = PlainRecords();
      plain[position] = position == kAttributes ? '\x80' : '\x08';
      std::string block;
      ASSERT_OK(record::Compress(codec, std::nullopt, plain, &block));
      EXPECT_NE(DefectOf(BatchWith(codec, block)), "");
      EXPECT_EQ(Store(BatchWith(codec, block)).value(), BatchWith(codec));
    }
  }
}

TEST_F(BatchEncodingTest, SeveralFramesBecomeOne) {
  const std::string plain = PlainRecords();
  for (const Codec codec : codecs_) {
    std::string block;
    ASSERT_OK(
        record::Compress(codec, std::nullopt, plain.substr(0, 99), &block));
    ASSERT_OK(record::Compress(codec, std::nullopt, plain.substr(99), &block));
    EXPECT_EQ(Store(BatchWith(codec, block)).value(), BatchWith(codec));
  }
}

TEST_F(BatchEncodingTest, LinkedBlocksBecomeIndependentAndStillFit) {
  records_.assign(20, {1000, "key", Noise(20'000), {}});
  const std::string plain = PlainRecords();
  // The library links blocks by default.
  std::string block(LZ4F_compressFrameBound(plain.size(), nullptr), '\0');
  block.resize(LZ4F_compressFrame(block.data(), block.size(), plain.data(),
                                  plain.size(), nullptr));
  const std::string sent = BatchWith(Codec::kLz4, block);
  EXPECT_NE(DefectOf(sent), "");
  config_.message_bytes_max = std::ssize(sent);
  const std::string stored = Store(sent).value();
  EXPECT_EQ(DefectOf(stored), "");
  EXPECT_EQ(support::ReadRecords(stored).value(), records_);
}

}  // namespace
}  // namespace barnabas::log
