// Caller: who has sent a request, independent of its protocol.
//
// A listener builds it from the credentials of a call, and passes it to
// everything that finds a topic, reaches a group or forwards a call.
#ifndef BARNABAS_METADATA_ACCESS_CALLER_H_
#define BARNABAS_METADATA_ACCESS_CALLER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace barnabas::access {

inline constexpr char kAnonymous[] = "User:ANONYMOUS";

class Session;

// What a decision depends on.
struct Identity {
  // "User:NAME", or "Node:ID" for the work of a node.
  std::string principal = kAnonymous;
  // Each is "Group:NAME".
  std::vector<std::string> groups = {};
  // The IP address, without brackets and port.
  std::string host = {};
  // The principal as Kafka spells it, if a certificate has another one there.
  // The rules for both spellings apply.
  std::string alias = {};

  bool IsNode() const { return principal.starts_with("Node:"); }
  bool operator==(const Identity&) const = default;
};

// How long a password or a token holds. See CheckValidity.
struct Validity {
  // Wall time in milliseconds.
  std::optional<int64_t> expiry_ms = std::nullopt;
  // The key that has signed the token. It exists until it is withdrawn.
  std::optional<std::weak_ptr<const void>> key = std::nullopt;
  // The user of a password, and its User::created.
  std::string user = {};
  int64_t user_created = 0;
};

// A verified password or token.
struct Login {
  std::string principal = {};
  std::vector<std::string> groups = {};
  Validity validity = {};
  // The user of a token, without the prefix of its issuer.
  std::string subject = {};
  // The fingerprint of the certificate to which a token is bound, if any.
  std::string certificate = {};
};

struct Caller : Identity {
  // The name of the listener. Empty for the work of the node itself.
  std::string listener = {};
  // Kafka's client id, or the client name of gRPC.
  std::string client_name = {};
  // A broker numbers the connections of Kafka's clients from 1. Otherwise 0.
  uint64_t connection = 0;
  Validity validity = {};
  // The fingerprint of the certificate of the connection, if it has one.
  std::string certificate = {};
  // For audit lines: "Producer/Produce" or "kafka/Produce", and the request id.
  std::string call = {};
  std::string request_id = {};
  // Set if the call changes something outside the metadata; it says what. Each
  // allowed check then gives an audit line, in every mode.
  std::optional<std::string> change = std::nullopt;
  // Without it, decisions are neither cached nor recorded.
  std::shared_ptr<Session> session = nullptr;

  void LogIn(Login login) {
    principal = std::move(login.principal);
    alias.clear();
    groups = std::move(login.groups);
    validity = std::move(login.validity);
  }
};

// Returns UNAUTHENTICATED if the token is bound to a certificate that the
// connection lacks (RFC 8705, section 3). Connections share cached logins, so
// call it for each use of a login.
absl::Status CheckBinding(const Login& login, const Caller& caller);

// The work of a node itself, which may do everything.
Caller NodeCaller(int32_t id);

// A node names the caller in this header when it calls a peer listener. The
// value has one line each for principal, host, client name, groups and alias.
// Earlier versions take the alias for a group, so they apply its rules too.
inline constexpr char kCallerHeader[] = "barnabas-caller-bin";
std::string ToHeader(const Caller& caller);
// Replaces these fields of `caller`. Error: INVALID_REQUEST.
absl::StatusOr<Caller> WithHeader(Caller caller, std::string_view header);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_CALLER_H_
