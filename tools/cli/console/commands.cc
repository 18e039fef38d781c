#include "tools/cli/console/commands.h"

#include <csignal>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "re2/re2.h"
#include "storage/env/allocator.h"
#include "storage/env/credentials/scram.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/posix_file.h"
#include "storage/env/tls/http_tls.h"
#include "tools/cli/console/console_site.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr int32_t kConsolePort = 9290;
// A second console goes down to this port, because a local cluster uses the
// higher ones.
constexpr int32_t kConsoleSparePort = 9270;

struct ConsoleFlags {
  std::string listen;
  std::vector<std::string> public_urls;
  std::string tls_folder;
  bool shared = false;
  bool behind_proxy = false;
  bool allow_changes = false;
  bool read_only = false;
};

absl::Status CheckModes(const ConsoleFlags& flags,
                        const rpc::WebServer::Options& web) {
  if (flags.allow_changes && flags.read_only)
    return UsageError("--allow-changes and --read-only exclude each other");
  if (flags.shared) {
    if (flags.behind_proxy || !flags.tls_folder.empty())
      return absl::OkStatus();
    return UsageError(
        "users send tokens to a shared console, so it needs TLS",
        "add --tls-folder DIR, or --behind-proxy if a proxy provides TLS");
  }
  if (flags.allow_changes || flags.behind_proxy)
    return UsageError("--allow-changes and --behind-proxy are for --shared",
                      "leave them out, or add --shared");
  ASSIGN_OR_RETURN(const auto address,
                   env::Resolve(web.host, web.port, /*to_listen=*/true));
  if (address.IsLoopback()) return absl::OkStatus();
  return UsageError(
      "a personal console has your rights, so it listens only on loopback",
      "use a tunnel (ssh -L 9290:127.0.0.1:9290 HOST), or add --shared");
}

absl::StatusOr<ConsoleSite::Options> SiteOptions(Session& session,
                                                 const ConsoleFlags& flags) {
  const GlobalFlags& global = session.flags();
  if (!global.node_file.empty())
    return UsageError(
        "the console cannot act as a node",
        "use a certificate, a password or a token instead of --node-file");
  ConsoleSite::Options options;
  ASSIGN_OR_RETURN(options.client, ClientOptionsFor(session));
  options.client.client_name = "barnabas-console";
  options.client.request_timeout = global.timeout.value_or(absl::Seconds(5));
  options.changes = flags.shared ? flags.allow_changes : !flags.read_only;
  for (const std::string& url : flags.public_urls)
    RETURN_IF_ERROR(options.guard.AddPublicUrl(url));
  if (flags.shared) return options;
  options.guard.key = HexText(credentials::RandomBytes(16));
  const auto pass = [&](const std::string& flag, const std::string& value) {
    if (!value.empty())
      options.flags.insert(options.flags.end(), {flag, value});
  };
  pass("--context", global.context);
  pass("-b", absl::StrJoin(global.bootstrap, ","));
  pass("--cacert", global.tls.ca_file);
  pass("--cert", global.tls.certificate_file);
  pass("--key", global.tls.key_file);
  pass("--server-name", global.tls.server_name);
  for (const LoginField& field : kLoginFields)
    pass(absl::StrCat("--", field.flag), global.login.*field.member);
  if (global.tls.enabled) options.flags.emplace_back("--tls");
  if (global.login.allow_plaintext)
    options.flags.emplace_back("--allow-plaintext");
  return options;
}

absl::StatusOr<std::shared_ptr<tls::CertificateSource>> OpenConsoleTls(
    const std::string& folder, absl::Time now) {
  tls::CertificateSource::Options options;
  options.certificate_file = folder + "/tls.crt";
  options.key_file = folder + "/tls.key";
  options.purpose.server = true;
  // A source needs CAs, although no browser sends a certificate.
  options.system_cas = !env::PosixFileSystem().Exists(folder + "/ca.crt");
  if (!options.system_cas) options.ca_paths = {folder};
  auto source = tls::CertificateSource::Open(options, now);
  if (source.ok()) return source;
  return UsageError(absl::StrCat("--tls-folder: ", source.status().message()),
                    HintOf(source.status()));
}

absl::StatusOr<std::unique_ptr<rpc::WebServer>> StartWeb(
    rpc::WebServer::Options web, bool any_port) {
  web.headers = {{"Content-Security-Policy",
                  // The hash permits the script in index.html.
                  "default-src 'self'; script-src 'self' "
                  "'sha256-9YzSHwjex0EQUud+TZwowLvV2/78iASwdpO8jKMs/s8='; "
                  "frame-ancestors 'none'; base-uri 'none'; "
                  "form-action 'none'; require-trusted-types-for 'script'"},
                 {"X-Content-Type-Options", "nosniff"},
                 {"Cross-Origin-Opener-Policy", "same-origin"},
                 // A proxy that compresses a stream holds its lines back.
                 {"Cache-Control", "no-store, no-transform"},
                 // Makes nginx pass streams on at once.
                 {"X-Accel-Buffering", "no"}};
  auto server = rpc::WebServer::Start(web);
  const auto is_taken = [&] {
    return !server.ok() && CodeOf(server.status()) == ErrorCode::kAddressInUse;
  };
  while (any_port && is_taken() && --web.port >= kConsoleSparePort)
    server = rpc::WebServer::Start(web);
  if (!server.ok())
    return WithHint(server.status(), "name another address with --listen");
  return server;
}

