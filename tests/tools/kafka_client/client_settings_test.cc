#include "tools/kafka_client/client_settings.h"

#include <string>

#include "tests/support/matchers.h"
#include "tools/kafka_client/properties.h"

namespace barnabas::kafka_client {
namespace {

using support::HasErrorCode;
using support::IsOkAndHolds;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::Not;

TEST(PropertiesTest, FollowsTheSyntaxOfJava) {
  const Properties expected = {{"a", "1"},     {"b", "2"},       {"c", "x y"},
                               {"d e=", "=#"}, {"f", "one#two"}, {"g", "\\"},
                               {"h", "ä\t😀q"}, {"i", ""},        {"j", "end"}};
  EXPECT_THAT(ParseJavaProperties("# comment \\\n"
                                  "a=0\ra = 1  \r\n"
                                  "  ! comment\n"
                                  "b:2\n"
                                  "c x y\n"
                                  "d\\ e\\===#\n"
                                  "f=one\\\r\n   #two\n"
                                  "g=\\\\\n"
                                  "h=\\u00e4\\t\\uD83D\\uDE00\\q\n"
                                  "i\n"
                                  "j=end\\"),
              IsOkAndHolds(expected));
}

TEST(ClientSettingsTest, UnescapesAPasswordOfJavaTwice) {
  ASSERT_OK_AND_ASSIGN(const auto settings, ParseClientSettings(R"(
security.protocol=SASL_SSL
sasl.mechanism=SCRAM-SHA-512
sasl.kerberos.service.name=kafka
acks=all
sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule \
  required /* comment */ username = 'a"b' \
  password="x\\"; \\\\//\\101" tokenauth=true;
)"));
  EXPECT_EQ(settings.sasl.value().user, "a\"b");
  EXPECT_EQ(settings.sasl->password, "x\"; \\//A");
  EXPECT_EQ(settings.sasl->extensions.at("tokenauth"), "true");
}

TEST(ClientSettingsTest, KeepsTheBackslashesOfLibrdkafka) {
  ASSERT_OK_AND_ASSIGN(const auto settings, ParseClientSettings(R"(
sasl.password=a\u=#\
sasl.username=alice
security.protocol=sasl_plaintext
sasl.mechanisms=PLAIN
metadata.broker.list=one
)"));
  EXPECT_EQ(settings.sasl.value().password, "a\\u=#\\");
  EXPECT_EQ(settings.bootstrap, "one");
  EXPECT_FALSE(settings.tls.has_value());
}

TEST(ClientSettingsTest, ChecksTheHostUnlessTheFileSaysOtherwise) {
  const auto checks = [](const std::string& line) {
    return ParseClientSettings("security.protocol=SSL\n" + line)
        .value()
        .tls.value()
        .checks_host;
  };
  EXPECT_TRUE(checks(""));
  EXPECT_TRUE(checks("ssl.endpoint.identification.algorithm=HTTPS"));
  EXPECT_FALSE(checks("ssl.endpoint.identification.algorithm="));
  EXPECT_FALSE(checks("ssl.endpoint.identification.algorithm=none"));
}

TEST(ClientSettingsTest, NamesWhatItRefusesAndQuotesNoValue) {
  const std::string sasl = "security.protocol=SASL_SSL\nsasl.mechanism=";
  const std::string jaas = sasl + "PLAIN\nsasl.jaas.config=";
  const std::string oauth = sasl + "OAUTHBEARER\nsasl.";
  const std::string ssl = "security.protocol=SSL\nssl.";
  const Properties cases = {
      {sasl, "Kerberos"},
      {sasl + "GSSAPI", "Kerberos"},
      {sasl + "AWS_MSK_IAM", "AWS IAM"},
      {sasl + "PLAIN password=hunter2", "sasl.mechanism"},
      {sasl + "PLAIN\nsasl.password=hunter2", "user name"},
      {jaas + "hunter2", "required"},
      {jaas + "M required password=\"hunter2;", "closing quote"},
      {jaas + "M required hunter2;", "without a value"},
      {jaas + "M required\npassword=hunter2;", "semicolon"},
      {jaas + "M required password=a;hunter2;", "after its semicolon"},
      {jaas + "M required password=hunter2;", "Java class"},
      {oauth + "login.callback.handler.class=software.amazon.msk.auth.iam.X",
       "AWS IAM"},
      {oauth + "oauthbearer.assertion.file=a", "assertion.file"},
      {oauth + "oauthbearer.token.endpoint.url=https://a:hunter2@b",
       "endpoint.url"},
      {oauth + "oauthbearer.token.endpoint.url=https://b", "client id"},
      {ssl + "crl.location=a", "ssl.crl.location"},
      {ssl + "keystore.type=PKCS11", "ssl.keystore.type"},
      {ssl + "enabled.protocols=TLSv1.1", "ssl.enabled.protocols"},
      {ssl + "endpoint.identification.algorithm=http", "unknown value"},
      {ssl + "certificate.location=a", "no key"},
      {ssl + "key.password=\\uhunter2", "line 2"},
      {"sasl.password=hunter2", "security.protocol is missing"},
      {"security.protocol=TLS", "security.protocol"},
      {"config.providers=file", "config.providers"}};
  for (const auto& [text, cause] : cases) {
    const absl::Status status = ParseClientSettings(text).status();
    EXPECT_THAT(std::string(status.message()), HasSubstr(cause)) << text;
    EXPECT_THAT(status.ToString(),
                Not(::testing::ContainsRegex("hunter|HUNTER")));
  }
}

TEST(ClientSettingsTest, NormalisesAddresses) {
  EXPECT_THAT(ParseBootstrap("a:1, SASL_SSL://b.c:2,[::1]:3,d,"),
              IsOkAndHolds(ElementsAre("a:1", "b.c:2", "[::1]:3", "d:9092")));
  for (const char* list :
       {"", ",", ":1", "a:", "a:0", "a:65536", "::1", "u:p@a:1"})
    EXPECT_THAT(ParseBootstrap(list), HasErrorCode(ErrorCode::kInvalidSetting))
        << list;
}

}  // namespace
}  // namespace barnabas::kafka_client
