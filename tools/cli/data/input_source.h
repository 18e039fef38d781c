// InputSource: a file or the standard input of `produce`, on its way into a
// RecordInput.
//
// Check reads the start of the input before anything is sent, so that a wrong
// header or a compressed file is a usage error. What it has read from a pipe is
// kept. A regular file can be read several times, also as standard input. Use
// an object on one thread at a time.
#ifndef BARNABAS_TOOLS_CLI_DATA_INPUT_SOURCE_H_
#define BARNABAS_TOOLS_CLI_DATA_INPUT_SOURCE_H_

#include <cstdint>
#include <memory>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/cli/formats/record_input.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

class InputSource {
 public:
  // `path` is "-" for standard input. The others must outlive the object.
  InputSource(std::string path, const InputShape* shape,
              const Session* session);
  InputSource(const InputSource&) = delete;
  InputSource& operator=(const InputSource&) = delete;
  ~InputSource() { Close(); }

  // Returns a usage error if the file cannot be read, or has no usable header.
  absl::Status Check();

  // Adds the next bytes to input(). Returns false after it has added the end,
  // and after a signal.
  absl::StatusOr<bool> Read();
  // Releases the descriptor and the buffers.
  void Close();

  // Whether Check has found a regular file.
  bool is_file() const { return start_ >= 0; }
  // Passes all records of a regular file, or their errors, to `take`.
  absl::Status Scan(absl::FunctionRef<void(absl::StatusOr<FormatRecord>)> take);
  // Makes the next Read of a regular file begin at its start again.
  absl::Status Rewind();
  // Prints the warnings of input(), also with -q.
  void PrintNotices();

  RecordInput& input();
  // The name in messages.
  std::string name() const { return path_ == "-" ? "the input" : path_; }

 private:
  absl::Status Unreadable(int error) const;

  const std::string path_;
  const InputShape& shape_;
  const Session& session_;

  // Where the input begins in a regular file, otherwise -1.
  int64_t start_ = -1;
  int descriptor_ = -1;
  bool ended_ = false;
  std::unique_ptr<RecordInput> input_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_DATA_INPUT_SOURCE_H_
