#include "client/credentials.h"

#include <glog/logging.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "storage/env/system_clock.h"
#include "storage/env/tls/certificate.h"

namespace barnabas::client {
namespace {

constexpr char kAuthorizationHeader[] = "authorization";
// The limits of brokers.
constexpr size_t kSentTokenBytesMax = size_t{12} * 1024;
constexpr size_t kSentPasswordBytesMax = 1024;
constexpr absl::Duration kTokenReadInterval = absl::Milliseconds(10);
constexpr int kTokenReadsAtOnce = 100;
constexpr char kOnlyToken[] =
    "give only the token, for example the output of jq -r .access_token";

absl::Status BadCredentials(const std::string& message,
                            const std::string& hint) {
  return MakeError(ErrorCode::kUnauthenticated, message, hint);
}

// Other names are not resolved, because gRPC may get another answer.
bool IsLoopbackEndpoint(const std::string& endpoint) {
  const std::string host =
      absl::AsciiStrToLower(endpoint.substr(0, endpoint.rfind(':')));
  if (host == "localhost" || host == "[::1]") return true;
  const std::vector<std::string> parts = absl::StrSplit(host, '.');
  return parts.size() == 4 && parts[0] == "127" &&
         std::all_of(parts.begin(), parts.end(), [](const std::string& part) {
           uint32_t number = 0;
           return absl::SimpleAtoi(part, &number) && number <= UINT8_MAX &&
                  absl::StrCat(number) == part;
         });
}

absl::Status CheckMaySendSecret(const ClientOptions& options,
                                const std::string& endpoint) {
  if (options.tls.used() || options.credentials.allow_plaintext ||
      IsLoopbackEndpoint(endpoint))
    return absl::OkStatus();
  return BadCredentials(
      absl::StrCat("the password or token was not sent to ", endpoint,
                   ", because the connection has no TLS"),
      "use TLS; in a trusted network, add --allow-plaintext or set "
      "credentials.allow_plaintext");
}

// Thread-safe.
class TokenFile {
 public:
  explicit TokenFile(std::string path) : path_(std::move(path)) {}

  // Returns the last token while the file is unusable, because a program that
  // renews it may empty or remove it first.
  absl::StatusOr<std::string> Current() {
    {
      const absl::MutexLock lock(&mutex_);
      if (!TakeRead() && usable_) return last_;
    }
    // Concurrent calls do not wait for each other's system calls.
    const absl::StatusOr<tls::PemFile> file = tls::ReadPemFile(path_);
    const absl::MutexLock lock(&mutex_);
    if (file.ok() && usable_ && file->text == last_text_) return last_;
    absl::StatusOr<std::string> token = TokenOf(file);
    if (token.ok()) {
      last_ = *token;
      last_text_ = file->text;
    }
    if (last_.empty()) return token;
    LOG_IF(WARNING, !token.ok() && usable_)
        << "The last token stays in use: " << token.status().message();
    usable_ = token.ok();
    return last_;
  }

 private:
  // Reading the file would cost a busy client 7 % of its calls.
  bool TakeRead() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    const absl::Duration now = clock_.Monotonic();
    if (read_until_ > now + kTokenReadsAtOnce * kTokenReadInterval)
      return false;
    read_until_ = std::max(read_until_, now) + kTokenReadInterval;
    return true;
  }

  absl::StatusOr<std::string> TokenOf(
      const absl::StatusOr<tls::PemFile>& file) const {
    if (file.ok()) return ParseToken(file->text, "the token file " + path_);
    // Every JWT begins like this, and the message must not show one.
    if (path_.starts_with("eyJ"))
      return BadCredentials(
          "a token is given instead of the path of a token file",
          "save the token in a file, and name that file");
    return BadCredentials(
        absl::StrCat("the token file ", file.status().message()),
        "name a readable file that contains the token");
  }

  const std::string path_;
  const env::SystemClock clock_;

