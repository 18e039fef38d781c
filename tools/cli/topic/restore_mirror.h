// RestoreMirror: the temporary mirror with which `topic restore` fills a topic.
//
// While it exists, the topic refuses producers and applies no retention, and
// sweeps keep the restore point. It is also the only record of an interrupted
// restore. Its calls block.
#ifndef BARNABAS_TOOLS_CLI_TOPIC_RESTORE_MIRROR_H_
#define BARNABAS_TOOLS_CLI_TOPIC_RESTORE_MIRROR_H_

#include <cstdint>
#include <future>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "barnabas/v1/mirrors.pb.h"
#include "client/admin/mirror_admin.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

class RestoreMirror {
 public:
  RestoreMirror(const Session* session, const client::ClientOptions& options,
                std::string topic);
  ~RestoreMirror() { EndHeartbeats(); }

  client::MirrorAdmin& admin() { return admin_; }
  // It is also valid as the name of a topic.
  const std::string& name() const { return name_; }

  // Reads the mirror, which need not exist.
  absl::Status Refresh();
  // Like Refresh, but fails if another command still restores the topic.
  absl::Status AwaitOtherCommand();
  // These two are set if Refresh has found the mirror with its topic.
  const std::optional<v1::DescribedMirrorTopic>& copy() const { return copy_; }
  int64_t point() const { return point_; }

  // Creates the mirror for this restore point, or takes the existing one.
  // Health then counts the restore as running, until Remove or the destructor.
  absl::Status Begin(int64_t point);
  // It sets the topic and its id, unless `change` names one. Several threads
  // may call it at once.
  absl::Status Change(v1::MirrorAction action,
                      v1::MirrorTopicChange change = {},
                      bool validate_only = false);
  absl::Status Remove();

 private:
  // Returns the first failure.
  absl::Status SendHeartbeats();
  void EndHeartbeats();

  const Session& session_;
  const std::string topic_;
  const std::string name_;
  client::MirrorAdmin admin_;

  bool exists_ = false;
  bool has_runner_ = false;
  std::optional<v1::DescribedMirrorTopic> copy_;
  int64_t point_ = 0;
  absl::Notification ended_;
  std::future<absl::Status> heartbeats_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_TOPIC_RESTORE_MIRROR_H_
