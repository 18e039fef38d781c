// AuditLog: writes audit events as lines of JSON.
//
// It has its own thread, so a blocked pipe or disk does not stop the node.
// Lines that do not fit into the queue or cannot be written are counted. The
// file is opened for each line, so it may be renamed at any time. Thread-safe.
#ifndef BARNABAS_STORAGE_ENV_AUDIT_LOG_H_
#define BARNABAS_STORAGE_ENV_AUDIT_LOG_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "storage/env/thread_pool.h"

namespace barnabas::env {

// Empty fields are left out.
struct AuditLine {
  absl::Time time = absl::UnixEpoch();
  // "change", "access" or "login"
  std::string event = {};
  std::string principal = {};
  std::string address = {};
  std::string call = {};
  std::string operation = {};
  std::string resource = {};
  std::string outcome = {};
  std::string rule = {};
  std::string detail = {};
  std::string request_id = {};
  std::optional<int64_t> count = std::nullopt;
  std::optional<int64_t> metadata_version = std::nullopt;
};

class AuditLog {
 public:
  static constexpr size_t kLinesMax = 10'000;
  // Longer fields are cut.
  static constexpr size_t kFieldBytesMax = 1000;
  static constexpr char kFaultHint[] =
      "check the free space, the folder and the permissions; the node needs no "
      "restart";

  // An empty path means standard output. Error: INVALID_NODE_FILE.
  static absl::StatusOr<std::unique_ptr<AuditLog>> Open(
      int32_t node, const std::string& path);
  // Waits up to a second for the queued lines.
  ~AuditLog();

  void Write(const AuditLine& line);
  void CountDropped() { ++dropped_; }
  int64_t dropped() const { return dropped_; }
  // A sentence if the last write to the file has failed; otherwise empty.
  std::string Fault() const;

 private:
  AuditLog(int32_t node, std::string path)
      : node_(node), path_(std::move(path)) {}
  void Append(std::string_view text);

  const int32_t node_;
  const std::string path_;

  std::atomic<int64_t> dropped_ = 0;
  // The errno of the last line, or 0.
  std::atomic<int> error_ = 0;
  std::atomic<bool> stopping_ = false;
  // The last line is incomplete. Accessed by the writer only.
  bool cut_ = false;
  ThreadPool writer_{{"audit", 1, kLinesMax}};
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_AUDIT_LOG_H_
