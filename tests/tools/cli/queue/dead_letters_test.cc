#include "tools/cli/queue/dead_letters.h"

#include <optional>
#include <string_view>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/support/matchers.h"

namespace barnabas::cli {
namespace {

using Headers = std::vector<record::HeaderView>;

Headers LetterHeaders(Headers own, std::string_view queue,
                      std::string_view offset) {
  own.insert(own.end(), {{"__dlq.errors.topic", "signups"},
                         {"__dlq.errors.partition", "3"},
                         {"__dlq.errors.offset", offset},
                         {"__dlq.errors.group", queue},
                         {"__dlq.errors.delivery.count", "5"},
                         {"__dlq.errors.message", "no address"},
                         {"barnabas.dlq.cause", "released"}});
  return own;
}

absl::StatusOr<std::optional<DeadLetter>> ParseHeaders(const Headers& headers) {
  record::RecordView record;
  record.headers = headers;
  return ParseDeadLetter(record, "emails");
}

DeadLetter LetterOf(const Headers& headers) {
  return ParseHeaders(headers).value().value_or(DeadLetter());
}

TEST(DeadLettersTest, SeparatesTheAddedHeadersFromThoseOfTheRecord) {
  const Headers own = {{"trace", "1"}};
  const Headers headers = LetterHeaders(own, "emails", "17");
  const DeadLetter letter = LetterOf(headers);
  EXPECT_EQ(letter.topic, "signups");
  EXPECT_EQ(letter.partition, 3);
  EXPECT_EQ(letter.offset, 17);
  EXPECT_EQ(letter.delivery_count, 5);
  EXPECT_EQ(letter.cause, "released");
  EXPECT_EQ(letter.message, "no address");
  EXPECT_THAT(letter.content.headers, testing::ElementsAreArray(own));
}

TEST(DeadLettersTest, ALetterOfALetterUsesOnlyTheLastHeaders) {
  Headers inner = LetterHeaders({}, "other", "1");
  inner.push_back({"barnabas.dlq.omitted", "too large"});
  EXPECT_EQ(LetterOf(LetterHeaders(inner, "emails", "2")).omitted,
            std::nullopt);
  EXPECT_EQ(LetterOf(LetterHeaders(inner, "emails", "2")).offset, 2);
}

TEST(DeadLettersTest, KnowsALetterWithoutContent) {
  Headers headers = LetterHeaders({}, "emails", "1");
  headers.push_back({"barnabas.dlq.omitted", "too large"});
  EXPECT_EQ(LetterOf(headers).omitted, "too large");
}

TEST(DeadLettersTest, IgnoresOtherQueuesAndPlainRecords) {
  EXPECT_FALSE(ParseHeaders({}).value().has_value());
  const Headers ours = LetterHeaders({}, "emails", "1");
  EXPECT_FALSE(
      ParseHeaders(LetterHeaders(ours, "other", "1")).value().has_value());
}

TEST(DeadLettersTest, RefusesAnInvalidOffset) {
  for (const char* offset : {"", "-1", "x", "99999999999999999999"}) {
    EXPECT_THAT(ParseHeaders(LetterHeaders({}, "emails", offset)).status(),
                support::HasErrorCode(ErrorCode::kInvalidRecord));
  }
}

}  // namespace
}  // namespace barnabas::cli
