// ResponseWriter: sends the responses of a connection in order.
//
// All that is in memory leaves in one system call, and batches in files leave
// with sendfile. Use the object on the loop of its connection. After an error,
// a part of a response may have been sent, so the connection must be closed.
#ifndef BARNABAS_BROKER_KAFKA_RESPONSE_WRITER_H_
#define BARNABAS_BROKER_KAFKA_RESPONSE_WRITER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "broker/requests/batch_reads.h"
#include "storage/env/net/socket.h"

namespace barnabas::broker {

struct EncodedResponse {
  // It begins with the size. Empty if the request has no response.
  std::string bytes = {};
  // records[i] belongs before bytes[insertions[i]].
  std::vector<size_t> insertions = {};
  std::vector<OutgoingRecords> records = {};
};

class ResponseWriter {
 public:
  void Add(EncodedResponse response);
  // Sends until nothing remains or the socket is full. Errors: those of the
  // socket; LOG_TRUNCATED if a file no longer has the batches.
  absl::Status Send(env::Socket& socket);
  void Clear() { *this = ResponseWriter(); }

  // The bytes that were not sent yet, and the memory that they keep.
  int64_t unsent_bytes() const { return unsent_; }
  int64_t held_bytes() const { return held_; }

 private:
  struct Piece {
    // The bytes are in `records` if it has any, and otherwise in `text`.
    std::string text;
    OutgoingRecords records;

    int64_t size() const { return std::ssize(text) + records.size; }
    int64_t held() const { return records.range.has_value() ? 0 : size(); }
  };

  void Push(Piece piece);
  absl::StatusOr<size_t> SendFirst(env::Socket& socket);
  void Consume(int64_t bytes);

  std::deque<Piece> pieces_;
  // The bytes of the first piece that were sent.
  int64_t sent_ = 0;
  int64_t unsent_ = 0;
  int64_t held_ = 0;
  // The pieces that are not `text`.
  int64_t records_ = 0;
};

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_KAFKA_RESPONSE_WRITER_H_
