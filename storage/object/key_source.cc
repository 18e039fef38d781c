#include "storage/object/key_source.h"

#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "storage/object/bucket_address.h"
#include "storage/object/key_formats.h"
#include "storage/object/responses.h"

namespace barnabas::object {
namespace {

constexpr size_t kKeyFileBytesMax = 64 * kKiB;

using SharedOptions = std::shared_ptr<const KeySourceOptions>;

std::string Variable(const SharedOptions& options, const char* name,
                     const std::string& otherwise = "") {
  const auto found = options->environment.find(name);
  return found == options->environment.end() || found->second.empty()
             ? otherwise
             : found->second;
}

absl::StatusOr<std::string> Required(const SharedOptions& options,
                                     const char* name) {
  if (std::string value = Variable(options, name); !value.empty()) return value;
  return MakeError(ErrorCode::kInvalidNodeFile,
                   absl::StrCat("remote.credentials is ", options->name,
                                ", but the variable ", name, " is not set"),
                   "set it for this process, or name another source");
}

absl::StatusOr<std::string> ReadSecret(const SharedOptions& options,
                                       const std::string& path) {
  std::string text(kKeyFileBytesMax + 1, '\0');
  const auto file = options->files->Open(path, env::OpenMode::kRead);
  const auto size =
      file.ok() ? (*file)->ReadAt(0, text.size(), text.data()) : file.status();
  if (!size.ok() || *size > kKeyFileBytesMax) {
    return MakeError(ErrorCode::kRemoteUnavailable,
                     size.ok() ? absl::StrCat(path, " has more than ",
                                              kKeyFileBytesMax, " bytes")
                               : std::string(size.status().message()),
                     "check the path, and that this process may read the file");
  }
  return std::string(absl::StripAsciiWhitespace({text.data(), *size}));
}

// Passes the body of a successful response to `next`, and an error to `done`.
void Ask(const SharedOptions& options, const HttpRequest& request,
         const char* hint, const KeyFound& done,
         const std::function<void(const std::string&)>& next) {
  for (const auto& [name, value] : request.headers) {
    if (!IsHeaderValue(value))
      return done(MakeError(ErrorCode::kRemoteUnavailable,
                            "the token is not one line of ASCII", hint));
  }
  options->http->Send(
      request, [=, origin = request.origin](
                   const absl::StatusOr<HttpResponse>& response) {
        options->loop->PostAlways([=] {
          if (!response.ok()) return done(WithHint(response.status(), hint));
          if (response->status != 200)
            return done(WithHint(
                WithContext(ParseRefusal(*response).status, origin), hint));
          next(std::string(absl::StripAsciiWhitespace(response->body)));
        });
      });
}

KeySource FromFile(const SharedOptions& options, const std::string& path) {
  return [=](const KeyFound& done) {
    const auto text = ReadSecret(options, path);
    done(text.ok()
             ? ParseKeyFile(*text, Variable(options, "AWS_PROFILE", "default"))
             : text.status());
  };
}

absl::StatusOr<KeySource> FromEnvironment(const SharedOptions& options) {
  AccessKey key;
  ASSIGN_OR_RETURN(key.id, Required(options, "AWS_ACCESS_KEY_ID"));
  ASSIGN_OR_RETURN(key.secret, Required(options, "AWS_SECRET_ACCESS_KEY"));
  key.token = Variable(options, "AWS_SESSION_TOKEN");
  return [key](const KeyFound& done) { done(CheckKey(key)); };
}

absl::StatusOr<KeySource> FromWebIdentity(const SharedOptions& options) {
  ASSIGN_OR_RETURN(const std::string role, Required(options, "AWS_ROLE_ARN"));
  ASSIGN_OR_RETURN(const std::string path,
                   Required(options, "AWS_WEB_IDENTITY_TOKEN_FILE"));
  constexpr char kAddress[] = "AWS_ENDPOINT_URL_STS";
  ASSIGN_OR_RETURN(
      const HttpRequest root,
      RequestFor(Variable(options, kAddress,
                          "https://" + AwsHost("sts", options->region)),
                 kAddress));
  return [=](const KeyFound& done) {
    const auto token = ReadSecret(options, path);
    if (!token.ok()) return done(token.status());
    HttpRequest request = root;
    request.method = "POST";
    request.headers["content-type"] = "application/x-www-form-urlencoded";
    request.body = std::make_shared<std::string>(
        EncodeQuery({{"Action", "AssumeRoleWithWebIdentity"},
                     {"RoleArn", role},
                     {"RoleSessionName",
                      Variable(options, "AWS_ROLE_SESSION_NAME", "barnabas")},
                     {"Version", "2011-06-15"},
                     {"WebIdentityToken", *token}}));
    Ask(options, request,
        "check that the token service is reachable, and that the role trusts "
        "this service account",
        done, [done](const std::string& body) { done(ParseKeyXml(body)); });
  };
}

// Whether a token that is sent to `origin` is encrypted or stays on this host.
bool ProtectsToken(const std::string& origin) {
  for (const char* host : {"127.0.0.1", "localhost", "[::1]", "169.254.170.2",
                           "169.254.170.23", "[fd00:ec2::23]"}) {
    if ((origin + ":").starts_with(absl::StrCat("http://", host, ":")))
      return true;
  }
  return origin.starts_with("https://");
}

absl::StatusOr<KeySource> FromContainer(const SharedOptions& options) {
  const char* address = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
  std::string url = "http://169.254.170.2" + Variable(options, address);
  if (Variable(options, address).empty()) {
    address = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
    ASSIGN_OR_RETURN(url, Required(options, address));
  }
  ASSIGN_OR_RETURN(const HttpRequest root, RequestFor(url, address));
  if (!ProtectsToken(root.origin)) {
    return MakeError(
        ErrorCode::kInvalidNodeFile,
        absl::StrCat(address,
                     " would send secrets to another host without TLS"),
        "use https, or the address of the local agent");
  }
  return [=](const KeyFound& done) {
    const std::string path =
        Variable(options, "AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE");
    const auto token =
        path.empty() ? Variable(options, "AWS_CONTAINER_AUTHORIZATION_TOKEN")
                     : ReadSecret(options, path);
    if (!token.ok()) return done(token.status());
    HttpRequest request = root;
    request.bypasses_proxy = true;
    if (!token->empty()) request.headers["authorization"] = *token;
    Ask(options, request,
        "check that the agent runs, and that the task or pod has a role", done,
        [done](const std::string& body) { done(ParseKeyJson(body)); });
  };
}

absl::StatusOr<KeySource> FromInstance(const SharedOptions& options) {
  constexpr char kAddress[] = "AWS_EC2_METADATA_SERVICE_ENDPOINT";
  const char* const hint =
      "check that the instance has a role; in a container, its metadata "
      "service needs a hop limit of 2";
  ASSIGN_OR_RETURN(
      HttpRequest login,
      RequestFor(Variable(options, kAddress, "http://169.254.169.254"),
                 kAddress));
  const std::string base =
      login.path.ends_with('/') ? login.path : login.path + "/";
  login.method = "PUT";
  login.bypasses_proxy = true;
  login.path = base + "latest/api/token";
  login.headers["x-aws-ec2-metadata-token-ttl-seconds"] = "300";
  login.body = std::make_shared<std::string>();
  return [=](const KeyFound& done) {
    Ask(options, login, hint, done, [=](const std::string& token) {
      const HttpRequest roles{
          .origin = login.origin,
          .path = base + "latest/meta-data/iam/security-credentials/",
          .headers = {{"x-aws-ec2-metadata-token", token}},
          .bypasses_proxy = true};
      Ask(options, roles, hint, done, [=](const std::string& role) {
        HttpRequest request = roles;
        request.path += role;
        Ask(options, request, hint, done,
            [done](const std::string& body) { done(ParseKeyJson(body)); });
      });
    });
  };
}

absl::StatusOr<KeySource> NamedSource(const SharedOptions& options) {
  const std::string& name = options->name;
  if (name.starts_with("file:") && name != "file:")
    return FromFile(options, name.substr(5));
  if (name == "environment") return FromEnvironment(options);
  if (name == "web_identity") return FromWebIdentity(options);
  if (name == "container") return FromContainer(options);
  if (name == "instance") return FromInstance(options);
  // The value is not repeated, because it may be the key itself.
  return MakeError(
      ErrorCode::kInvalidNodeFile, "remote.credentials does not name a source",
      "set it to file:PATH, environment, web_identity, container or instance");
}

}  // namespace

absl::StatusOr<KeySource> MakeKeySource(const KeySourceOptions& options) {
  ASSIGN_OR_RETURN(const KeySource source,
                   NamedSource(std::make_shared<KeySourceOptions>(options)));
  return
      [source, context = "no key from " + options.name](const KeyFound& done) {
        source([=](const absl::StatusOr<AccessKey>& key) {
          done(key.ok() ? key : WithContext(key.status(), context));
        });
      };
}

}  // namespace barnabas::object
