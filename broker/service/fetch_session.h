// FetchSession: one partition of a fetch stream.
//
// It contains the reader of the partition, the client's options, and the frame
// that is being filled. With bytes_min and slowly arriving records, several
// reads fill one frame. `generation` counts seeks. A session is in at most one
// of these states: queued for reading, waiting for records, paused. Runs on the
// stream's loop.
//
// Errors: Open returns those of topic_lookup.h, of the epoch, and
// OFFSET_OUT_OF_RANGE; ReadOn returns those of partition_reader.h.
#ifndef BARNABAS_BROKER_SERVICE_FETCH_SESSION_H_
#define BARNABAS_BROKER_SERVICE_FETCH_SESSION_H_

#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/slice.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "barnabas/v1/consumer.pb.h"
#include "broker/requests/partition_reader.h"
#include "broker/requests/read_wait.h"
#include "broker/service/service_context.h"
#include "metadata/access/caller.h"

namespace barnabas::broker {

class FetchSession {
 public:
  static ReadStatusOr<std::unique_ptr<FetchSession>> Open(
      const ServiceContext& context, const access::Caller& caller,
      const v1::AddSession& add);

  FetchSession(uint32_t session_id, PartitionReader place)
      : id(session_id), reader(std::move(place)) {}

  // Returns the message for the client at the start of the session.
  v1::SessionAdded Describe() const;

  // Reads into the frame until it contains `bytes_min` or there are no more
  // records. After an error, the records read before remain in the frame.
  absl::Status ReadOn(const ServiceContext& context, v1::Lane lane,
                      int64_t bytes_min, int64_t bytes_max);

  // Whether the frame contains records, or offsets without records.
  bool HasFrame() const { return has_frame_; }
  // There are more records, but they do not fit in the frame.
  bool IsFrameFull() const { return frame_full_; }
  // Bytes of the frame that count against the credit.
  int64_t frame_bytes() const { return frame_bytes_; }
  // Returns the frame as a complete FetchStreamResponse and begins the next
  // one.
  grpc::ByteBuffer TakeFrame(v1::Lane lane);

  // Returns to the position before the frame.
  void DropFrame();

  const uint32_t id;
  PartitionReader reader;
  uint32_t generation = 0;
  bool paused = false;
  bool queued = false;
  // Set while the session waits for records.
  std::shared_ptr<ReadWait> waiting;
  // Time until which a small frame is held back (linger), if any.
  std::optional<absl::Duration> hold_until;
  // Share of the held frame in the stream's total.
  int64_t held_bytes = 0;

 private:
  void ClearFrame();

  v1::FetchStreamResponse response_;
  std::vector<grpc::Slice> encoded_;
  Offset frame_begin_;
  int64_t frame_bytes_ = 0;
  bool has_frame_ = false;
  bool frame_full_ = false;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_SERVICE_FETCH_SESSION_H_