absl::Status RunConsole(Session& session, const ConsoleFlags& flags) {
  rpc::WebServer::Options web;
  web.host = "127.0.0.1";
  web.port = kConsolePort;
  if (!flags.listen.empty() &&
      (!RE2::FullMatch(flags.listen, R"((.*):(\d+))", &web.host, &web.port) ||
       web.port > UINT16_MAX))
    return UsageError("--listen takes HOST:PORT", "for example 127.0.0.1:9290");
  RETURN_IF_ERROR(CheckModes(flags, web));
  ASSIGN_OR_RETURN(ConsoleSite::Options options, SiteOptions(session, flags));
  const bool everywhere =
      web.host.empty() || web.host == "0.0.0.0" || web.host == "[::]";
  const std::string host =
      everywhere ? "localhost" : absl::AsciiStrToLower(web.host);
  options.guard.hosts.insert(host);
  std::shared_ptr<tls::CertificateSource> certificate;
  if (!flags.tls_folder.empty()) {
    ASSIGN_OR_RETURN(certificate,
                     OpenConsoleTls(flags.tls_folder, session.clock().Wall()));
    web.tls = tls::MakeHttpTls(certificate, /*client_certificates=*/false);
  }
  ASSIGN_OR_RETURN(const auto site, ConsoleSite::Create(options));
  web.handle = [&site](const rpc::WebRequest& request, rpc::WebReply& reply) {
    site->Handle(request, reply);
  };
  std::signal(SIGPIPE, SIG_IGN);
  session.interrupt().Arm();
  ASSIGN_OR_RETURN(const auto server, StartWeb(web, flags.listen.empty()));
  session.out().Write(absl::StrCat(
      web.tls == nullptr ? "http://" : "https://", host, ":", server->port(),
      flags.shared ? "/" : "/#key=", options.guard.key, "\n"));
  RETURN_IF_ERROR(session.out().Flush());
  session.PrintLine(absl::StrCat("open ",
                                 flags.shared && !flags.public_urls.empty()
                                     ? flags.public_urls.front()
                                     : "this address",
                                 " in a browser; Ctrl-C stops the console"));
  // It keeps running, because people open it when the cluster is down.
  ASSIGN_OR_RETURN(const auto admin, Connect(session, options.client));
  const absl::Status reached =
      Explained(session, admin->GetServerInfo().status());
  session.WarnOnce(std::string(reached.message()));
  while (!session.interrupt().WaitFor(absl::Seconds(2))) {
    env::TrimAllocator();
    if (certificate == nullptr) continue;
    certificate->Reload(session.clock().Wall());
    session.WarnOnce(std::string(certificate->fault().message()));
  }
  return absl::OkStatus();
}

}  // namespace

Command ConsoleCommand() {
  auto flags = std::make_shared<ConsoleFlags>();
  Command command{.name = "console",
                  .summary = "Show the cluster and its records in a browser"};
  command.details =
      "It prints an address with a key for this run, and acts with your "
      "rights.\nWith --shared, each user enters a token and acts with its "
      "rights.";
  command.flags = {
      {.names = "--listen",
       .value = "HOST:PORT",
       .help = "Default 127.0.0.1:9290, or a free port below.",
       .set = SetText(&flags->listen)},
      {.names = "--read-only",
       .help = "Refuse all changes.",
       .set = SetSwitch(&flags->read_only)},
      {.names = "--shared",
       .help = "Serve several users; authorization must be on.",
       .set = SetSwitch(&flags->shared)},
      {.names = "--allow-changes",
       .help = "With --shared: permit the changes that a user's ACLs allow.",
       .set = SetSwitch(&flags->allow_changes)},
      {.names = "--tls-folder",
       .value = "DIR",
       .help = "Serve HTTPS with tls.crt and tls.key of this folder.",
       .set = SetText(&flags->tls_folder),
       .completes = CompletionKind::kFile},
      {.names = "--behind-proxy",
       .help = "With --shared: a proxy provides HTTPS.",
       .set = SetSwitch(&flags->behind_proxy)},
      {.names = "--public-url",
       .value = "URL",
       .help = "An address that browsers use, with its path; may be repeated.",
       .set = AddText(&flags->public_urls)}};
  command.writes =
      Writes{.instead_of_dry_run = "--read-only refuses all changes"};
  command.run = [flags](Session& session) {
    return RunConsole(session, *flags);
  };
  return command;
}

}  // namespace barnabas::cli
