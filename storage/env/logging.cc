#include "storage/env/logging.h"

#include <fnmatch.h>
#include <glog/logging.h>
#include <glog/vlog_is_on.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cctype>
#include <cstdio>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "proto/types/error.h"

namespace barnabas::env {
namespace {

constexpr uint32_t kFileMebibytesMax = 100;

// Files of brokers and controllers that have VLOG statements, by stem. Patterns
// reach these modules only; a module that is missing here can still be set by
// its full name.
constexpr const char* kVerboseModules[] = {"data_plane", "raft_quorum"};

int ToGlog(LogSeverity severity) {
  switch (severity) {
    case LogSeverity::kInfo:
      return google::GLOG_INFO;
    case LogSeverity::kWarning:
      return google::GLOG_WARNING;
    case LogSeverity::kError:
      return google::GLOG_ERROR;
  }
  return google::GLOG_INFO;
}

LogSeverity FromGlog(int severity) {
  if (severity <= google::GLOG_INFO) return LogSeverity::kInfo;
  if (severity == google::GLOG_WARNING) return LogSeverity::kWarning;
  return LogSeverity::kError;
}

absl::Status CheckFolder(const std::string& directory) {
  struct stat facts {};
  if (stat(directory.c_str(), &facts) == 0 && S_ISDIR(facts.st_mode) &&
      access(directory.c_str(), W_OK) == 0) {
    return absl::OkStatus();
  }
  return MakeError(
      ErrorCode::kDirectoryUnusable,
      absl::StrCat("log files cannot be written to ", directory,
                   ": the directory does not exist or is not writable"),
      "create the directory, or remove log.directory to log to standard error");
}

// glog 0.6 finds old files only if the folder's name ends with a slash and has
// no empty parts.
std::string FolderForGlog(const std::string& directory) {
  std::string folder;
  for (const char c : directory + "/") {
    if (c != '/' || !absl::EndsWith(folder, "/")) folder += c;
  }
  return folder;
}

// Writes each message as one line. Messages contain names and reasons from
// clients, which could otherwise add lines or control the reader's terminal.
class OneLineLogger final : public google::base::Logger {
 public:
  // Writes to `file`, or to standard error if that is null.
  explicit OneLineLogger(google::base::Logger* file) : file_(file) {}

  void Write(bool flush, time_t time, const char* message,
             size_t size) override {
    const std::string line = OneLine(std::string_view(message, size));
    if (file_ != nullptr) {
      file_->Write(flush, time, line.data(), line.size());
    } else {
      std::fwrite(line.data(), 1, line.size(), stderr);
    }
  }
  void Flush() override {
    if (file_ != nullptr) file_->Flush();
  }
  google::uint32 LogSize() override {
    return file_ == nullptr ? 0 : file_->LogSize();
  }