  absl::Mutex mutex_;
  std::string last_ ABSL_GUARDED_BY(mutex_);
  // The text that `last_` was parsed from.
  std::string last_text_ ABSL_GUARDED_BY(mutex_);
  bool usable_ ABSL_GUARDED_BY(mutex_) = false;
  // When the reads so far would end at the permitted rate.
  absl::Duration read_until_ ABSL_GUARDED_BY(mutex_);
};

absl::Status CheckCredentials(const Credentials& given) {
  const bool kinds[] = {!given.user.empty(), !given.token_file.empty(),
                        given.token != nullptr, given.node_id.has_value()};
  if (std::ranges::count(kinds, true) > 1)
    return BadCredentials(
        "the client has several kinds of credentials",
        "set only one of user, token_file, token and node_id");
  if (given.user.empty() != given.password.empty())
    return BadCredentials("only one of the user and the password is given",
                          "give both, or neither");
  if (absl::StrContains(given.user, ':'))
    return BadCredentials(
        "the name of the user contains ':'",
        "give the name without \"User:\" and without the password");
  const size_t limit =
      given.user == "token" ? kSentTokenBytesMax : kSentPasswordBytesMax;
  if (given.password.size() > limit)
    return BadCredentials(
        absl::StrCat("the password is longer than ", limit, " bytes"),
        "give only the password");
  return absl::OkStatus();
}

absl::StatusOr<rpc::CallHeader> HeaderOf(const ClientOptions& options,
                                         const std::string& endpoint) {
  const Credentials& given = options.credentials;
  if (given.node_id.has_value()) return NodeHeader(*given.node_id);
  if (given.token == nullptr) {
    RETURN_IF_ERROR(CheckMaySendSecret(options, endpoint));
    return rpc::CallHeader{
        kAuthorizationHeader,
        "Basic " + absl::Base64Escape(given.user + ":" + given.password)};
  }
  const absl::StatusOr<std::string> token = given.token();
  if (token.ok() && !given.token_file.empty()) {
    // TokenFile has parsed it.
    RETURN_IF_ERROR(CheckMaySendSecret(options, endpoint));
    return rpc::CallHeader{kAuthorizationHeader, "Bearer " + *token};
  }
  if (token.ok()) return TokenHeader(options, endpoint, *token);
  const bool temporary = absl::IsUnavailable(token.status()) ||
                         absl::IsDeadlineExceeded(token.status());
  return MakeError(
      temporary ? ErrorCode::kCredentialsExpired : ErrorCode::kUnauthenticated,
      absl::StrCat("the token callback has failed: ", token.status().message()),
      "check the source of the tokens");
}

}  // namespace

absl::StatusOr<std::string> ParseToken(std::string text,
                                       const std::string& source) {
  // A token is ASCII, so UTF-16 only adds a mark and zeros.
  std::erase_if(text,
                [](char c) { return c == '\0' || c == '\r' || c == '\n'; });
  absl::string_view token = text;
  for (const char* mark : {"\xEF\xBB\xBF", "\xFF\xFE", "\xFE\xFF"})
    absl::ConsumePrefix(&token, mark);
  token = absl::StripAsciiWhitespace(token);
  if (token.size() >= 2 && token.front() == token.back() &&
      (token.front() == '"' || token.front() == '\''))
    token = token.substr(1, token.size() - 2);
  for (const absl::string_view word : {"authorization:", "bearer "}) {
    if (absl::StartsWithIgnoreCase(token, word))
      token = absl::StripAsciiWhitespace(token.substr(word.size()));
  }
  if (token.empty())
    return BadCredentials(source + " is empty",
                          "check the program that provides the token");
  if (token.size() > kSentTokenBytesMax)
    return BadCredentials(
        absl::StrCat(source, " has more than ", kSentTokenBytesMax, " bytes"),
        "ask the issuer for a token with fewer claims");
  // The characters of RFC 6750, section 2.1.
  const bool valid = std::all_of(token.begin(), token.end(), [](char c) {
    return absl::ascii_isalnum(c) || absl::StrContains("-._~+/=", c);
  });
  if (!valid)
    return BadCredentials(
        source + (token.front() == '{' ? " is JSON, not a token"
                                       : " has characters that no token has"),
        kOnlyToken);
  return std::string(token);
}

rpc::CallHeader NodeHeader(int32_t id) {
  return {"barnabas-caller-bin", absl::StrCat("Node:", id)};
}

absl::StatusOr<rpc::CallHeader> TokenHeader(const ClientOptions& options,
                                            const std::string& endpoint,
                                            const std::string& token) {
  RETURN_IF_ERROR(CheckMaySendSecret(options, endpoint));
  ASSIGN_OR_RETURN(const std::string parsed,
                   ParseToken(token, "the given token"));
  return rpc::CallHeader{kAuthorizationHeader, "Bearer " + parsed};
}

absl::StatusOr<rpc::ChannelPool::HeaderSource> HeaderSourceOf(
    const ClientOptions& options) {
  RETURN_IF_ERROR(CheckCredentials(options.credentials));
  ClientOptions own = options;
  Credentials& given = own.credentials;
  if (!given.token_file.empty()) {
    const auto file = std::make_shared<TokenFile>(given.token_file);
    RETURN_IF_ERROR(file->Current().status());
    given.token = [file] { return file->Current(); };
  }
  if (given.user.empty() && given.token == nullptr &&
      !given.node_id.has_value())
    return rpc::ChannelPool::HeaderSource();
  return rpc::ChannelPool::HeaderSource(
      [own = std::move(own)](const std::string& endpoint) {
        return HeaderOf(own, endpoint);
      });
}

}  // namespace barnabas::client
