// Logging: sets up glog, and changes severity and verbosity at run time.
//
// StartLogging configures glog from our own settings, since glog's flags are
// not Abseil flags. A program calls it once, before its first log line.
// LogLevels may be called from any thread.
//
// Log files are named PROGRAM.HOST.USER.log.SEVERITY.DATE-TIME.PID, and
// PROGRAM.SEVERITY links to the newest one. Each line is written to the file
// at once. A new file begins after 100 MiB; a file to which nothing was written
// for LogOptions::days is deleted.
//
// With verbosity 0 no VLOG lines are written, with higher levels more of them.
// ERROR lines are always written.
#ifndef BARNABAS_STORAGE_ENV_LOGGING_H_
#define BARNABAS_STORAGE_ENV_LOGGING_H_

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"

namespace barnabas::env {

enum class LogSeverity { kInfo, kWarning, kError };

// "info", "warning" or "error"; INVALID_SETTING for any other text.
absl::StatusOr<LogSeverity> ParseSeverity(const std::string& text);

inline constexpr int32_t kLogDays = 7;
inline constexpr int32_t kLogDaysMax = 36500;

struct LogOptions {
  // The command that started the program. Log files are named after it.
  std::string program;
  LogSeverity severity = LogSeverity::kInfo;
  int32_t verbosity = 0;
  // Folder for log files; empty means standard error.
  std::string directory;
  // Number of days after the last write at which log files of this program,
  // host and user are deleted.
  int32_t days = kLogDays;
};

// Returns DIRECTORY_UNUSABLE if log files cannot be written to the directory.
absl::Status StartLogging(const LogOptions& options);

struct LogFilter {
  LogSeverity severity = LogSeverity::kInfo;
  int32_t verbosity = 0;
  // Verbosity by module: the name of a source file without its extension, or a
  // pattern like "raft*".
  std::map<std::string, int32_t> modules;

  bool operator==(const LogFilter&) const = default;
};

// Escapes control characters, except tabs and a line feed at the end. After
// StartLogging, every message passes through it.
std::string OneLine(std::string_view message);

// LogLevels: the log levels in effect. glog permanently binds a VLOG statement
// to the first pattern that matches its file, and ignores a module that an
// earlier pattern covers. LogLevels therefore resolves patterns itself and
// passes the verbosity of each module to glog by its full name. It remembers
// the settings, so a process must have only one LogLevels.
class LogLevels {
 public:
  static constexpr int32_t kVerbosityMax = 9;
  static constexpr int kModulesMax = 64;

  LogFilter filter() const;

  void SetSeverity(LogSeverity severity);
  // Sets the verbosity of a module, of all modules that match a pattern
  // ("raft*"), or, if `module` is empty, of all that have none of their own.
  // For a module that several settings match, its full name counts first, then
  // the longest pattern. Returns INVALID_SETTING for a value out of range and
  // LIMIT_EXCEEDED beyond kModulesMax.
  absl::Status SetVerbosity(const std::string& module, int32_t verbosity);
  // Returns the present verbosity of a module or pattern.
  int32_t VerbosityOf(const std::string& module) const;

 private:
  int32_t Resolve(const std::string& module) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Sets the verbosity of every module in glog.
  void Apply() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable absl::Mutex mutex_;
  std::map<std::string, int32_t> modules_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_LOGGING_H_
