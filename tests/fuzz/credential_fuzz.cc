// Fuzzes SASL messages, authorization headers, tokens and key sets.
//
// The first byte selects the kind, and the rest is text. Nobody logs in without
// a secret, and signed claims give only valid names.

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "metadata/access/principal.h"
#include "tests/broker/authentication/login_fixture.h"
#include "tests/fuzz/fuzz_input.h"

namespace barnabas::fuzz {
namespace {

// Each line is a message, in which '$' is the nonce of the broker.
void FuzzSasl(broker::LoginFixture& logins, const char* mechanism,
              const std::string& text) {
  logins.Begin(mechanism);
  std::string nonce;
  for (const auto line : absl::StrSplit(text, absl::MaxSplits('\n', 2))) {
    const auto step =
        logins.Continue(absl::StrReplaceAll(line, {{"$", nonce}}));
    if (absl::IsUnauthenticated(step.status())) continue;
    if (!step.ok() || step->login.has_value()) Die("a login needs a secret");
    nonce = step->reply.substr(0, step->reply.find(','));
  }
}

void FuzzClaims(const broker::LoginFixture& logins, const std::string& text) {
  const auto token = credentials::SignToken(logins.key.private_jwk, text);
  const auto login = logins.Bearer(token.value_or(""));
  if (!login.ok()) return;
  if (!access::CheckRoleMember(login->principal).ok()) Die("users are valid");
  for (const std::string& group : login->groups) {
    if (!access::CheckRoleMember(group).ok()) Die("groups are valid");
  }
}

// The lines are a key set, a header and a signature.
void FuzzSignature(const std::string& text) {
  std::vector<std::string> lines =
      absl::StrSplit(text, absl::MaxSplits('\n', 2));
  lines.resize(3);
  const auto keys = credentials::ParseKeySet(lines[0]);
  const auto token =
      credentials::Token::Parse(absl::WebSafeBase64Escape(lines[1]) + ".e30." +
                                absl::WebSafeBase64Escape(lines[2]));
  if (!keys.ok() || !token.ok()) return;
  for (const credentials::PublicKey& key : *keys) {
    if (token->IsSignedBy(key)) Die("a signature needs the private key");
  }
}

struct SecretLogins : broker::LoginFixture {
  SecretLogins() { SetPassword("alice", credentials::RandomBytes(32)); }
};

void FuzzCredential(char kind, const std::string& text) {
  static SecretLogins logins;
  switch (kind) {
    case 'P':
      return FuzzSasl(logins, "PLAIN", text);
    case '2':
      return FuzzSasl(logins, "SCRAM-SHA-256", text);
    case '5':
      return FuzzSasl(logins, "SCRAM-SHA-512", text);
    case 'O':
      return FuzzSasl(logins, "OAUTHBEARER", text);
    case 'C':
      return FuzzClaims(logins, text);
    case 'S':
      return FuzzSignature(text);
    default:
      if (logins.Send(text).get().ok()) Die("a call needs a secret");
  }
}

}  // namespace
}  // namespace barnabas::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  barnabas::fuzz::FuzzInput input(data, size);
  const char kind = input.Number<char>();
  barnabas::fuzz::FuzzCredential(kind, std::string(input.Rest()));
  return 0;
}
