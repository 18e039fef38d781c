// DirectStore: uses the object store of a broker's node file, without a
// cluster.
//
// Its calls block. Errors are those of the node file and of the archive.
#ifndef BARNABAS_TOOLS_CLI_REMOTE_DIRECT_STORE_H_
#define BARNABAS_TOOLS_CLI_REMOTE_DIRECT_STORE_H_

#include <future>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "broker/archive/archive.h"
#include "broker/archive/configured_store.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

// Gives REMOTE_UNAVAILABLE the exit code 1, because it is no failure to reach
// the cluster.
absl::Status AsStoreRefusal(const absl::Status& status);

class DirectStore {
 public:
  static absl::StatusOr<std::unique_ptr<DirectStore>> Open(
      Session* session, const std::string& node_file);
  DirectStore(Session* session, std::unique_ptr<archive::ConfiguredStore> store)
      : session_(*session), store_(std::move(store)) {}
  ~DirectStore() {
    loop_->Stop();
    store_->Stop();
  }

  // Limits the wait for each later result.
  void set_timeout(absl::Duration timeout) { timeout_ = timeout; }

  // Calls a method of the archive, and waits for its result.
  template <typename Result, typename Method, typename... Arguments>
  Result Await(Method method, Arguments... arguments) {
    const auto promise = std::make_shared<std::promise<Result>>();
    std::future<Result> future = promise->get_future();
    loop_->PostAlways([=, this] {
      (archive_.*method)(arguments..., [promise](Result result) {
        promise->set_value(std::move(result));
      });
    });
    const absl::Duration began = session_.clock().Monotonic();
    while (future.wait_for(std::chrono::milliseconds(200)) !=
           std::future_status::ready) {
      if (absl::Status status = CheckWait(began); !status.ok()) return status;
    }
    return future.get();
  }
  absl::StatusOr<archive::Catalog> ReadCatalog() {
    return Await<absl::StatusOr<archive::Catalog>>(
        &archive::Archive::ReadCatalog, true);
  }
  absl::StatusOr<std::shared_ptr<const archive::Point>> LoadPoint(
      const std::string& name) {
    return Await<absl::StatusOr<std::shared_ptr<const archive::Point>>>(
        &archive::Archive::LoadPoint, name);
  }

 private:
  // Returns an error after an interrupt, or when the timeout has passed.
  absl::Status CheckWait(absl::Duration began) const;

  Session& session_;
  const std::unique_ptr<archive::ConfiguredStore> store_;
  const std::shared_ptr<env::ThreadEventLoop> loop_ =
      std::make_shared<env::ThreadEventLoop>(env::ThreadEventLoop::Options{
          .clock = &session_.clock(), .name = "store"});
  archive::Archive archive_{store_->store(), loop_};
  absl::Duration timeout_ = absl::InfiniteDuration();
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_REMOTE_DIRECT_STORE_H_
