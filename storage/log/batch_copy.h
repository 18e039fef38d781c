// BatchCopy: intact batches that one replica sends for the repair of another.
#ifndef BARNABAS_STORAGE_LOG_BATCH_COPY_H_
#define BARNABAS_STORAGE_LOG_BATCH_COPY_H_

#include <string>

#include "proto/types/offsets.h"
#include "proto/types/units.h"
#include "storage/record/batch_reader.h"

namespace barnabas::log {

struct BatchCopy {
  // Adds the sender's next batch, unless it reaches beyond `end` or makes the
  // copy larger than 1 MiB. The first batch may be larger. Returns whether the
  // batch after it is needed.
  bool Add(const record::BatchView& batch, Offset end) {
    if (batch.header.base_offset >= end) offsets.end = end;
    if (batch.header.NextOffset() > end ||
        (!batches.empty() &&
         std::ssize(batches) + batch.header.SizeBytes() > kMiB)) {
      return false;
    }
    batches.append(batch.bytes);
    offsets.end = batch.header.NextOffset();
    return offsets.end < end;
  }

  // The sender has no other batch in this range. If there are no batches and
  // the range is not empty, the sender can continue at its end.
  OffsetRange offsets;
  std::string batches = {};
};

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_BATCH_COPY_H_
