#include "tools/cli/console/console_site.h"

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "client/admin/call_token.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/console/api_bridge.h"
#include "tools/cli/console/page_files.h"
#include "tools/cli/console/query_process.h"
#include "tools/cli/console/record_stream.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/rpc/method_table.h"

namespace barnabas::cli {
namespace {

constexpr size_t kReadsMax = 16;
constexpr size_t kReadsOfUserMax = 4;

int HttpStatusOf(const absl::Status& status) {
  if (absl::IsUnauthenticated(status)) return 401;
  if (absl::IsPermissionDenied(status)) return 403;
  if (absl::IsNotFound(status)) return 404;
  if (absl::IsResourceExhausted(status)) return 429;
  return absl::IsUnavailable(status) || absl::IsDeadlineExceeded(status) ? 503
                                                                         : 400;
}

const char* TypeOfFile(std::string_view name) {
  if (name.ends_with(".js")) return "text/javascript";
  if (name.ends_with(".css")) return "text/css";
  return name.ends_with(".svg") ? "image/svg+xml" : "text/html; charset=utf-8";
}

}  // namespace

absl::StatusOr<std::unique_ptr<ConsoleSite>> ConsoleSite::Create(
    Options options) {
  std::unique_ptr<ConsoleSite> site(new ConsoleSite(std::move(options)));
  const client::ClientOptions& client = site->options_.client;
  ASSIGN_OR_RETURN(site->admin_, client::Admin::Create(client));
  ASSIGN_OR_RETURN(site->raw_, client::RawClient::Create(client));
  ASSIGN_OR_RETURN(site->security_, client::SecurityAdmin::Create(client));
  if (!site->shared()) return site;
  const absl::Status checked = site->CheckedPrincipal().status();
  // Brokers may not tell the mode to an anonymous caller. Each request checks
  // it too.
  const bool anonymous = client.tls.certificate_file.empty() &&
                         client.credentials.user.empty() &&
                         client.credentials.token_file.empty();
  if (!anonymous ||
      !absl::StrContains(checked.message(), "the call has no credential"))
    RETURN_IF_ERROR(checked);
  return site;
}

void ConsoleSite::Handle(const rpc::WebRequest& request, rpc::WebReply& reply) {
  const absl::Status status = Route(request, reply);
  if (status.ok()) return;
  reply.SetHead(HttpStatusOf(status), "application/json");
  // It fails only if the client has left.
  reply.Write(StatusLine("error", status)).IgnoreError();
}

absl::Status ConsoleSite::Route(const rpc::WebRequest& request,
                                rpc::WebReply& reply) {
  const std::string local_path = options_.guard.LocalPath(request);
  absl::string_view path = local_path;
  // Probes use the address of the pod.
  if (path == "/livez") return reply.Write("{}\n");
  RETURN_IF_ERROR(options_.guard.CheckSite(request));
  if (absl::ConsumePrefix(&path, "/api/"))
    return CallApi(std::string(path), request, reply);
  if (path == "/mode")
    return reply.Write(
        ToJson(Tree::Object()
                   .Add("shared", Tree::Bool(shared()))
                   .Add("proxyPassword", Tree::Bool(HasProxyPassword(request))),
               false) +
        "\n");
  const std::string_view name =
      path.size() <= 1 ? "index.html" : AsStd(path.substr(1));
  if (PageFile(name).empty()) {
    reply.SetHead(404, "text/plain");
    return reply.Write(
        "The console has no such page. If a proxy serves it below a path, "
        "start it with --public-url and the whole address.\n");
  }
  reply.SetHead(200, TypeOfFile(name));
  return reply.Write(PageFile(name));
}

absl::Status ConsoleSite::CallApi(const std::string& name,
                                  const rpc::WebRequest& request,
                                  rpc::WebReply& reply) {
  ASSIGN_OR_RETURN(const std::string token, options_.guard.Identify(request));
  ApiCall call{*admin_, options_.client, reply};
  std::optional<client::CallToken> scope;
  std::string principal;
  if (shared()) {
    scope.emplace(token);
    call.options.credentials = {
        .token = [token] { return token; },
        .allow_plaintext = options_.client.credentials.allow_plaintext};
    // Somebody may have turned authorization off since the start.
    ASSIGN_OR_RETURN(principal, CheckedPrincipal());
  }
  if (name == "session") {
    Tree flags = Tree::List();
    for (const std::string& word : options_.flags)
      flags.items.push_back(Tree::Text(word));
    return reply.Write(
        ToJson(
            Tree::Object()
                .Add("changes", Tree::Bool(options_.changes))
                .Add("principal", Tree::Text(principal))
                .Add("cluster", Tree::Text(options_.client.bootstrap.front()))
                .Add("flags", flags),
            false) +
        "\n");
  }
  ASSIGN_OR_RETURN(const std::string_view body, CheckJson(request.body));
  RETURN_IF_ERROR(ForEachJsonItem(
      body, [&](const std::string& field, std::string_view value) {
        call.fields[field] = PlainJson(value);
        return call.fields.size() > 100
                   ? UsageError("the request has more than 100 fields")
                   : absl::OkStatus();
      }));
  if (name == "records")
    return RunRead(principal, [&] { return StreamRecords(call); });
  if (name == "sql")
    return RunRead(principal, [&] { return RunQueryProcess(call); });
  if (name == "schema-diff")
    return RunRead(principal, [&] { return CompareSchemas(call); });
  if (name == "deletions")
    return RunRead(principal,
                   [&] { return PreviewDeletions(request.body, call); });
  if (name == "produce") {
    RETURN_IF_ERROR(CheckMayChange());
    return RunRead(principal, [&] { return ProduceRecord(call); });
  }
  if (name == "encode") {
    RETURN_IF_ERROR(CheckMayChange());
    return RunRead(principal, [&] { return EncodeRecord(call); });
  }
  if (name == "redrive") {
    RETURN_IF_ERROR(CheckMayChange());
    return RunRead(principal, [&] { return RedriveLetters(call); });
  }
  ASSIGN_OR_RETURN(const auto* const method, FindPageMethod(name));
  if (Changes(*method)) RETURN_IF_ERROR(CheckMayChange());
  return CallMethod(*method, request.body, *raw_, call);
}

absl::StatusOr<std::string> ConsoleSite::CheckedPrincipal() {
  ASSIGN_OR_RETURN(const v1::WhoAmIResponse who, security_->WhoAmI({}));
  if (who.mode() == v1::AUTHORIZATION_MODE_ON) return who.principal();
  return MakeError(
      ErrorCode::kPermissionDenied,
      "a shared console needs authorization, or every user could do everything",
      "barnabas security authorization on");
}

absl::Status ConsoleSite::CheckMayChange() const {
  if (options_.changes) return absl::OkStatus();
  return MakeError(
      ErrorCode::kPermissionDenied, "this console only reads",
      shared() ? "use the command line, or start it with --allow-changes"
               : "start it without --read-only");
}

absl::Status ConsoleSite::RunRead(const std::string& principal,
                                  absl::FunctionRef<absl::Status()> read) {
  {
    const absl::MutexLock lock(&mutex_);
    const auto has_room = [&]() ABSL_SHARED_LOCKS_REQUIRED(mutex_) {
      return readers_.size() < kReadsMax &&
             (!shared() || readers_.count(principal) < kReadsOfUserMax);
    };
    // The read of a view that the user has just left ends within this time.
    if (!mutex_.AwaitWithTimeout(absl::Condition(&has_room), absl::Seconds(1)))
      return MakeError(ErrorCode::kOverloaded,
                       "the console runs at most 16 reads at a time, and a "
                       "shared one 4 for each user",
                       "stop a search or a live view, or try again later");
    readers_.insert(principal);
  }
  absl::Status status = read();
  const absl::MutexLock lock(&mutex_);
  readers_.erase(readers_.find(principal));
  return status;
}

}  // namespace barnabas::cli
