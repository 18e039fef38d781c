#include "tools/cli/console/query_process.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sqlite3.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/cleanup/cleanup.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "storage/env/posix_file.h"
#include "tools/cli/console/memory_limit.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"
#include "tools/cli/frame/text_decoder.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/output/units.h"
#include "tools/cli/sql/topic_catalog.h"

namespace barnabas::cli {
namespace {

constexpr char kQueryCommand[] = "__console-query";
constexpr int kQuerySecondsMax = 60;
constexpr int64_t kQueryRowsMax = 10'000;
constexpr int64_t kQueryOutputBytesMax = 32 * kMiB;
constexpr int64_t kQueryMemoryBytesMax = 256 * kMiB;
constexpr size_t kQueryErrorBytesMax = 4 * kKiB;

absl::Status QueryMemoryError() {
  return MakeError(
      ErrorCode::kLimitExceeded,
      "the query is out of memory: the console gives each query 256 MiB",
      "select fewer or smaller values, or use barnabas sql, which has no "
      "limit");
}

// SQLite quotes whole values in some errors, and the console holds each line of
// the child in its own memory.
absl::Status ShownQueryError(const absl::Status& status) {
  if (status.message().size() > kQueryErrorBytesMax)
    return UsageError(
        absl::StrCat(status.message().substr(0, kQueryErrorBytesMax), "…"),
        HintOf(status));
  return AsStd(status.message()).ends_with("out of memory") ? QueryMemoryError()
                                                            : status;
}

// The texts of the options, by their names in the input of the child.
std::map<std::string, std::string*> TextsOf(client::ClientOptions& options) {
  return {{"ca", &options.tls.ca_file},
          {"certificate", &options.tls.certificate_file},
          {"key", &options.tls.key_file},
          {"serverName", &options.tls.server_name},
          {"user", &options.credentials.user},
          {"password", &options.credentials.password},
          {"tokenFile", &options.credentials.token_file},
          {"name", &options.client_name}};
}

absl::StatusOr<std::string> ChildInput(const ApiCall& call) {
  client::ClientOptions options = call.options;
  Tree input = Tree::Object();
  for (const auto& [name, text] : TextsOf(options))
    input.Add(name, Tree::Text(*text));
  if (options.credentials.token != nullptr) {
    ASSIGN_OR_RETURN(const std::string token, options.credentials.token());
    input.Add("token", Tree::Text(token));
  }
  input.Add("bootstrap", Tree::Text(absl::StrJoin(options.bootstrap, ",")))
      .Add("tls", Tree::Bool(options.tls.enabled))
      .Add("plaintext", Tree::Bool(options.credentials.allow_plaintext))
      .Add("timeout",
           Tree::Text(absl::StrCat(
               absl::ToInt64Milliseconds(options.request_timeout), "ms")))
      .Add("statement", Tree::Text(call.Field("statement")));
  return ToJson(input, false);
}

std::string InputText(const Tree& input, const std::string& name) {
  const Tree* const found = input.Find(name);
  return found == nullptr ? "" : found->text;
}

absl::StatusOr<client::ClientOptions> ChildOptions(const Tree& input) {
  client::ClientOptions options;
  for (const auto& [name, text] : TextsOf(options))
    *text = InputText(input, name);
  options.bootstrap = absl::StrSplit(InputText(input, "bootstrap"), ',');
  options.tls.enabled = InputText(input, "tls") == "true";
  options.credentials.allow_plaintext = InputText(input, "plaintext") == "true";
  if (input.Find("token") != nullptr)
    options.credentials.token = [token = InputText(input, "token")] {
      return token;
    };
  ASSIGN_OR_RETURN(options.request_timeout,
                   ParseDuration(InputText(input, "timeout")));
  return options;
}

// Numbers are lists with one text, so that the page does not round them.
std::string CellsLine(const char* kind, int count,
                      absl::FunctionRef<SqlValue(int)> cell) {
  std::string json;
  std::string csv;
  for (int i = 0; i < count; ++i) {
    const SqlValue value = cell(i);
    const std::string text =
        value.is_null() ? "null" : JsonQuoted(value.Plain());
    absl::StrAppend(&json, i > 0 ? "," : "",
                    value.is_number() ? "[" + text + "]" : text);
    absl::StrAppend(&csv, i > 0 ? "," : "", value.Csv());
  }
  return absl::StrCat("{\"", kind, "\":[", json, "],\"csv\":", JsonQuoted(csv),
                      "}\n");
}

absl::Status PrintQuery(const SqlAccess& access, const std::string& script,
                        TextSink& out) {
  ASSIGN_OR_RETURN(const auto statements, SplitStatements(script));
  if (statements.size() != 1)
    return UsageError("the console runs exactly one statement",
                      "write SELECT * FROM TOPIC LIMIT 10");
  ASSIGN_OR_RETURN(const auto database, Database::Open(""));
  ASSIGN_OR_RETURN(
      const auto catalog,
      TopicCatalog::Open(
          database.get(),
          {TopicCatalog::Mode::kQuery, access, {}, /*restricted=*/true}));
  ASSIGN_OR_RETURN(Statement row, catalog->Prepare(statements[0]));
  const std::vector<std::string> names = row.ColumnNames();
  const int count = static_cast<int>(names.size());
  out.Write(CellsLine("columns", count,
                      [&](int i) { return SqlValue::Text(names[i]); }));
  for (int64_t rows = 0, bytes = 0;; ++rows) {
    ASSIGN_OR_RETURN(const bool more, row.Step());
    if (!more) break;
    int64_t row_bytes = 0;
    for (int i = 0; i < count; ++i) row_bytes += 8 + std::ssize(row[i].bytes);
    bytes += row_bytes;
    if (rows == kQueryRowsMax || bytes > kQueryOutputBytesMax ||
        row_bytes > 2 * kMiB) {
      access.warn(absl::StrCat("the result is cut after ", CountText(rows),
                               " rows: the console shows 10,000 rows, 32 MiB, "
                               "and 2 MiB in a row; the command prints all"));
      break;
    }
    out.Write(CellsLine("row", count, [&](int i) { return row[i]; }));
  }
  catalog->ReportRecords();
  return absl::OkStatus();
}

absl::Status RunQueryChild(Session& session) {
  ASSIGN_OR_RETURN(const std::string text, ReadTextFile("-"));
  ASSIGN_OR_RETURN(const Tree input, ParseJson(text));
  // These signals end the child, also if the console has gone.
  alarm(kQuerySecondsMax);
  const rlimit file_bytes = {1024 * kMiB, 1024 * kMiB};
  // It fails only if the limit is lower already.
  setrlimit(RLIMIT_FSIZE, &file_bytes);
  // This limit also holds where LimitProcessMemory has no effect.
  sqlite3_hard_heap_limit64(kQueryMemoryBytesMax);
  TextSink& out = session.out();
  int64_t read = 0;
  const auto report = [&](const char* done) {
    out.Write(absl::StrCat("{\"progress\":{\"read\":\"", read,
                           "\",\"done\":", done, "}}\n"));
    return out.Flush();
  };
  SqlAccess access;
  ASSIGN_OR_RETURN(access.reading.client, ChildOptions(input));
  access.schemas = std::make_shared<SchemaCache>(access.reading.client);
  ASSIGN_OR_RETURN(access.admin, client::Admin::Create(access.reading.client));
  RETURN_IF_ERROR(LimitProcessMemory(kQueryMemoryBytesMax));
  access.warn = access.reading.on_deleted = [&](const std::string& message) {
    out.Write(absl::StrCat("{\"notice\":", JsonQuoted(ToUtf8(message)), "}\n"));
  };
  absl::Duration report_at;
  access.on_read = [&](int64_t records) {
    read += records;
    if (session.clock().Monotonic() < report_at) return absl::OkStatus();
    report_at = session.clock().Monotonic() + absl::Milliseconds(200);
    return report("false");
  };
  RETURN_IF_ERROR(PrintQuery(access, InputText(input, "statement"), out));
  return report("true");
}

absl::StatusOr<pid_t> SpawnQuery(const std::string& input, int output) {
  // Unlike a pipe, this file takes the whole input before the child reads.
  const int file = memfd_create("query", MFD_CLOEXEC);
  const absl::Cleanup close_file = [file] { close(file); };
  if (file < 0 || pwrite(file, input.data(), input.size(), 0) != input.size())
    return env::PosixError(errno, "write", "the input of the query");
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, file, STDIN_FILENO);
  posix_spawn_file_actions_adddup2(&actions, output, STDOUT_FILENO);
  posix_spawn_file_actions_addclosefrom_np(&actions, STDERR_FILENO + 1);
  const char* const words[] = {"barnabas", kQueryCommand, nullptr};
  pid_t child = 0;
  const int fault = posix_spawn(&child, "/proc/self/exe", &actions, nullptr,
                                const_cast<char* const*>(words), environ);
  posix_spawn_file_actions_destroy(&actions);
  if (fault != 0)
    return env::PosixError(fault, "start", "the process of the query");
  return child;
}

// Relays whole lines, so that an error can follow them.
absl::Status RelayLines(int source, rpc::WebReply& reply) {
  std::string partial;
  std::array<char, 64 * kKiB> buffer;
  while (true) {
    pollfd readable{source, POLLIN, 0};
    if (poll(&readable, 1, 300) <= 0) {
      // Shows whether the client still waits.
      RETURN_IF_ERROR(reply.Write("\n"));
      continue;
    }
    const ssize_t size = read(source, buffer.data(), buffer.size());
    if (size < 0)
      return env::PosixError(errno, "read", "the output of the query");
    if (size == 0) return absl::OkStatus();
    const std::string_view piece(buffer.data(), size);
    const size_t whole = piece.rfind('\n') + 1;
    if (whole > 0)
      RETURN_IF_ERROR(reply.Write(
          std::exchange(partial, "").append(piece.substr(0, whole))));
    partial.append(piece.substr(whole));
  }
}

}  // namespace

