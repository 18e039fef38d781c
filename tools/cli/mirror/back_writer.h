// BackWriter: writes the records and group offsets of a BackPlan to the source.
//
// Call WriteRecords and then WriteGroups, on one thread, after lifting the
// fence. The process may end at any time; back_position.h says how the next one
// continues. That one keeps the producer id, and sequences follow from offsets,
// so the source also refuses a late request of the earlier process.
//
// It uses no transactions, because consumers with read_uncommitted would get
// the records of an aborted one twice.
#ifndef BARNABAS_TOOLS_CLI_MIRROR_BACK_WRITER_H_
#define BARNABAS_TOOLS_CLI_MIRROR_BACK_WRITER_H_

#include <cstdint>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "storage/record/batch_builder.h"
#include "tools/cli/mirror/back_claim.h"
#include "tools/cli/mirror/back_plan.h"

namespace barnabas::cli {

class BackWriter {
 public:
  // All must outlive this object.
  BackWriter(Session* session, const OpenMirror* open, const BackPlan* plan,
             const BackClaim* claim);

  absl::Status WriteRecords();
  // Returns the number of groups whose offsets it has changed.
  absl::StatusOr<int64_t> WriteGroups();

  // The place after the last record of a partition.
  OffsetPair EndOf(const mirror::PartitionName& name) const {
    return streams_.at(name).next;
  }

 private:
  // The records that are read before they are sent.
  static constexpr int64_t kBufferedBytesMax = 16 * kMiB;

  struct Batch {
    BackPosition position;
    std::string bytes;
  };

  struct Stream {
    // Notes that the record at `place.here` has the offset `place.source`.
    void Translate(OffsetPair place);
    void Add(const record::RecordView& record);
    void FinishBatch();

    const BackPartition* planned = nullptr;
    int64_t producer = -1;
    // The places before and after the records of `builder`.
    OffsetPair begin, next;
    record::BatchBuilder builder{record::Codec::kNone};
    std::deque<Batch> batches;
    // The offsets of groups above the final end, and those at the source.
    std::set<int64_t> untranslated;
    std::map<int64_t, int64_t> translated;
  };

  absl::Status Read(
      const std::string& activity, const ReadRanges& ranges,
      absl::FunctionRef<absl::Status(Stream&, const ReadChunk&)> take);
  // Translates the offsets of records that an earlier process has written.
  absl::Status TranslateWritten();
  absl::Status AssignProducer();
  absl::Status Flush(bool last);
  // Sends the first batch of each partition that has one.
  absl::Status SendRound();
  absl::Status ConfirmEnds();
  absl::Status Repeat(absl::FunctionRef<absl::Status()> step);

  const std::string group_;
  // Until then, a broker may not know that the fence is lifted.
  const absl::Duration fence_end_;

  Session& session_;
  kafka_client::KafkaSource& source_;
  mirror::Host& host_;
  const BackPlan& plan_;
  const BackClaim& claim_;

  std::map<mirror::PartitionName, Stream> streams_;
};

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_MIRROR_BACK_WRITER_H_
