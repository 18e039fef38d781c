#include "metadata/config/node_file.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "tests/support/matchers.h"

namespace barnabas::config {
namespace {

using support::HasErrorCode;
using ::testing::AllOf;
using ::testing::HasSubstr;

constexpr char kBroker[] =
    "node: {id: 100, data_dirs: [/var/lib/barnabas]}\n"
    "cluster: {id: Xk3mYpQvT1eRz0aBcDeFgA, controllers: [1@localhost:9293]}\n";
constexpr char kController[] =
    "node: {id: 1, data_dir: /var/lib/barnabas}\n"
    "cluster: {id: Xk3mYpQvT1eRz0aBcDeFgA}\n";

absl::StatusOr<v1::BrokerNodeConfig> Broker(
    const std::string& more, std::vector<std::string> overrides = {}) {
  return ParseBrokerNode({"broker.yaml", kBroker + more, overrides});
}

absl::StatusOr<v1::ControllerNodeConfig> Controller(
    const std::string& more, std::vector<std::string> overrides = {}) {
  return ParseControllerNode(
      {"controller.yaml", kController + more, overrides});
}

template <typename Config>
std::string NodeFileError(const absl::StatusOr<Config>& result) {
  return std::string(result.status().message());
}

TEST(NodeFileUnits, TheSizeOfSnapshotsTakesAUnit) {
  const auto node = Controller("snapshots: {bytes: 1.5Mi}");
  ASSERT_TRUE(node.ok()) << node.status();
  EXPECT_EQ(node->snapshots().bytes(), 1'572'864);
}

TEST(NodeFile, ListenersHaveDefaultsOnLoopback) {
  ASSERT_OK_AND_ASSIGN(const v1::BrokerNodeConfig config, Broker(""));
  EXPECT_EQ(config.node().id(), 100);
  EXPECT_EQ(config.listeners().client().bind(), "127.0.0.1:9292");
  EXPECT_EQ(config.listeners().client().advertised(), "127.0.0.1:9292");
  EXPECT_EQ(config.listeners().peer().bind(), "127.0.0.1:0");
  EXPECT_EQ(config.listeners().http().bind(), "127.0.0.1:9294");
  ASSERT_OK_AND_ASSIGN(const v1::ControllerNodeConfig controller,
                       Controller(""));
  EXPECT_FALSE(controller.listeners().has_client());
  EXPECT_EQ(controller.listeners().peer().bind(), "127.0.0.1:9293");
}

TEST(NodeFile, ThePeerListenerOfABrokerFollowsItsClientListener) {
  ASSERT_OK_AND_ASSIGN(const v1::BrokerNodeConfig config,
                       Broker("insecure: true\n"
                              "listeners: {client: {bind: \"0.0.0.0:9292\", "
                              "advertised: \"b1.example.org:9292\"}}\n"));
  EXPECT_EQ(config.listeners().peer().bind(), "0.0.0.0:0");
  EXPECT_EQ(config.listeners().peer().advertised(), "b1.example.org:0");
}

TEST(NodeFile, OverridesWinOverTheText) {
  ASSERT_OK_AND_ASSIGN(
      const v1::BrokerNodeConfig config,
      Broker("", {"node.id=101", "listeners.client.bind=127.0.0.1:0"}));
  EXPECT_EQ(config.node().id(), 101);
  EXPECT_EQ(config.listeners().client().bind(), "127.0.0.1:0");
}

TEST(NodeFile, OverridesAloneMayBeEnough) {
  EXPECT_OK(ParseControllerNode({"none",
                                 "",
                                 {"node.id=1", "node.data_dir=/d",
                                  "cluster.id=Xk3mYpQvT1eRz0aBcDeFgA"}}));
}

TEST(NodeFile, AnEmptyFileSaysAllThatIsMissing) {
  const auto result = ParseBrokerNode({"broker.yaml", "", {}});
  EXPECT_THAT(result, HasErrorCode(ErrorCode::kInvalidNodeFile));
  EXPECT_THAT(NodeFileError(result),
              AllOf(HasSubstr("4 faults"), HasSubstr("\"node.id\" is missing"),
                    HasSubstr("\"node.data_dirs\" names 0 directories"),
                    HasSubstr("\"cluster.id\" is missing"),
                    HasSubstr("\"cluster.controllers\" is missing")));
  EXPECT_THAT(HintOf(result.status()), HasSubstr("--set key=value"));
}

TEST(NodeFile, OtherMachinesNeedInsecure) {
  const std::string open = "listeners: {client: {bind: \"10.0.0.1:9292\"}}\n";
  EXPECT_THAT(
      NodeFileError(Broker(open)),
      AllOf(HasSubstr("listeners.client.bind"), HasSubstr("insecure: true")));
  EXPECT_OK(Broker(open + "insecure: true\n"));
}

TEST(NodeFile, AWildcardMustAdvertiseSomethingElse) {
  EXPECT_THAT(
      NodeFileError(Broker("insecure: true\n"
                           "listeners: {client: {bind: \"0.0.0.0:9292\"}}\n")),
      HasSubstr("\"listeners.client.advertised\" is missing"));
  EXPECT_OK(
      Broker("insecure: true\nlisteners: {client: {bind: "
             "\"0.0.0.0:9292\", advertised: \"b100:9292\"}}\n"));
  EXPECT_THAT(
      NodeFileError(Broker("listeners: {client: {advertised: nowhere}}\n")),
      HasSubstr("not an address to which clients can connect"));
}

TEST(NodeFile, BadValuesAreNamedWithTheirBounds) {
  EXPECT_THAT(NodeFileError(Broker("", {"node.id=1000001"})),
              HasSubstr("\"node.id\" is 1000001, not in 1…1000000"));
  EXPECT_THAT(NodeFileError(Broker("", {"node.id=-4"})), HasSubstr("is -4"));
  EXPECT_THAT(NodeFileError(Broker("", {"cluster.id=abc"})),
              HasSubstr("\"cluster.id\" is \"abc\""));
  EXPECT_THAT(NodeFileError(Broker("", {"node.data_dirs=/a,/b"})),
              HasSubstr("names 2 directories; exactly one"));
  EXPECT_THAT(NodeFileError(Broker("", {"cluster.controllers=c1:9293"})),
              HasSubstr("not ID@HOST:PORT"));
  EXPECT_THAT(NodeFileError(Broker("", {"cluster.controllers=1@a:1,1@b:1"})),
              HasSubstr("names controller 1 twice"));
  EXPECT_THAT(NodeFileError(Broker("", {"cluster.controllers=100@a:1"})),
              HasSubstr("brokers and controllers need different ids"));
  EXPECT_THAT(NodeFileError(Broker("log: {verbosity: 10}\n")),
              HasSubstr("\"log.verbosity\" is 10, not in 0…9"));
  EXPECT_THAT(NodeFileError(Broker("", {"listeners.http.bind=127.0.0.1:9292"})),
              HasSubstr("two listeners bind to 127.0.0.1:9292"));
  EXPECT_THAT(NodeFileError(Broker("", {"listeners.http.bind=nowhere"})),
              HasSubstr("not host:port"));
}

TEST(NodeFile, TheNumberOfDataLoopsHasBounds) {
  ASSERT_OK_AND_ASSIGN(const auto config, Broker("", {"node.data_loops=64"}));
  EXPECT_TRUE(config.node().has_data_loops());
  for (const std::string loops : {"-1", "0", "65"}) {
    EXPECT_THAT(NodeFileError(Broker("", {"node.data_loops=" + loops})),
                HasSubstr("use 1 to 64"));
  }
}

TEST(NodeFile, AControllerHasNoClientListener) {
  EXPECT_THAT(NodeFileError(
                  Controller("listeners: {client: {bind: \"127.0.0.1:1\"}}\n")),
              HasSubstr("is only for brokers"));
  EXPECT_THAT(NodeFileError(Controller("", {"node.data_dir="})),
              HasSubstr("\"node.data_dir\" is missing"));
}

TEST(NodeFile, FaultsOfFormAndMeaningComeTogether) {
  const auto result = Broker("colour: red\nlog: {verbosity: 10}\n");
  EXPECT_THAT(NodeFileError(result),
              AllOf(HasSubstr("broker.yaml:3: unknown key \"colour\""),
                    HasSubstr("log.verbosity")));
}

TEST(NodeFile, VariablesStandForOverrides) {
  EXPECT_EQ(OverrideOfVariable("BARNABAS_CFG_LISTENERS__CLIENT__BIND", "a:1"),
            "listeners.client.bind=a:1");
  EXPECT_EQ(OverrideOfVariable("BARNABAS_CFG_NODE__DATA_DIRS", "/d"),
            "node.data_dirs=/d");
  EXPECT_EQ(OverrideOfVariable("BARNABAS_BOOTSTRAP", "x"), std::nullopt);
  EXPECT_EQ(OverrideOfVariable("BARNABAS_CFG_", "x"), std::nullopt);
}

TEST(NodeFile, WhatIsNoYamlIsToldAloneWithItsLine) {
  const auto parsed =
      ParseBrokerNode({"b.yaml", "node: {id: 7\n  x [y]\n", {}});
  ASSERT_THAT(parsed, support::HasErrorCode(ErrorCode::kInvalidNodeFile));
  const std::string text(parsed.status().message());
  EXPECT_EQ(text.rfind("b.yaml:2: not YAML", 0), 0u) << text;
  EXPECT_EQ(text.find("missing"), std::string::npos) << text;
}

TEST(NodeFile, WhatIsTypedWinsOverTheEnvironment) {
  const NodeFile file = WithVariables(
      {"", "", {"node.id=2"}},
      {{"BARNABAS_CFG_NODE__ID", "1"}, {"BARNABAS_BOOTSTRAP", "x"}});
  EXPECT_EQ(file.name, "the command line");
  EXPECT_EQ(file.overrides,
            (std::vector<std::string>{"node.id=1", "node.id=2"}));
  EXPECT_EQ(WithVariables({"b.yaml", "", {}}, {}).name, "b.yaml");
}

TEST(NodeFile, TheIdIsTheBasePlusTheNumberInTheHostName) {
  const auto on_host = [](const std::string& host) {
    return ParseBrokerNode(
        {"broker.yaml", kBroker, {"node.id=0", "node.id_base=100"}, host});
  };
  EXPECT_EQ(on_host("k8s-broker-12")->node().id(), 112);
  EXPECT_EQ(on_host("broker0.zone1")->node().id(), 100);
  EXPECT_THAT(NodeFileError(on_host("broker")), HasSubstr("ends in a number"));
  EXPECT_THAT(NodeFileError(on_host("b-2147483647")), HasSubstr("not in 1"));
  EXPECT_THAT(NodeFileError(Broker("", {"node.id_base=0"})),
              HasSubstr("both set"));
}

TEST(NodeFile, OnlyRequiredTlsReplacesInsecure) {
  const std::string text =
      "listeners: {client: {bind: 10.0.0.1:9292}}\ntls: {folder: /tls}\n";
  ASSERT_OK_AND_ASSIGN(const v1::BrokerNodeConfig config, Broker(text));
  EXPECT_EQ(config.tls().mode(), "require");
  EXPECT_EQ(config.tls().client_certificates(), "require");
  EXPECT_THAT(NodeFileError(Broker(text, {"tls.mode=prefer"})),
              HasSubstr("insecure: true"));
}

TEST(NodeFile, TheKafkaListenerIsOffUnlessItIsNamed) {
  EXPECT_FALSE(Broker("")->listeners().has_kafka());
  for (const std::string value : {" {}", ""}) {
    ASSERT_OK_AND_ASSIGN(const v1::BrokerNodeConfig config,
                         Broker("insecure: true\nlisteners:\n  client: {bind: "
                                "0.0.0.0:1, advertised: b:1}\n  kafka:" +
                                value + "\n"));
    EXPECT_EQ(config.listeners().kafka().bind(), "0.0.0.0:9092");
    EXPECT_EQ(config.listeners().kafka().advertised(), "b:9092");
  }
}

TEST(NodeFile, TheKafkaListenerHasTheRulesOfTheClientListener) {
  EXPECT_THAT(NodeFileError(Broker("", {"listeners.kafka.bind=10.0.0.1:9092"})),
              HasSubstr("insecure: true"));
  EXPECT_THAT(
      NodeFileError(Broker("", {"listeners.kafka.bind=127.0.0.1:9292"})),
      HasSubstr("two listeners bind"));
  EXPECT_THAT(NodeFileError(Broker("", {"listeners.kafka.tls.folder=/tls"})),
              HasSubstr("at the top level"));
  EXPECT_THAT(NodeFileError(Controller("listeners: {kafka: {}}\n")),
              HasSubstr("only for brokers"));
}

TEST(NodeFile, TlsSettingsAreNeverIgnored) {
  for (const char* setting :
       {"tls.mode=require", "listeners.client.tls.folder=/tls"}) {
    EXPECT_THAT(NodeFileError(Broker("", {setting})),
                HasSubstr("\"tls.folder\" is missing"));
  }
  for (const char* setting : {"tls.mode=on", "tls.client_certificates=no",
                              "listeners.client.tls.client_certificates=no"}) {
    EXPECT_THAT(NodeFileError(Broker("tls: {folder: /tls}", {setting})),
                HasSubstr("not one of"));
  }
  EXPECT_THAT(NodeFileError(Controller("tls: {folder: /tls}",
                                       {"listeners.peer.tls.folder=/other"})),
              HasSubstr("their own"));
}

TEST(NodeFile, ProbesMayLeaveLoopbackWithoutInsecure) {
  ASSERT_OK_AND_ASSIGN(const v1::BrokerNodeConfig config,
                       Broker("", {"listeners.http.bind=0.0.0.0:80"}));
  EXPECT_EQ(config.listeners().http().advertised(), "127.0.0.1:80");
}

TEST(NodeFile, AFaultHidesThePasswordInAnAddress) {
  EXPECT_THAT(NodeFileError(Controller("", {"remote.proxy=http://a:b@c@h:1"})),
              HasSubstr("remote.proxy=http://***@h:1"));
  EXPECT_THAT(NodeFileError(Controller("", {"remote.proxi=a:b@h:1"})),
              HasSubstr("remote.proxi=***@h:1"));
}

TEST(NodeFile, AStrayCommaIsNamed) {
  for (const char* text : {",", "{insecure: true},\n"}) {
    EXPECT_THAT(NodeFileError(ParseBrokerNode({"broker.yaml", text, {}})),
                HasSubstr("1: not YAML"));
  }
}

TEST(NodeFile, APathMustNotBeginWithATilde) {
  for (const char* setting :
       {"node.data_dirs=~/data", "tls.folder=~/tls", "log.directory=~/logs"}) {
    EXPECT_THAT(NodeFileError(Broker("", {setting})),
                HasSubstr("~ is not expanded"));
  }
  EXPECT_THAT(NodeFileError(Controller("", {"node.data_dir=~/data"})),
              HasSubstr("~ is not expanded"));
}

}  // namespace
}  // namespace barnabas::config