absl::Status RunQueryProcess(const ApiCall& call) {
  ASSIGN_OR_RETURN(const std::string input, ChildInput(call));
  std::array<int, 2> ends;
  if (pipe2(ends.data(), O_CLOEXEC) != 0)
    return env::PosixError(errno, "create", "a pipe");
  const absl::Cleanup close_pipe = [&ends] { close(ends[0]); };
  const absl::StatusOr<pid_t> child = SpawnQuery(input, ends[1]);
  close(ends[1]);
  RETURN_IF_ERROR(child.status());
  const absl::Status relayed = RelayLines(ends[0], call.reply);
  if (!relayed.ok()) kill(*child, SIGKILL);
  int outcome = 0;
  while (waitpid(*child, &outcome, 0) < 0 && errno == EINTR) continue;
  if (!relayed.ok() || outcome == 0) return relayed;
  if (WIFEXITED(outcome) && WEXITSTATUS(outcome) == kOutOfMemoryExitCode)
    return QueryMemoryError();
  const int signal = WIFSIGNALED(outcome) ? WTERMSIG(outcome) : 0;
  return MakeError(
      ErrorCode::kLimitExceeded,
      signal == SIGALRM ? "the query has taken more than 60 s"
      : signal == SIGXFSZ
          ? "the query needs a temporary file of more than 1 GiB"
          : absl::StrCat("the process of the query has ended with status ",
                         outcome),
      "add a condition on _time or _offset, or use barnabas sql");
}

Command ConsoleQueryCommand() {
  return {.name = kQueryCommand, .run = [](Session& session) {
            const absl::Status status = RunQueryChild(session);
            if (!status.ok())
              session.out().Write(StatusLine("error", ShownQueryError(status)));
            return absl::OkStatus();
          }};
}

}  // namespace barnabas::cli
