#include "tools/cli/data/input_source.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {

InputSource::InputSource(std::string path, const InputShape* shape,
                         const Session* session)
    : path_(std::move(path)), shape_(*shape), session_(*session) {}

absl::Status InputSource::Unreadable(int error) const {
  return UsageError(
      absl::StrCat("cannot read ", path_, ": ", std::strerror(error)));
}

absl::Status InputSource::Check() {
  struct stat found = {};
  if (path_ != "-") {
    if (::stat(path_.c_str(), &found) != 0 ||
        ::access(path_.c_str(), R_OK) != 0) {
      return Unreadable(errno);
    }
    if (S_ISDIR(found.st_mode)) return Unreadable(EISDIR);
    if (S_ISREG(found.st_mode)) start_ = 0;
  } else if (::fstat(STDIN_FILENO, &found) == 0 && S_ISREG(found.st_mode)) {
    // The caller may have read a part, such as a title.
    start_ = ::lseek(STDIN_FILENO, 0, SEEK_CUR);
  }
  if (shape_.IsPlain() && absl::EndsWithIgnoreCase(path_, ".csv")) {
    session_.WarnDespiteQuiet(
        absl::StrCat(path_,
                     ": each line is one record of text, also a header; pass "
                     "-f csv for columns, or -f %v for lines"));
  }
  // A pipe may stay silent for long, so only CSV waits for it.
  if (!shape_.csv.has_value() && !is_file()) {
    return absl::OkStatus();
  }
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(more, Read());
    const absl::StatusOr<bool> prepared = input().Prepare();
    if (!prepared.ok()) {
      return WithExitCode(WithPrefix(prepared.status(), name()),
                          static_cast<int>(ExitCode::kUsage));
    }
    if (*prepared) break;
  }
  return is_file() ? Rewind() : absl::OkStatus();
}

absl::Status InputSource::Scan(
    absl::FunctionRef<void(absl::StatusOr<FormatRecord>)> take) {
  for (bool more = true; more;) {
    ASSIGN_OR_RETURN(more, Read());
    for (;;) {
      absl::StatusOr<std::optional<FormatRecord>> next = input().Next();
      if (!next.ok()) {
        take(next.status());
        continue;
      }
      std::optional<FormatRecord>& record = *next;
      if (!record.has_value()) break;
      take(*std::move(record));
    }
  }
  return absl::OkStatus();
}

absl::Status InputSource::Rewind() {
  Close();
  if (path_ == "-" && ::lseek(STDIN_FILENO, start_, SEEK_SET) < 0)
    return Unreadable(errno);
  return absl::OkStatus();
}

void InputSource::PrintNotices() {
  for (std::string notice; !(notice = input().TakeNotice()).empty();) {
    session_.WarnDespiteQuiet(path_ == "-" ? notice
                                           : absl::StrCat(path_, ": ", notice));
  }
}

absl::StatusOr<bool> InputSource::Read() {
  if (ended_) return false;
  if (descriptor_ < 0) {
    descriptor_ = path_ == "-" ? STDIN_FILENO
                               : ::open(path_.c_str(), O_RDONLY | O_CLOEXEC);
    if (descriptor_ < 0) return Unreadable(errno);
  }
  std::array<char, size_t{64} * 1024> buffer;
  while (!session_.interrupt().Raised()) {
    pollfd wait{descriptor_, POLLIN, 0};
    if (poll(&wait, 1, 200) <= 0) continue;
    const ssize_t got = ::read(descriptor_, buffer.data(), buffer.size());
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) {
      return MakeError(
          ErrorCode::kStorageError,
          absl::StrCat("reading ", name(), " failed: ", std::strerror(errno)));
    }
    ended_ = got == 0;
    if (ended_) {
      input().End();
    } else {
      input().Add(std::string_view(buffer.data(), got));
    }
    return !ended_;
  }
  return false;
}

void InputSource::Close() {
  if (descriptor_ >= 0 && path_ != "-") ::close(descriptor_);
  descriptor_ = -1;
  ended_ = false;
  input_.reset();
}

RecordInput& InputSource::input() {
  if (input_ == nullptr) input_ = std::make_unique<RecordInput>(shape_);
  return *input_;
}

}  // namespace barnabas::cli
