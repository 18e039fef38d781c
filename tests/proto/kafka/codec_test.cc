// Tests what the golden messages do not show: malformed input, limits, and
// values that cannot be encoded.

#include "proto/kafka/codec.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "proto/types/limits.h"

namespace barnabas::kafka {
namespace {

constexpr Format kPlain{0, false};
constexpr Format kFlexible{1, true};

// A message of one field.
template <typename T, FieldRule kRule = FieldRule{}>
struct One {
  T value = {};

  void Fields(auto& f) { f("value", value, kRule); }
};
using Text = One<std::string>;
using Blob = One<std::string, AsBytes()>;
using Numbers = One<std::vector<int8_t>>;
using Table = One<std::vector<Numbers>>;
using LateNull = One<std::optional<std::string>, NullSince(1)>;
using TaggedNumber = One<std::optional<int16_t>, Tagged(1)>;

std::string FromHex(const char* hex) {
  return absl::HexStringToBytes(absl::StrReplaceAll(hex, {{" ", ""}}));
}

template <typename Message>
std::optional<Message> Decoded(std::string_view bytes, Format format) {
  Message message;
  if (!Decoder(bytes, format).Decode(message)) return std::nullopt;
  return message;
}

template <typename Message>
std::string Encoded(const Message& message, Format format) {
  Encoder encoder(format);
  EXPECT_TRUE(encoder.Encode(message));
  return encoder.out().Take();
}

TEST(Codec, RefusesNullWhereTheFieldHasNone) {
  EXPECT_FALSE(Decoded<Text>(FromHex("ffff"), kPlain));
  EXPECT_FALSE(Decoded<Text>(FromHex("00 00"), kFlexible));
  EXPECT_FALSE(Decoded<Blob>(FromHex("ffffffff"), kPlain));
  EXPECT_FALSE(Decoded<Numbers>(FromHex("ffffffff"), kPlain));
  EXPECT_FALSE(Decoded<Numbers>(FromHex("00 00"), kFlexible));
}

TEST(Codec, ReadsNullOnlyInTheVersionsThatHaveIt) {
  EXPECT_FALSE(Decoded<LateNull>(FromHex("ffff"), kPlain));
  EXPECT_TRUE(Decoded<LateNull>(FromHex("00 00"), kFlexible));
}

TEST(Codec, WritesNullOnlyInTheVersionsThatHaveIt) {
  Encoder encoder(kPlain);
  EXPECT_FALSE(encoder.Encode(LateNull{}));
  EXPECT_EQ(encoder.field(), "value");
  EXPECT_EQ(Encoded(LateNull{}, kFlexible), FromHex("00 00"));
}

TEST(Codec, RefusesLengthsAboveTheRemainingBytes) {
  EXPECT_FALSE(Decoded<Text>(FromHex("0002 61"), kPlain));
  EXPECT_FALSE(Decoded<Blob>(FromHex("7fffffff 61"), kPlain));
  EXPECT_FALSE(Decoded<Blob>(FromHex("ffffffff7f 61 00"), kFlexible));
  EXPECT_FALSE(Decoded<One<Records>>(FromHex("00000002 61"), kPlain));
}

TEST(Codec, AllocatesNothingForACountAboveTheRemainingBytes) {
  const std::string bytes = FromHex("00010000 00");
  Decoder decoder(bytes, kPlain);
  Table table;
  EXPECT_FALSE(decoder.Decode(table));
  EXPECT_EQ(decoder.field(), "value");
  EXPECT_EQ(table.value.capacity(), 0);
}

TEST(Codec, RefusesVarintsOfMoreThanFiveBytes) {
  EXPECT_TRUE(Decoded<Text>(FromHex("8180808000 00"), kFlexible));
  EXPECT_FALSE(Decoded<Text>(FromHex("818080808000 00"), kFlexible));
}

TEST(Codec, RefusesStringsOfMoreThan32767Bytes) {
  const Blob longest{std::string(32767, 'a')};
  EXPECT_TRUE(Decoded<Text>(Encoded(longest, kFlexible), kFlexible));
  const std::string longer = Encoded(Blob{longest.value + "a"}, kFlexible);
  EXPECT_FALSE(Decoded<Text>(longer, kFlexible));
  EXPECT_TRUE(Decoded<Blob>(longer, kFlexible));
}

TEST(Codec, DoesNotWriteAStringWhoseLengthWouldOverflow) {
  EXPECT_TRUE(Encoder(kPlain).Encode(Text{std::string(32767, 'a')}));
  EXPECT_FALSE(Encoder(kPlain).Encode(Text{std::string(32768, 'a')}));
}

TEST(Codec, LimitsTheElementsOfAllArraysTogether) {
  for (const Format format : {kPlain, kFlexible}) {
    Table table;
    table.value.resize(2);
    table.value[0].value.resize(kKafkaElementsMax / 2);
    table.value[1].value.resize(kKafkaElementsMax / 2 - 2);
    EXPECT_TRUE(Decoded<Table>(Encoded(table, format), format));
    table.value[1].value.push_back(0);
    EXPECT_FALSE(Decoded<Table>(Encoded(table, format), format));
  }
}

TEST(Codec, CountsTaggedFieldsAsElements) {
  for (const int32_t count : {kKafkaElementsMax, kKafkaElementsMax + 1}) {
    Writer out;
    out.Varint(count);
    out.Bytes(std::string(2 * count, '\0'));
    EXPECT_EQ(Decoded<TaggedNumber>(out.Take(), kFlexible).has_value(),
              count == kKafkaElementsMax);
  }
}

TEST(Codec, ATaggedFieldEndsAtItsOwnLength) {
  EXPECT_FALSE(Decoded<TaggedNumber>(FromHex("01 01 01 0007"), kFlexible));
  EXPECT_FALSE(Decoded<TaggedNumber>(FromHex("01 01 03 0007"), kFlexible));
  const auto padded =
      Decoded<TaggedNumber>(FromHex("02 01 03 0007ff 02 00"), kFlexible);
  ASSERT_TRUE(padded.has_value());
  EXPECT_EQ(padded->value, 7);
}

TEST(Codec, IgnoresBytesAfterTheMessage) {
  const auto text = Decoded<Text>(FromHex("0001 61 62"), kPlain);
  ASSERT_TRUE(text.has_value());
  EXPECT_EQ(text->value, "a");
}

TEST(Codec, DoesNotCopyRecords) {
  const std::string bytes = FromHex("00000002 6162");
  const auto message = Decoded<One<Records>>(bytes, kPlain);
  ASSERT_TRUE(message.has_value());
  EXPECT_EQ(message->value.bytes.data(), bytes.data() + 4);
}

TEST(Codec, ReportsWhereTheSenderInsertsRecords) {
  const One<std::vector<Records>> message{
      {{.inserted = 200}, {.bytes = "a"}, {.inserted = 3}}};
  Encoder encoder(kFlexible);
  ASSERT_TRUE(encoder.Encode(message));
  EXPECT_EQ(encoder.out().Take(), FromHex("04 c901 0261 04 00"));
  EXPECT_EQ(encoder.insertions(), (std::vector<size_t>{3, 6}));
}

}  // namespace
}  // namespace barnabas::kafka
