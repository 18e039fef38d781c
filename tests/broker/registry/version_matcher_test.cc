#include "broker/registry/version_matcher.h"

#include <gtest/gtest.h>

#include <string>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "metadata/image/features.h"
#include "proto/types/error.h"
#include "tests/metadata/image/image_builder.h"

namespace barnabas::broker {
namespace {

TEST(VersionMatcherTest, AnExpiredSearchContinuesAfterTheVersionsThatItRead) {
  constexpr int kVersions = 5;
  const auto with_option = [](int number) {
    v1::Schema schema;
    schema.set_type(v1::SCHEMA_TYPE_PROTOBUF);
    schema.set_text(absl::StrCat("option java_package='v", number, "';"));
    return schema;
  };
  image::ImageBuilder builder(image::kSchemasLevel);
  for (int number = 1; number <= kVersions; ++number) {
    builder.Add([&](internal::v1::ClusterRecord& record) {
      auto& added = *record.mutable_schema()->mutable_added();
      added.set_subject("s");
      added.set_version(number);
      added.set_id(number);
      *added.mutable_schema() = with_option(number);
      added.set_fingerprint(absl::StrCat(number));
    });
  }
  const access::Caller caller;
  const view::SchemaView view(builder.image(), caller);
  const std::string subject = "s";
  const v1::Schema oldest = with_option(1);
  const auto parsed = schema::Parse(oldest.type(), oldest.text(), {}).value();
  VersionMatcher matcher;
  // Each search has time for one version.
  const auto search = [&] {
    int parses = 0;
    return matcher.Find(view, {subject, oldest, *parsed},
                        [&] { return parses++ > 0; });
  };
  for (int attempt = 1; attempt < kVersions; ++attempt)
    EXPECT_EQ(CodeOf(search().status()), ErrorCode::kOverloaded);
  const auto found = search();
  ASSERT_EQ(found.status(), absl::OkStatus());
  ASSERT_NE(*found, nullptr);
  EXPECT_EQ((*found)->version, 1);
}

}  // namespace
}  // namespace barnabas::broker
