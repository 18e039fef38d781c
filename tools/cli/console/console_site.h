// ConsoleSite: answers the requests of the console, with its files or its API.
//
// Each call to the cluster has the identity of the user. Thread-safe.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_CONSOLE_SITE_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_CONSOLE_SITE_H_

#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/admin/raw_client.h"
#include "client/admin/security_admin.h"
#include "tools/cli/console/api_call.h"
#include "tools/cli/console/request_guard.h"

namespace barnabas::cli {

class ConsoleSite {
 public:
  struct Options {
    // In shared mode, no request uses its password or token.
    client::ClientOptions client;
    RequestGuard guard;
    bool changes = false;
    // The flags with which a shown command reaches the same cluster.
    std::vector<std::string> flags;
  };

  // In shared mode, it fails unless authorization is on.
  static absl::StatusOr<std::unique_ptr<ConsoleSite>> Create(Options options);

  void Handle(const rpc::WebRequest& request, rpc::WebReply& reply);

 private:
  explicit ConsoleSite(Options options) : options_(std::move(options)) {}

  bool shared() const { return options_.guard.key.empty(); }
  absl::Status Route(const rpc::WebRequest& request, rpc::WebReply& reply);
  absl::Status CallApi(const std::string& name, const rpc::WebRequest& request,
                       rpc::WebReply& reply);
  // Returns the principal of this thread's calls, if authorization is on.
  absl::StatusOr<std::string> CheckedPrincipal();
  absl::Status CheckMayChange() const;
  // Runs it unless too many reads run.
  absl::Status RunRead(const std::string& principal,
                       absl::FunctionRef<absl::Status()> read);

  const Options options_;
  std::unique_ptr<client::Admin> admin_;
  std::unique_ptr<client::RawClient> raw_;
  std::unique_ptr<client::SecurityAdmin> security_;

  absl::Mutex mutex_;
  // The principal of each running read.
  std::multiset<std::string> readers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_CONSOLE_SITE_H_
