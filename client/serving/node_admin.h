// NodeAdminService: barnabas.v1.NodeAdmin, the administration of a single node.
//
// It reads and changes log levels at runtime. A change with for_ms is reverted
// after this time, unless a later change replaced it. The owner provides the
// disk use. Verbosity is 0 to 9, for_ms up to 24 hours. gRPC's threads call it
// and timers run on `loop`; a mutex protects the state.
//
// Errors: INVALID_SETTING; LIMIT_EXCEEDED (modules); UNSUPPORTED_FEATURE for
// the disk use of a node without partitions.
#ifndef BARNABAS_CLIENT_SERVING_NODE_ADMIN_H_
#define BARNABAS_CLIENT_SERVING_NODE_ADMIN_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "barnabas/v1/node_admin.grpc.pb.h"
#include "storage/env/event_loop.h"
#include "storage/env/logging.h"

namespace barnabas::rpc {

class NodeAdminService final : public v1::NodeAdmin::CallbackService {
 public:
  using LogDirs = std::function<absl::StatusOr<v1::DescribeLogDirsResponse>(
      const grpc::CallbackServerContext&, const v1::DescribeLogDirsRequest&)>;

  // Both must outlive the service, and the loop must be stopped before the
  // service is destroyed. `log_dirs` may be empty for a node without
  // partitions.
  NodeAdminService(env::LogLevels* levels, env::EventLoop* loop,
                   LogDirs log_dirs);

  grpc::ServerUnaryReactor* GetLogLevels(
      grpc::CallbackServerContext* context,
      const v1::GetLogLevelsRequest* request,
      v1::GetLogLevelsResponse* response) override;
  grpc::ServerUnaryReactor* SetLogLevel(
      grpc::CallbackServerContext* context,
      const v1::SetLogLevelRequest* request,
      v1::SetLogLevelResponse* response) override;
  grpc::ServerUnaryReactor* DescribeLogDirs(
      grpc::CallbackServerContext* context,
      const v1::DescribeLogDirsRequest* request,
      v1::DescribeLogDirsResponse* response) override;

 private:
  // A change that will be reverted. The key is "" for the severity, and "v:"
  // with the module for a verbosity.
  struct Pending {
    env::TimerId timer = 0;
    env::LogSeverity severity = env::LogSeverity::kInfo;
    int32_t verbosity = 0;
  };

  absl::Status Change(const v1::SetLogLevelRequest& request);
  absl::Status ChangeSeverity(env::LogSeverity severity, int64_t for_ms);
  absl::Status ChangeVerbosity(const std::string& module, int32_t verbosity,
                               int64_t for_ms);
  // Stores the state to restore. Only the first of several changes counts.
  void Remember(const std::string& key, Pending before, int64_t for_ms)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Revert(const std::string& key);

  env::LogLevels* const levels_;
  env::EventLoop* const loop_;
  const LogDirs log_dirs_;

  absl::Mutex mutex_;
  std::map<std::string, Pending> pending_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_NODE_ADMIN_H_
