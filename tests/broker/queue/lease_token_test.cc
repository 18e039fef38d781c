#include "broker/queue/lease_token.h"

#include <gtest/gtest.h>

#include <string>

#include "proto/types/error.h"
#include "tests/metadata/image/image_builder.h"
#include "tests/support/matchers.h"

namespace barnabas::queue {
namespace {

LeaseToken SomeToken() {
  return {0x0102030405060708,
          {image::TestId(1), PartitionIndex(3)},
          Offset(1234567),
          0xfffefdfc00000009};
}

// A token must stay valid while its brokers are upgraded.
TEST(LeaseTokenTest, HasItsText) {
  const std::string text =
      "AQgHBgUEAwIBASNFZ4mrTe-AAAAAAAAAAQMAAACH1hIAAAAAAAkAAAD8_f7_1dzY";
  EXPECT_EQ(SomeToken().ToString(), text);
  ASSERT_OK_AND_ASSIGN(const LeaseToken parsed, LeaseToken::Parse(text));
  EXPECT_EQ(parsed, SomeToken());
}

TEST(LeaseTokenTest, EveryChangedOrMissingCharacterIsNoticed) {
  const std::string text = SomeToken().ToString();
  for (size_t i = 0; i < text.size(); ++i) {
    EXPECT_FALSE(LeaseToken::Parse(text.substr(0, i)).ok());
    for (const char other : std::string("Az0_ =\xff")) {
      std::string changed = text;
      changed[i] = other;
      if (changed == text) continue;
      EXPECT_EQ(CodeOf(LeaseToken::Parse(changed).status()),
                ErrorCode::kInvalidRequest)
          << changed;
    }
  }
}

}  // namespace
}  // namespace barnabas::queue
