// LetterCopies: finds the content of a record in an earlier dead letter.
//
// A record that retention removes after its redrive gets a second letter, which
// has no content. The first letter still has the copy. The first call reads the
// whole dead-letter topic, and keeps the position of each copy. Use it on one
// thread.
#ifndef BARNABAS_TOOLS_CLI_QUEUE_LETTER_COPIES_H_
#define BARNABAS_TOOLS_CLI_QUEUE_LETTER_COPIES_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/cli/queue/dead_letters.h"
#include "tools/cli/records/range_reader.h"

namespace barnabas::cli {

class LetterCopies {
 public:
  // `source` must outlive this object.
  LetterCopies(const client::ClientOptions& client, std::string queue,
               const DeadLetterSource* source);

  // Whether another letter of the same record has its content.
  absl::StatusOr<bool> Has(const DeadLetter& letter);
  // Returns that letter, which is valid until the next call.
  absl::StatusOr<DeadLetter> Read(const DeadLetter& letter);

 private:
  // The partition and the offset of a letter.
  using Place = std::pair<int32_t, int64_t>;

  absl::Status Scan();
  // Returns null if `chunks_` lack it.
  const record::RecordView* FindRead(const Place& place) const;

  const std::string queue_;
  const DeadLetterSource& source_;

  RangeReader reader_;
  // The result of Scan.
  std::optional<absl::Status> scanned_;
  // By the topic id and the partition of the record, and then by its offset.
  std::map<std::pair<std::string, int32_t>, std::map<int64_t, Place>> places_;
  // The last letters that were read. Those of one redrive are close together.
  std::vector<ReadChunk> chunks_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_QUEUE_LETTER_COPIES_H_
