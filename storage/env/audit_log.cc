#include "storage/env/audit_log.h"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <climits>
#include <csignal>
#include <cstdint>
#include <cstring>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "glog/logging.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/text.h"

namespace barnabas::env {
namespace {

int OpenAuditFile(const std::string& path) {
  return open(path.c_str(),
              O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC | O_NONBLOCK, 0640);
}

void AddAuditField(const char* name, std::string_view value,
                   std::string& json) {
  if (value.empty()) return;
  absl::StrAppend(&json, ",\"", name, "\":",
                  JsonQuoted(ToUtf8(value.substr(0, AuditLog::kFieldBytesMax)),
                             JsonEscapes::kLogLine));
}

}  // namespace

absl::StatusOr<std::unique_ptr<AuditLog>> AuditLog::Open(
    int32_t node, const std::string& path) {
  if (!path.empty()) {
    const int descriptor = OpenAuditFile(path);
    if (descriptor < 0) {
      return MakeError(
          ErrorCode::kInvalidNodeFile,
          absl::StrCat("log.audit_file ", path,
                       " cannot be opened: ", std::strerror(errno)),
          "name a file in a folder that exists and that this user may write "
          "to");
    }
    close(descriptor);
  }
  return std::unique_ptr<AuditLog>(new AuditLog(node, path));
}

AuditLog::~AuditLog() {
  absl::Notification written;
  if (writer_.Run([&written] { written.Notify(); }))
    written.WaitForNotificationWithTimeout(absl::Seconds(1));
  stopping_ = true;
  writer_.Stop();
}

void AuditLog::Write(const AuditLine& line) {
  std::string json = absl::StrCat(
      "{\"time\":\"",
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", line.time, absl::UTCTimeZone()),
      "\",\"node\":", node_);
  AddAuditField("event", line.event, json);
  AddAuditField("principal", line.principal, json);
  AddAuditField("address", line.address, json);
  AddAuditField("call", line.call, json);
  AddAuditField("operation", line.operation, json);
  AddAuditField("resource", line.resource, json);
  AddAuditField("outcome", line.outcome, json);
  AddAuditField("rule", line.rule, json);
  AddAuditField("detail", line.detail, json);
  AddAuditField("request_id", line.request_id, json);
  if (line.count.has_value())
    absl::StrAppend(&json, ",\"count\":", *line.count);
  if (line.metadata_version.has_value())
    absl::StrAppend(&json, ",\"metadata_version\":", *line.metadata_version);
  json += "}\n";
  if (!writer_.Run([this, json = std::move(json)] {
        Append(cut_ ? "\n" + json : json);
      }))
    ++dropped_;
}

void AuditLog::Append(std::string_view text) {
  constexpr int kStopLookMs = 100;
  sigset_t closed_pipe;
  sigemptyset(&closed_pipe);
  sigaddset(&closed_pipe, SIGPIPE);
  pthread_sigmask(SIG_BLOCK, &closed_pipe, nullptr);
  pollfd output{path_.empty() ? STDOUT_FILENO : OpenAuditFile(path_), POLLOUT,
                0};
  while (output.fd >= 0 && !text.empty() && !stopping_) {
    if (poll(&output, 1, kStopLookMs) <= 0) continue;
    // A pipe that is ready takes this much without blocking.
    const ssize_t written =
        write(output.fd, text.data(), std::min<size_t>(text.size(), PIPE_BUF));
    if (written < 0 && errno != EINTR && errno != EAGAIN) break;
    if (written <= 0) continue;
    text.remove_prefix(written);
    cut_ = !text.empty();
  }
  const int error = text.empty() || stopping_ ? 0 : errno;
  if (error_.exchange(error) != error && error != 0)
    LOG(WARNING) << "Audit lines are dropped: " << std::strerror(error) << ".";
  if (!text.empty()) ++dropped_;
  if (!path_.empty() && output.fd >= 0) close(output.fd);
}

std::string AuditLog::Fault() const {
  const int error = error_;
  if (error == 0 || path_.empty()) return "";
  return ToUtf8(absl::StrCat("drops audit lines, because it cannot write ",
                             path_, ": ", std::strerror(error)));
}

}  // namespace barnabas::env
