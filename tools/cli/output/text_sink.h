// TextSink: an output for bytes: standard output, standard error, or a test.
//
// After a write to a closed pipe, the process ends without a message. Flush
// returns the first other write error as STORAGE_ERROR with exit code 1; later
// output is dropped. One thread at a time per sink.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_TEXT_SINK_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_TEXT_SINK_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace barnabas::cli {

class TextSink {
 public:
  virtual ~TextSink() = default;
  // A terminal gets TerminalSafe(text), so `text` must end with a whole
  // character. Files and pipes get the bytes.
  virtual void Write(std::string_view text) = 0;
  // Writes the bytes also to a terminal, for colours and `-f raw`. The caller
  // escapes text that comes from records or from other clients.
  virtual void WriteVerbatim(std::string_view text) { Write(text); }
  virtual absl::Status Flush() = 0;

  // For callers that must know what was written. Makes one verbatim write
  // without the buffer and returns its number of bytes, which may be 0 after a
  // signal. A closed pipe is an error, if the process ignores SIGPIPE.
  virtual absl::StatusOr<size_t> WriteSome(std::string_view text) {
    Write(text);
    return text.size();
  }

  // The state of a pipe. Other outputs have the default values.
  struct PipeState {
    size_t unread_bytes = 0;
    bool closed = false;
  };
  virtual PipeState pipe_state() const { return {}; }
};

// Writes to `descriptor` with a buffer of 64 KiB.
std::unique_ptr<TextSink> SinkTo(int descriptor);

// For tests.
class StringSink final : public TextSink {
 public:
  void Write(std::string_view text) override { text_.append(text); }
  absl::Status Flush() override { return absl::OkStatus(); }
  const std::string& text() const { return text_; }

 private:
  std::string text_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_TEXT_SINK_H_
