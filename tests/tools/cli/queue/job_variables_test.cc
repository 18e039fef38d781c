#include "tools/cli/queue/job_variables.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace barnabas::cli {
namespace {

using testing::Contains;
using testing::IsSupersetOf;
using testing::Not;
using testing::StartsWith;

client::QueueJob JobWith(v1::Record record) {
  auto common = std::make_shared<v1::PackedDeliveries>();
  common->set_topic("t");
  common->set_partition(2);
  return {common, std::move(record), /*delivery_count=*/3};
}

std::vector<std::string> VariablesForKey(const std::string& key) {
  v1::Record record;
  record.set_key(key);
  return JobVariables({}, "q", JobWith(record));
}

TEST(JobVariablesTest, DescribeTheDeliveryAndReplaceInheritedOnes) {
  v1::Record record;
  record.set_offset(4);
  record.set_timestamp_ms(5);
  v1::Header* header = record.add_headers();
  header->set_name("a");
  header->set_value(std::string(1, '\0'));
  EXPECT_THAT(
      JobVariables({"BARNABAS_KEY=tls", "BARNABAS_JOB_KEY=old"}, "q",
                   JobWith(record)),
      testing::ElementsAre(
          "BARNABAS_KEY=tls", "BARNABAS_JOB_QUEUE=q", "BARNABAS_JOB_TOPIC=t",
          "BARNABAS_JOB_PARTITION=2", "BARNABAS_JOB_OFFSET=4",
          "BARNABAS_JOB_TIMESTAMP_MS=5", "BARNABAS_JOB_DELIVERY_COUNT=3",
          R"(BARNABAS_JOB_HEADERS=[{"name":"a","value":"\u0000"}])",
          "BARNABAS_JOB_TOMBSTONE=1"));
}

TEST(JobVariablesTest, AKeyWithANulByteIsOnlyInBase64) {
  const auto variables = VariablesForKey(std::string("a\0b", 3));
  EXPECT_THAT(variables, Not(Contains(StartsWith("BARNABAS_JOB_KEY="))));
  EXPECT_THAT(variables, IsSupersetOf({"BARNABAS_JOB_KEY_BASE64=YQBi",
                                       "BARNABAS_JOB_OMITTED=KEY"}));
}

TEST(JobVariablesTest, ALargeKeyIsLeftOut) {
  const auto variables =
      VariablesForKey(std::string(kJobVariableBytesMax + 1, 'k'));
  EXPECT_THAT(variables, Not(Contains(StartsWith("BARNABAS_JOB_KEY"))));
  EXPECT_THAT(variables, Contains("BARNABAS_JOB_OMITTED=KEY,KEY_BASE64"));
}

}  // namespace
}  // namespace barnabas::cli
