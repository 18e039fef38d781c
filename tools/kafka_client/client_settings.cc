#include "tools/kafka_client/client_settings.h"

#include <initializer_list>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"

namespace barnabas::kafka_client {
namespace {

using Keys = std::initializer_list<const char*>;

constexpr size_t kClientIdBytesMax = 255;
constexpr char kLoginsHint[] =
    "use a listener with PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or "
    "client certificates";

absl::Status BadSetting(const std::string& what, const std::string& hint) {
  return MakeError(ErrorCode::kInvalidSetting, what, hint);
}

// Returns the first value that is not empty.
std::string ValueOf(const Properties& file, Keys keys,
                    const std::string& otherwise = "") {
  for (const char* key : keys) {
    const auto found = file.find(key);
    if (found != file.end() && !found->second.empty()) return found->second;
  }
  return otherwise;
}

absl::Status RefuseKeys(const Properties& file, Keys keys) {
  for (const char* key : keys) {
    if (ValueOf(file, {key}, "false") != "false")
      return BadSetting(
          absl::StrCat(key, " is not supported"),
          "use a copy of the file that does not need this setting");
  }
  return absl::OkStatus();
}

bool IsOfLibrdkafka(const Properties& file) {
  return ValueOf(file, {"sasl.jaas.config", "ssl.truststore.location",
                        "ssl.truststore.certificates"})
             .empty() &&
         !ValueOf(file,
                  {"metadata.broker.list", "sasl.mechanisms", "sasl.username",
                   "sasl.oauthbearer.method", "ssl.ca.location", "ssl.ca.pem",
                   "ssl.key.location", "ssl.key.pem"})
              .empty();
}

// PEM text in a setting has lost its line breaks, which OpenSSL needs.
std::string WithLineBreaks(const std::string& pem) {
  const std::vector<std::string> parts =
      absl::StrSplit(absl::StrReplaceAll(pem, {{"\\n", "\n"}}), "-----");
  std::string text = "\n";
  for (size_t i = 1; i + 2 < parts.size(); i += 4) {
    std::string body = parts[i + 1];
    // The headers of a traditional encrypted key need their own layout.
    if (!absl::StrContains(body, "Proc-Type:")) {
      std::erase_if(body, absl::ascii_isspace);
      body = absl::StrCat("\n", body, "\n");
    }
    absl::StrAppend(&text, "-----", parts[i], "-----", body, "-----",
                    parts[i + 2], "-----\n");
  }
  return text;
}

tls::PemFile StoreOf(const Properties& file, Keys texts, Keys paths) {
  for (const char* key : texts) {
    const std::string text = ValueOf(file, {key});
    if (!text.empty()) return {key, WithLineBreaks(text)};
  }
  const std::string path = ValueOf(file, paths);
  // Messages name the path, so a key must never count as one.
  if (absl::StrContains(path, "-----BEGIN"))
    return {*paths.begin(), WithLineBreaks(path)};
  return {path, ""};
}

absl::StatusOr<tls::ClientOptions> TlsOptionsOf(const Properties& file) {
  RETURN_IF_ERROR(RefuseKeys(
      file,
      {"ssl.crl.location", "ssl.engine.factory.class", "ssl.engine.location",
       "ssl.curves.list", "ssl.sigalgs.list", "security.providers"}));
  for (const char* key : {"ssl.keystore.type", "ssl.truststore.type"}) {
    if (!RE2::FullMatch(ValueOf(file, {key}), "(?i)|PEM|PKCS12|JKS"))
      return BadSetting(absl::StrCat("this ", key, " is not supported"),
                        "convert the store to PEM, PKCS12 or JKS");
  }
  tls::ClientOptions options{
      .trust_store =
          StoreOf(file, {"ssl.truststore.certificates", "ssl.ca.pem"},
                  {"ssl.truststore.location", "ssl.ca.location"}),
      .trust_store_password = ValueOf(file, {"ssl.truststore.password"}),
      .key_store = StoreOf(file, {"ssl.keystore.key", "ssl.key.pem"},
                           {"ssl.keystore.location", "ssl.key.location"}),
      .key_store_password = ValueOf(file, {"ssl.keystore.password"}),
      .key_password = ValueOf(file, {"ssl.key.password"}),
      .chain = StoreOf(
          file, {"ssl.keystore.certificate.chain", "ssl.certificate.pem"},
          {"ssl.certificate.location"}),
      .checks_issuer = !absl::EqualsIgnoreCase(
          ValueOf(file, {"enable.ssl.certificate.verification"}), "false"),
      .cipher_suites = ValueOf(file, {"ssl.cipher.suites"})};
  // This is librdkafka's word for the CAs of the system.
  if (options.trust_store.path == "probe") options.trust_store = {};
  if (!options.chain.path.empty() && options.key_store.path.empty())
    return BadSetting("the client certificate has no key",
                      "set ssl.keystore.key or ssl.key.location");
  if (const auto check = file.find("ssl.endpoint.identification.algorithm");
      check != file.end()) {
    options.checks_host = absl::EqualsIgnoreCase(check->second, "https");
    if (!RE2::FullMatch(check->second, "(?i)|none|https"))
      return BadSetting(check->first + " has an unknown value",
                        "use https, or no value to accept any host name");
  }
  const std::string versions =
      ValueOf(file, {"ssl.enabled.protocols"}, "TLSv1.2,TLSv1.3");
  options.permits_tls12 = absl::StrContains(versions, "TLSv1.2");
  options.permits_tls13 = absl::StrContains(versions, "TLSv1.3");
  if (options.permits_tls12 || options.permits_tls13) return options;
  return BadSetting("ssl.enabled.protocols has no supported version",
                    "add TLSv1.2 or TLSv1.3");
}

// Refuses the logins that need code which only Java can load.
absl::Status CheckLoginClasses(const Properties& file,
                               const LoginModule& module) {
  const Properties classes = {{"sasl.jaas.config", module.class_name},
                              {"sasl.login.class", ""},
                              {"sasl.client.callback.handler.class", ""},
                              {"sasl.login.callback.handler.class", ""},
                              {"sasl.oauthbearer.jwt.retriever.class", ""}};
  for (const auto& [key, known] : classes) {
    const std::string name =
        known.empty() ? ValueOf(file, {key.c_str()}) : known;
    if (absl::StrContains(name, ".msk.auth.iam."))
      return BadSetting("AWS IAM is not supported", kLoginsHint);
    // Flink and Spark put a prefix before the names of Kafka's classes.
    if (!name.empty() &&
        !absl::StrContains(name, "org.apache.kafka.common.security."))
      return BadSetting(
          absl::StrCat("the Java class in ", key, " is not supported"),
          "use one of Kafka's own classes; a token can come from "
          "sasl.oauthbearer.token.endpoint.url=file:PATH");
  }
  return absl::OkStatus();
}

absl::StatusOr<SaslSettings> OauthSettingsOf(const Properties& file,
                                             const Properties& jaas) {
  RETURN_IF_ERROR(
      RefuseKeys(file, {"enable.sasl.oauthbearer.unsecure.jwt",
                        "sasl.oauthbearer.assertion.file",
                        "sasl.oauthbearer.assertion.private.key.file",
                        "sasl.oauthbearer.assertion.private.key.pem",
                        "sasl.oauthbearer.metadata.authentication.type"}));
  SaslSettings sasl{
      .mechanism = kOauthBearer,
      .user = ValueOf(file,
                      {"sasl.oauthbearer.client.credentials.client.id",
                       "sasl.oauthbearer.client.id"},
                      ValueOf(jaas, {"clientId"})),
      .password = ValueOf(file,
                          {"sasl.oauthbearer.client.credentials.client.secret",
                           "sasl.oauthbearer.client.secret"},
                          ValueOf(jaas, {"clientSecret"})),
      .token_url = ValueOf(file, {"sasl.oauthbearer.token.endpoint.url"}),
      .token_ca_file = ValueOf(file, {"https.ca.location"},
                               ValueOf(jaas, {"ssl.truststore.location"})),
      .scope =
          ValueOf(file, {"sasl.oauthbearer.scope"}, ValueOf(jaas, {"scope"})),
      .encodes_client = absl::EqualsIgnoreCase(
          ValueOf(file, {"sasl.oauthbearer.header.urlencode"}), "true")};
  sasl.extensions = ParseLibrdkafkaProperties(absl::StrReplaceAll(
      ValueOf(file, {"sasl.oauthbearer.extensions"}), {{",", "\n"}}));
  constexpr std::string_view kExtension = "extension_";
  for (const auto& [key, value] : jaas) {
    if (key.starts_with(kExtension))
      sasl.extensions[key.substr(kExtension.size())] = value;
  }
  if (sasl.token_url.starts_with("file:")) return sasl;
  if (!RE2::FullMatch(sasl.token_url, "https?://[^@]+"))
    return BadSetting(
        "sasl.oauthbearer.token.endpoint.url is missing or invalid",
        "set it to file:PATH or https://HOST/PATH");
  if (sasl.user.empty() || sasl.password.empty())
    return BadSetting(
        "the token endpoint needs a client id and a secret",
        "set clientId and clientSecret in sasl.jaas.config, or "
        "sasl.oauthbearer.client.id and sasl.oauthbearer.client.secret");
  return sasl;
}

absl::StatusOr<SaslSettings> SaslSettingsOf(const Properties& file) {
  const std::string mechanism = absl::AsciiStrToUpper(
      ValueOf(file, {"sasl.mechanism", "sasl.mechanisms"}));
  if (mechanism.empty())
    return BadSetting(
        "sasl.mechanism is missing, and its default, Kerberos "
        "(GSSAPI), is not supported",
        kLoginsHint);
  if (mechanism == "GSSAPI")
    return BadSetting("Kerberos (GSSAPI) is not supported", kLoginsHint);
  if (mechanism == "AWS_MSK_IAM")
    return BadSetting("AWS IAM is not supported", kLoginsHint);
  LoginModule module;
  if (const std::string jaas = ValueOf(file, {"sasl.jaas.config"});
      !jaas.empty()) {
    ASSIGN_OR_RETURN(module, ParseJaas(jaas));
  }
  RETURN_IF_ERROR(CheckLoginClasses(file, module));
  if (mechanism == kOauthBearer) return OauthSettingsOf(file, module.options);
  if (mechanism != kPlain && mechanism != kScramSha256 &&
      mechanism != kScramSha512)
    return BadSetting("sasl.mechanism has an unknown value", kLoginsHint);
  SaslSettings sasl{.mechanism = mechanism,
                    .user = ValueOf(module.options, {"username"},
                                    ValueOf(file, {"sasl.username"})),
                    .password = ValueOf(module.options, {"password"},
                                        ValueOf(file, {"sasl.password"}))};
  if (sasl.user.empty() || sasl.password.empty())
    return BadSetting(
        mechanism + " needs a user name and a password",
        "set sasl.jaas.config, or sasl.username and sasl.password");
  // The credentials are a delegation token (KIP-48).
  if (absl::EqualsIgnoreCase(ValueOf(module.options, {"tokenauth"}), "true"))
    sasl.extensions["tokenauth"] = "true";
  return sasl;
}

}  // namespace

absl::StatusOr<ClientSettings> ParseClientSettings(std::string_view text) {
  Properties file = ParseLibrdkafkaProperties(text);
  if (!IsOfLibrdkafka(file)) {
    ASSIGN_OR_RETURN(file, ParseJavaProperties(text));
  }
  RETURN_IF_ERROR(RefuseKeys(file, {"config.providers"}));
  ClientSettings settings;
  settings.bootstrap =
      ValueOf(file, {"bootstrap.servers", "metadata.broker.list"});
  settings.client_id = ValueOf(file, {"client.id"}, settings.client_id);
  if (settings.client_id.size() > kClientIdBytesMax)
    return BadSetting(
        absl::StrCat("client.id has more than ", kClientIdBytesMax, " bytes"),
        "shorten it");
  const std::string protocol =
      absl::AsciiStrToUpper(ValueOf(file, {"security.protocol"}));
  constexpr char kHint[] =
      "set it to PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL";
  if (!RE2::FullMatch(protocol, "|(SASL_)?(PLAINTEXT|SSL)"))
    return BadSetting("security.protocol has an unknown value", kHint);
  for (const auto& [key, value] : file) {
    if (protocol.empty() &&
        (key.starts_with("ssl.") || key.starts_with("sasl.")))
      return BadSetting(
          "security.protocol is missing, so the settings for TLS "
          "and SASL would have no effect",
          kHint);
  }
  if (protocol.starts_with("SASL_")) {
    ASSIGN_OR_RETURN(settings.sasl, SaslSettingsOf(file));
  }
  if (protocol.ends_with("SSL")) {
    ASSIGN_OR_RETURN(settings.tls, TlsOptionsOf(file));
  }
  return settings;
}

absl::StatusOr<std::vector<std::string>> ParseBootstrap(
    const std::string& list) {
  std::vector<std::string> endpoints =
      absl::StrSplit(list, absl::ByAnyChar(", "), absl::SkipEmpty());
  if (endpoints.empty())
    return BadSetting(
        "the source has no address",
        "pass --source HOST:PORT, or set bootstrap.servers in the "
        "file of --source-config");
  const RE2 form(R"((?:\w+://)?([\w.-]+|\[[\w:.%]+\])(?::(\d+))?)");
  for (std::string& endpoint : endpoints) {
    std::string host, digits;
    int32_t port = 9092;
    if (!RE2::FullMatch(endpoint, form, &host, &digits) ||
        (!digits.empty() && !absl::SimpleAtoi(digits, &port)) || port < 1 ||
        port > 65535)
      return BadSetting("an address of the source is not HOST:PORT",
                        "write for example kafka1:9092,[::1]:9092");
    endpoint = absl::StrCat(host, ":", port);
  }
  return endpoints;
}

}  // namespace barnabas::kafka_client
