#include "tools/cli/security/suggestion.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "metadata/access/acl.h"
#include "tools/cli/security/acl_flags.h"

namespace barnabas::cli {
namespace {

using access::Cluster;
using access::Group;
using access::Topic;

v1::Denial Denied(v1::Operation operation, const access::Resource& resource,
                  const std::string& principal = "User:a") {
  v1::Denial denial;
  denial.set_principal(principal);
  denial.set_operation(operation);
  denial.set_resource_type(resource.type);
  denial.set_name(std::string(resource.name));
  denial.set_count(2);
  return denial;
}

std::string Proposed(const std::vector<v1::Denial>& denials) {
  std::string text;
  for (const auto& [acl, evidence] : PlanSuggestion(denials).acls)
    text += access::TextOf(acl).substr(sizeof("allow User:a to")) + ";";
  return text;
}

TEST(SuggestionTest, AddsTheCountsOfNodes) {
  const v1::Denial denial = Denied(v1::OPERATION_READ, Topic("t"));
  const Suggestion suggestion = PlanSuggestion({denial, denial});
  ASSERT_EQ(suggestion.acls.size(), 1U);
  EXPECT_EQ(suggestion.acls.begin()->second.denial.count(), 4);
}

TEST(SuggestionTest, ListsDangerousRightsWithoutProposingThem) {
  std::vector<v1::Denial> denials = {
      Denied(v1::OPERATION_READ, Topic("denied")),
      Denied(v1::OPERATION_READ, Topic("t"), "User:ANONYMOUS"),
      Denied(v1::OPERATION_ALTER, Cluster()),
      Denied(v1::OPERATION_READ, Topic("*")),
      Denied(v1::OPERATION_READ, Group("a*")),
      Denied(v1::OPERATION_READ, Group("a\nb")),
      Denied(v1::OPERATION_READ, Group(""))};
  denials[0].mutable_deny();
  EXPECT_EQ(Proposed(denials), "");
  EXPECT_EQ(PlanSuggestion(denials).skipped.size(), denials.size());
}

TEST(SuggestionTest, OnlyGeneratedNamesBecomePrefixes) {
  const std::string uuid = "0f8fad5b-d9cb-469f-a165-70867728950e";
  EXPECT_EQ(
      Proposed({Denied(v1::OPERATION_READ, Topic("log-20260101")),
                Denied(v1::OPERATION_READ, Group(uuid)),
                Denied(v1::OPERATION_READ, Group("billing-2026")),
                Denied(v1::OPERATION_READ, Group("console-consumer-71")),
                Denied(v1::OPERATION_WRITE,
                       access::TransactionalId("my-app-" + uuid + "-1"))}),
      "read topic/log-20260101;read group/" + uuid +
          ";read group/billing-2026;read group/console-consumer-*;"
          "write transactional-id/my-app-*;");
}

TEST(SuggestionTest, LeavesOutImpliedRights) {
  EXPECT_EQ(Proposed({Denied(v1::OPERATION_DESCRIBE, Topic("t")),
                      Denied(v1::OPERATION_IDEMPOTENT_WRITE, Cluster()),
                      Denied(v1::OPERATION_WRITE, Topic("t"))}),
            "write topic/t;");
}

TEST(SuggestionTest, AnApplicationMayRestoreItsOwnChangelog) {
  EXPECT_EQ(Proposed({Denied(v1::OPERATION_WRITE, Topic("a-b-sum-changelog")),
                      Denied(v1::OPERATION_WRITE, Topic("other-changelog")),
                      Denied(v1::OPERATION_READ, Group("a-b"))}),
            "read topic/a-b-sum-changelog;write topic/a-b-sum-changelog;"
            "write topic/other-changelog;read group/a-b;");
}

TEST(SuggestionTest, PrintedFlagsAreReadAsTheSameAcl) {
  for (const char* name : {"*", "a*", "* ", "--cluster", "a' --topic '*", "#",
                           "a\\", "\"", "-a=b", "\u201c"}) {
    for (const bool prefixed : {false, true}) {
      const access::Acl acl{"User:CN=a\\, b",
                            v1::RESOURCE_TYPE_GROUP,
                            prefixed,
                            name,
                            v1::OPERATION_ALTER_CONFIGS,
                            "::1"};
      const auto read = ParseAclFile(access::FlagsOf(acl) + "  # it's");
      EXPECT_TRUE(read.ok() && *read == std::vector{acl}) << name;
    }
  }
}

}  // namespace
}  // namespace barnabas::cli
