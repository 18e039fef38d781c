// Session: the environment of a running command.
//
// It provides flags, output, messages, clock, environment variables and the
// connection to the cluster. Tests provide their own. Results go to out(),
// everything else to err(). One thread at a time, but PrintLine is thread-safe.
#ifndef BARNABAS_TOOLS_CLI_FRAME_SESSION_H_
#define BARNABAS_TOOLS_CLI_FRAME_SESSION_H_

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "client/client_options.h"
#include "storage/env/clock.h"
#include "tools/cli/frame/command.h"
#include "tools/cli/frame/global_flags.h"
#include "tools/cli/frame/interrupt.h"
#include "tools/cli/output/document.h"
#include "tools/cli/output/terminal.h"
#include "tools/cli/output/text_sink.h"

namespace barnabas::client {
class Admin;
class NodeClient;
class RawClient;
}  // namespace barnabas::client

namespace barnabas::cli {

// Functions that connect to the cluster. Tests replace them.
struct Dialing {
  std::function<absl::StatusOr<std::shared_ptr<client::Admin>>(
      const client::ClientOptions&)>
      admin;
  std::function<absl::StatusOr<std::shared_ptr<client::NodeClient>>(
      const client::ClientOptions&, const std::string&)>
      node;
  std::function<absl::StatusOr<std::shared_ptr<client::RawClient>>(
      const client::ClientOptions&)>
      raw;
  // Returns the cause of a failure to connect (diagnosis.h). May be empty.
  std::function<absl::Status(const client::ClientOptions&, absl::Status)>
      explain;
  // Waits until brokers have a metadata version (broker_wait.h). May be empty.
  std::function<absl::Status(const client::ClientOptions&, int64_t)>
      await_brokers;
  // Says what queues lose with these topics (unfinished_jobs.h). May be empty.
  std::function<std::vector<std::string>(const client::ClientOptions&,
                                         const std::vector<std::string>&)>
      deletion_warnings;
};

struct CommandEnvironment {
  TextSink* out = nullptr;
  TextSink* err = nullptr;
  Terminal terminal;
  const env::Clock* clock = nullptr;
  Interrupt* interrupt = nullptr;
  // Returns an environment variable, or nullopt.
  std::function<std::optional<std::string>(const std::string&)> environment;
  // Asks the user on the terminal and returns the input.
  std::function<std::string(const std::string&)> ask;
  Dialing dialing;
};

class Session {
 public:
  // All must outlive the session.
  Session(const CommandEnvironment* world, const GlobalFlags* flags,
          const Command* root);

  const GlobalFlags& flags() const { return flags_; }
  const CommandEnvironment& world() const { return world_; }
  const Command& root() const { return root_; }
  Interrupt& interrupt() const { return *world_.interrupt; }
  const env::Clock& clock() const { return *world_.clock; }
  TextSink& out() const { return *world_.out; }

  // Uses `form` instead of the global flag.
  void UseForm(FormOptions form) { form_ = std::move(form); }
  // Declares that the command changes something. A format that does not fit
  // the result is then a warning, because a usage error would mean that nothing
  // was changed.
  void ExpectChanges() { changes_ = true; }
  // Prints a result in the format of -o.
  absl::Status Print(const Document& document);
  // Prints a line on stderr, unless -q is given. Adds the newline.
  void PrintLine(std::string_view line);
  // Like PrintLine, but escapes nothing, so that `line` keeps its colours.
  void PrintPainted(std::string_view line);
  // Prints a warning, unless it is empty, was printed before, or -q is given.
  // Thread-safe.
  void WarnOnce(const std::string& warning) const;
  // Like WarnOnce, but also with -q. Use it where data may be wrong or lost.
  void WarnDespiteQuiet(const std::string& warning) const;
  // Prints a line on stderr if -v was given at least `level` times.
  void PrintVerbose(int level, std::string_view line);

  bool dry_run() const { return !flags_.writes.dry_run.empty(); }
  // Prints what the command has done, with a remark if this is a dry run.
  void PrintDone(const std::string& line) {
    PrintLine(dry_run() ? line + " (dry run)" : line);
  }

  // Returns an error (exit 2) unless --yes was given or the user agrees.
  absl::Status Confirm(const std::string& question);

  // The options with which the command connects, if they are not those of the
  // flags. Failures to connect are examined with them.
  void UseClientOptions(client::ClientOptions options) {
    client_options_ = std::move(options);
  }
  const std::optional<client::ClientOptions>& client_options() const {
    return client_options_;
  }

  // Returns the first success of `resolve`, because a pipe with a password can
  // be read only once, and --node-file needs calls. Thread-safe.
  absl::StatusOr<client::ClientOptions> ResolveOptionsOnce(
      const std::function<absl::StatusOr<client::ClientOptions>()>& resolve)
      const;

  // The request id for this command's changes, created on first use.
  const std::string& RequestId();
  // Empty unless RequestId was called.
  const std::string& used_request_id() const { return request_id_; }

 private:
  const CommandEnvironment& world_;
  const GlobalFlags& flags_;
  const Command& root_;
  // Replaces the format of the flag.
  std::optional<FormOptions> form_;
  std::optional<client::ClientOptions> client_options_;
  bool changes_ = false;
  // Taken before say_.
  mutable absl::Mutex resolving_;
  mutable std::optional<client::ClientOptions> resolved_
      ABSL_GUARDED_BY(resolving_);
  mutable absl::Mutex say_;
  mutable std::set<std::string> warnings_ ABSL_GUARDED_BY(say_);
  std::string request_id_;
  // With --watch, the last output.
  std::string shown_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_FRAME_SESSION_H_
