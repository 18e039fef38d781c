// FrameCursor: reads the records of a fetched frame in portions.
//
// It reads batches directly from the received slices; only records that extend
// over several slices are copied. Control batches and records below the
// position are skipped. The slices must outlive the cursor and its results.
//
// Errors: CORRUPT_RECORD with the offsets of the batch, and others of
// batch_reader.h, after the records before the damage were returned. Further
// calls return the same error.
#ifndef BARNABAS_CLIENT_CONSUMER_FRAME_CURSOR_H_
#define BARNABAS_CLIENT_CONSUMER_FRAME_CURSOR_H_

#include <cstdint>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "client/consumer/read_epochs.h"
#include "client/rpc/slice_cursor.h"
#include "storage/record/batch_header.h"
#include "storage/record/batch_reader.h"
#include "storage/record/record.h"

namespace barnabas::client {

// No further batch is opened for a result whose records have this size after
// decompression, because a small frame can contain gigabytes.
inline constexpr size_t kInflatedBytesAtOnce = 4 * 1024 * 1024;

// Records, and the memory that they refer to besides the frame.
struct RecordChunk {
  std::vector<record::RecordView> records;
  std::vector<std::shared_ptr<const void>> holds;
  // The size of the records that were compressed.
  size_t inflated_bytes = 0;
};

class FrameCursor {
 public:
  FrameCursor(rpc::Pieces pieces, bool check_crc);
  FrameCursor(const FrameCursor&) = delete;
  FrameCursor& operator=(const FrameCursor&) = delete;

  bool AtEnd() const { return batch_ == nullptr && cursor_.AtEnd(); }
  // The leader epoch of the batch that was read last; -1 at the beginning.
  int32_t last_epoch() const { return last_epoch_; }

  // Whether the error of Read comes from bytes that are not those of the
  // producer: a wrong checksum, or an incomplete batch.
  bool found_damage() const { return found_damage_; }

  // Appends records from `position` on until `chunk` contains `records_max` (0
  // for all) or kInflatedBytesAtOnce. Moves `position` after the last one, or
  // after the frame. Adds the offsets that it passes to `epochs`.
  absl::Status Read(int64_t records_max, int64_t* position, RecordChunk* chunk,
                    ReadEpochs* epochs = nullptr);

 private:
  // The batch that is being read.
  struct OpenBatch {
    record::BatchHeader header;
    rpc::Pieces bytes;
    record::RecordReader reader;
  };

  // Opens the next batch with records from `position` on, if any.
  absl::Status OpenNext(int64_t* position);
  absl::Status ReadBatch(int64_t records_max, int64_t* position,
                         RecordChunk* chunk);

  const rpc::Pieces pieces_;
  const bool check_crc_;
  rpc::SliceCursor cursor_;
  std::shared_ptr<OpenBatch> batch_;
  absl::Status failure_;
  bool found_damage_ = false;
  int32_t last_epoch_ = -1;
};

// Returns the leader epoch of the last batch in `pieces`, or -1 if a batch is
// incomplete.
int32_t LastEpochIn(const rpc::Pieces& pieces);

}  // namespace barnabas::client

#endif  // BARNABAS_CLIENT_CONSUMER_FRAME_CURSOR_H_