 private:
  google::base::Logger* const file_;
};

// glog passes a message to the loggers of its severity and of all lower ones.
void InstallLoggers(bool to_files) {
  for (int severity = 0; severity < google::NUM_SEVERITIES; ++severity) {
    if (to_files) {
      google::base::SetLogger(
          severity, new OneLineLogger(google::base::GetLogger(severity)));
    } else if (severity == google::GLOG_INFO) {
      google::base::SetLogger(severity, new OneLineLogger(nullptr));
    } else {
      google::SetLogDestination(severity, "");
    }
  }
}

bool IsModule(const std::string& module) {
  if (module.size() > 64) return false;
  for (const char c : module) {
    if (std::isalnum(static_cast<unsigned char>(c)) == 0 && c != '_' &&
        c != '*' && c != '?' && c != '-') {
      return false;
    }
  }
  return true;
}

}  // namespace

std::string OneLine(std::string_view message) {
  const bool ended = message.ends_with('\n');
  if (ended) message.remove_suffix(1);
  std::string line;
  line.reserve(message.size() + 1);
  for (const char c : message) {
    if (absl::ascii_iscntrl(c) && c != '\t') {
      line += absl::CHexEscape(absl::string_view(&c, 1));
    } else {
      line += c;
    }
  }
  // Some readers of logs also end a line at these characters of Unicode.
  absl::StrReplaceAll(
      {{"\u0085", "\\u0085"}, {"\u2028", "\\u2028"}, {"\u2029", "\\u2029"}},
      &line);
  if (ended) line += '\n';
  return line;
}

absl::StatusOr<LogSeverity> ParseSeverity(const std::string& text) {
  if (text == "info") return LogSeverity::kInfo;
  if (text == "warning") return LogSeverity::kWarning;
  if (text == "error") return LogSeverity::kError;
  return MakeError(ErrorCode::kInvalidSetting,
                   absl::StrCat("log level \"", text, "\" is not known"),
                   "use info, warning or error");
}

absl::Status StartLogging(const LogOptions& options) {
  if (!options.directory.empty()) {
    const absl::Status usable = CheckFolder(options.directory);
    if (!usable.ok()) return usable;
    FLAGS_log_dir = FolderForGlog(options.directory);
    google::EnableLogCleaner(static_cast<unsigned int>(options.days));
    FLAGS_max_log_size = kFileMebibytesMax;
    // Otherwise glog keeps INFO lines in memory for up to 30 s.
    FLAGS_logbuflevel = -1;
    // Also print the error that ends the process on standard error, where it is
    // noticed first.
    FLAGS_stderrthreshold = google::GLOG_FATAL;
  } else {
    FLAGS_stderrthreshold = google::NUM_SEVERITIES;
  }
  FLAGS_logtostderr = false;
  FLAGS_minloglevel = ToGlog(options.severity);
  FLAGS_v = options.verbosity;
  FLAGS_log_utc_time = true;
  // glog keeps this pointer and uses it for every new log file.
  static const std::string* const program = new std::string(options.program);
  google::InitGoogleLogging(program->c_str());
  InstallLoggers(/*to_files=*/!options.directory.empty());
  return absl::OkStatus();
}

LogFilter LogLevels::filter() const {
  LogFilter filter;
  filter.severity = FromGlog(FLAGS_minloglevel);
  filter.verbosity = FLAGS_v;
  absl::MutexLock lock(&mutex_);
  filter.modules = modules_;
  return filter;
}

void LogLevels::SetSeverity(LogSeverity severity) {
  FLAGS_minloglevel = ToGlog(severity);
}

absl::Status LogLevels::SetVerbosity(const std::string& module,
                                     int32_t verbosity) {
  if (verbosity < 0 || verbosity > kVerbosityMax) {
    return MakeError(ErrorCode::kInvalidSetting,
                     absl::StrCat("verbosity ", verbosity, " is outside 0 to ",
                                  kVerbosityMax),
                     "0 logs the least, 9 the most");
  }
  if (!IsModule(module)) {
    return MakeError(ErrorCode::kInvalidSetting,
                     "the module is not the stem of a source file",
                     "for example partition_log or raft*");
  }
  absl::MutexLock lock(&mutex_);
  if (module.empty()) {
    FLAGS_v = verbosity;
  } else if (modules_.count(module) == 0 && modules_.size() >= kModulesMax) {
    return MakeError(ErrorCode::kLimitExceeded,
                     absl::StrCat("a verbosity is already set for ",
                                  kModulesMax, " modules"),
                     "use a pattern, or restart the node");
  } else {
    modules_[module] = verbosity;
  }
  Apply();
  return absl::OkStatus();
}

int32_t LogLevels::VerbosityOf(const std::string& module) const {
  absl::MutexLock lock(&mutex_);
  return Resolve(module);
}

int32_t LogLevels::Resolve(const std::string& module) const {
  const auto own = modules_.find(module);
  if (own != modules_.end()) return own->second;
  int32_t verbosity = FLAGS_v;
  size_t longest = 0;
  for (const auto& [pattern, level] : modules_) {
    if (pattern.size() <= longest) continue;
    if (fnmatch(pattern.c_str(), module.c_str(), 0) != 0) continue;
    longest = pattern.size();
    verbosity = level;
  }
  return verbosity;
}

void LogLevels::Apply() {
  for (const char* module : kVerboseModules) {
    google::SetVLOGLevel(module, Resolve(module));
  }
  for (const auto& [module, verbosity] : modules_) {
    // Set only full names. A pattern would override the full names of modules
    // that it matches.
    if (module.find_first_of("*?") != std::string::npos) continue;
    google::SetVLOGLevel(module.c_str(), verbosity);
  }
}

}  // namespace barnabas::env
