#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "metadata/config/node_file.h"
#include "tests/support/matchers.h"

namespace barnabas::config {
namespace {

NodeFile BrokerFileWith(const std::string& more,
                        const std::vector<std::string>& overrides = {}) {
  return {"b.yaml",
          "node: {id: 100, data_dirs: [/d]}\n"
          "cluster: {id: Xk3mYpQvT1eRz0aBcDeFgA, controllers: [1@c:9293]}\n" +
              more,
          overrides};
}

void ExpectNodeFault(const NodeFile& file, const std::string& part) {
  EXPECT_THAT(std::string(ParseBrokerNode(file).status().message()),
              testing::HasSubstr(part))
      << file.text;
}

TEST(AuthenticationSection, AVariableReplacesTheIssuersOfTheFile) {
  const NodeFile file = BrokerFileWith(
      "authentication:\n  issuers:\n"
      "  - issuer: https://a\n    prefix: 'a:'\n"
      "  - {issuer: b, prefix: '', keys_file: /k}\n");
  ASSERT_OK_AND_ASSIGN(auto config, ParseBrokerNode(file));
  EXPECT_EQ(config.authentication().issuers_size(), 2);
  ASSERT_OK_AND_ASSIGN(config,
                       ParseBrokerNode(WithVariables(
                           file, {{"BARNABAS_CFG_AUTHENTICATION__ISSUERS",
                                   "[{issuer: 'https://c', prefix: 'c:'}]"}})));
  ASSERT_EQ(config.authentication().issuers_size(), 1);
  EXPECT_EQ(config.authentication().issuers(0).prefix(), "c:");
}

TEST(AuthenticationSection, NeedsAMethod) {
  for (const std::string value : {"", "{}", "{anonymous: true}"})
    ExpectNodeFault(BrokerFileWith("authentication: " + value), "no method");
}

TEST(AuthenticationSection, NamesTheFaultsOfIssuers) {
  const std::map<std::string, std::string> cases = {
      {"[{}]", "issuer\" is missing"},
      {"[{issuer: a}]", "prefix\" is missing"},
      {"[{prefix: a}]", "must end with ':'"},
      {"[{prefix: 'CN=a:'}]", "without '='"},
      {"[{prefix: 'a:b:'}, {prefix: 'a:'}]", "the same user"},
      {"[{prefix: 'a:'}, {prefix: 'a:b:'}]", "the same user"},
      {"[{prefix: ''}, {prefix: ''}]", "the same user"},
      {"[{issuer: a}, {issuer: a}]", "earlier entry"},
      {"[{issuer: 'http://a'}]", "not an HTTPS URL"},
      {"[{keys_url: 'http://a'}]", "https://HOST/PATH"},
      {"[{keys_url: a, keys_file: b}]", "both set"},
      {"[{ca_file: a, keys_file: b}]", "no effect"},
      {"[{bearer_file: a}]", "sent only there"},
      {"[{keys_file: ~/a}]", "not expanded"},
      {"[{groups_claim: groups}]", "JSON pointer"},
      {"[{subject_claim: /a~}]", "JSON pointer"},
      {"[{}, {isuer: a}]", "mean \"authentication.issuers[1].issuer"},
      {"[{},{},{},{},{},{},{},{},{}]", "at most 8"},
      {"[a]", "keys and values"},
      {"{issuer: a}", "must be a list"},
      {"[{", "not YAML"}};
  for (const auto& [list, fault] : cases) {
    ExpectNodeFault(BrokerFileWith("authentication:\n  issuers: " + list),
                    fault);
    ExpectNodeFault(BrokerFileWith("", {"authentication.issuers=" + list}),
                    fault);
  }
}

TEST(AuthenticationSection, MakesCertificatesOptionalUnlessSet) {
  NodeFile file = BrokerFileWith(
      "authentication: {passwords: true}\nlisteners: {kafka: {}}");
  EXPECT_FALSE(ParseBrokerNode(file).value().listeners().client().has_tls());
  file.overrides = {"tls.folder=/t",
                    "listeners.client.tls.client_certificates=require"};
  const v1::BrokerNodeConfig config = ParseBrokerNode(file).value();
  EXPECT_EQ(config.listeners().kafka().tls().client_certificates(), "optional");
  EXPECT_EQ(config.listeners().client().tls().client_certificates(), "require");
  EXPECT_EQ(config.tls().client_certificates(), "require");
  EXPECT_FALSE(config.listeners().has_external());
  file.overrides.emplace_back("tls.client_certificates=require");
  EXPECT_FALSE(ParseBrokerNode(file).value().listeners().kafka().has_tls());
}

TEST(NodeFile, ChecksPrincipalAndAuditFile) {
  ExpectNodeFault(BrokerFileWith("tls: {folder: /t, principal: cn}"),
                  "subject, common_name");
  ExpectNodeFault(BrokerFileWith("log: {audit_file: ~/a}"), "not expanded");
}

TEST(NodeFile, ToolsGetTheNodeIdIfItIsKnown) {
  EXPECT_EQ(ParseNodeCluster(BrokerFileWith("")).value().node_id, 100);
  NodeFile file = BrokerFileWith("", {"node.id=0", "node.id_base=200"});
  EXPECT_EQ(ParseNodeCluster(file).value().node_id, 0);
  file.host_name = "broker-2";
  EXPECT_EQ(ParseNodeCluster(file).value().node_id, 202);
}

}  // namespace
}  // namespace barnabas::config
