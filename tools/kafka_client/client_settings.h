// ClientSettings: the addresses and credentials in a client.properties of Java,
// or in a file of librdkafka and kcat.
//
// Settings of producers and consumers are ignored, so the file of an
// application can be used. An unsupported security setting is refused if it
// would have an effect. The functions are pure. Errors are INVALID_SETTING, and
// contain no credentials.
#ifndef BARNABAS_TOOLS_KAFKA_CLIENT_CLIENT_SETTINGS_H_
#define BARNABAS_TOOLS_KAFKA_CLIENT_CLIENT_SETTINGS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "storage/env/tls/client_stream.h"
#include "tools/kafka_client/properties.h"

namespace barnabas::kafka_client {

inline constexpr char kPlain[] = "PLAIN";
inline constexpr char kScramSha256[] = "SCRAM-SHA-256";
inline constexpr char kScramSha512[] = "SCRAM-SHA-512";
inline constexpr char kOauthBearer[] = "OAUTHBEARER";

struct SaslSettings {
  // One of the four constants.
  std::string mechanism = {};
  // For OAUTHBEARER, the id and the secret of the client.
  std::string user = {};
  std::string password = {};
  Properties extensions = {};
  // Only for OAUTHBEARER. The scheme is file, http or https.
  std::string token_url = {};
  std::string token_ca_file = {};
  std::string scope = {};
  // Whether the token endpoint expects the id and the secret URL-encoded.
  bool encodes_client = false;
};

struct ClientSettings {
  std::string bootstrap = {};
  std::string client_id = "barnabas-mirror";
  std::optional<tls::ClientOptions> tls = {};
  std::optional<SaslSettings> sasl = {};
};

// The keys determine whether the text has the syntax of Java or of librdkafka.
absl::StatusOr<ClientSettings> ParseClientSettings(std::string_view text);

// Returns at least one "host:port". Like librdkafka, it accepts a prefix such
// as SSL:// and assumes the port 9092.
absl::StatusOr<std::vector<std::string>> ParseBootstrap(
    const std::string& list);

}  // namespace barnabas::kafka_client

#endif  // BARNABAS_TOOLS_KAFKA_CLIENT_CLIENT_SETTINGS_H_
