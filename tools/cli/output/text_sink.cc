#include "tools/cli/output/text_sink.h"

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/output/terminal.h"

namespace barnabas::cli {
namespace {

constexpr size_t kBufferBytes = 64 * 1024;

// Returns an error for a failed write to `descriptor`, with advice.
absl::Status CannotWrite(int descriptor, int fault) {
  const std::string name = descriptor == STDOUT_FILENO   ? "standard output"
                           : descriptor == STDERR_FILENO ? "standard error"
                                                         : "the output";
  // A stream that was closed at the start can only be read.
  const std::string reason =
      fault == EBADF ? "it is closed" : std::strerror(fault);
  // A STORAGE_ERROR from a server means "try again later", with an exit code
  // for an unreachable cluster. This error is not related to the cluster.
  return WithExitCode(
      MakeError(ErrorCode::kStorageError,
                absl::StrCat("cannot write to ", name, ": ", reason),
                "redirect the output to a file or program that accepts it"),
      static_cast<int>(ExitCode::kRefused));
}

class DescriptorSink final : public TextSink {
 public:
  explicit DescriptorSink(int descriptor)
      : descriptor_(descriptor), terminal_(isatty(descriptor) == 1) {}
  ~DescriptorSink() override { Flush().IgnoreError(); }

  void Write(std::string_view text) override {
    if (terminal_) return WriteVerbatim(TerminalSafe(text));
    WriteVerbatim(text);
  }

  void WriteVerbatim(std::string_view text) override {
    buffer_.append(text);
    if (buffer_.size() >= kBufferBytes) Drain();
  }

  absl::Status Flush() override {
    Drain();
    return status_;
  }

  absl::StatusOr<size_t> WriteSome(std::string_view text) override {
    const ssize_t wrote = ::write(descriptor_, text.data(), text.size());
    if (wrote >= 0) return static_cast<size_t>(wrote);
    if (errno == EINTR) return 0;
    return CannotWrite(descriptor_, errno);
  }

  PipeState pipe_state() const override {
    struct stat file {};
    if (fstat(descriptor_, &file) != 0 || !S_ISFIFO(file.st_mode)) return {};
    // The count comes second, so that it is final if the pipe is closed.
    pollfd events{descriptor_, 0, 0};
    const bool closed = poll(&events, 1, 0) > 0;
    int unread = 0;
    if (ioctl(descriptor_, FIONREAD, &unread) != 0) unread = 0;
    return {static_cast<size_t>(unread), closed};
  }

 private:
  void Drain() {
    size_t done = 0;
    while (done < buffer_.size() && status_.ok()) {
      const ssize_t wrote =
          ::write(descriptor_, buffer_.data() + done, buffer_.size() - done);
      if (wrote >= 0) {
        done += static_cast<size_t>(wrote);
      } else if (errno == EPIPE) {
        std::_Exit(0);
      } else if (errno != EINTR) {
        status_ = CannotWrite(descriptor_, errno);
      }
    }
    buffer_.clear();
  }

  const int descriptor_;
  const bool terminal_;
  std::string buffer_;
  absl::Status status_;
};

}  // namespace

std::unique_ptr<TextSink> SinkTo(int descriptor) {
  return std::make_unique<DescriptorSink>(descriptor);
}

}  // namespace barnabas::cli
