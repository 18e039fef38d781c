// ConnectionGuard: detects harmful connections, which must be closed.
//
// gRPC 1.51 does not limit endless headers, streams that are reset immediately,
// or meaningless frames. They have in common that data arrives without
// completed messages, or that streams get no response. The guard compares the
// bytes that a connection received with the messages and streams that resulted
// from them. Endless headers cost more than their size suggests, because gRPC
// copies the complete header block with every frame. The server then falls
// behind and sends nothing, whereas it sends window updates while it receives a
// large message.
//
// A connection whose messages are completed and whose streams are answered is
// never closed, however much it sends. The class is pure, and ConnectionWatch
// provides its input. Use it on one thread at a time. Judge returns the reason
// as a sentence, or an empty string.
#ifndef BARNABAS_CLIENT_SERVING_CONNECTION_GUARD_H_
#define BARNABAS_CLIENT_SERVING_CONNECTION_GUARD_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "proto/types/limits.h"
#include "proto/types/units.h"

namespace barnabas::rpc {

// The streams of a connection since it was opened.
struct StreamCounts {
  int64_t started = 0;
  // Streams ended by the server, and streams that ended before.
  int64_t answered = 0;
  int64_t broken = 0;
  // Messages in both directions.
  int64_t messages = 0;
  // Size of requests in progress and of unread responses, as far as services
  // report it.
  int64_t held_bytes = 0;
};

// The traffic of a connection since it was opened.
struct Traffic {
  int64_t received_bytes = 0;
  // Those that the server has not read yet.
  int64_t unread_bytes = 0;
  int64_t sent_bytes = 0;
};

class ConnectionGuard {
 public:
  struct Options {
    // Limit before the first stream, for the preface, SETTINGS and a few PINGs.
    int64_t opening_bytes_max = 256 * kKiB;
    // Limit without a completed message or response: the largest message and
    // its headers.
    int64_t unproductive_bytes_max = kMessageBytesMax + 7 * kMiB;
    // A connection is closed if the server sends nothing while it receives this
    // many bytes and cannot keep up for this time. While it receives a normal
    // message, the server sends window updates.
    int64_t unanswered_bytes_max = kMiB;
    absl::Duration unanswered_max = absl::Seconds(2);
    // The same as unproductive_bytes_max, for all connections together.
    int64_t unproductive_bytes_total_max = 256 * kMiB;
    // Streams reset within a second: twice the permitted number of open
    // streams.
    int64_t broken_streams_max = 2 * kStreamsPerConnectionMax;
    // Streams that have not ended on the server. gRPC releases a stream some
    // time after its client has, so they accumulate during a flood.
    int64_t open_streams_max = 4 * kStreamsPerConnectionMax;
    // Memory that gRPC 1.51 uses for an idle stream, as measured.
    int64_t stream_bytes = 16 * kKiB;
  };

  explicit ConnectionGuard(const Options& options) : options_(options) {}

  // Updates the traffic of a connection. Returns how much it received since the
  // last Judge.
  int64_t Note(uint64_t id, absl::Duration now, const Traffic& traffic);
  // Whether the server has sent nothing for too long, so that Judge must be
  // called.
  bool IsUnanswered(uint64_t id) const;
  // Returns why the connection must be closed, or an empty string.
  std::string Judge(uint64_t id, absl::Duration now,
                    const StreamCounts& counts);
  void Forget(uint64_t id);

  // Whether all connections together have received too much useless data.
  bool IsOverTotal() const {
    return unproductive_total_ > options_.unproductive_bytes_total_max;
  }
  // How connections are compared: by useless data, or by the memory that they
  // use.
  enum class Burden { kUnproductive, kMemory };
  struct Weight {
    uint64_t id = 0;
    int64_t bytes = 0;
  };
  // Returns the connection with the largest value, if there is any.
  std::optional<Weight> Heaviest(Burden burden) const;
  // Returns the value of one connection; zero if it is unknown.
  Weight WeightOf(uint64_t id, Burden burden) const;

 private:
  struct Unanswered {
    int64_t bytes = 0;
    // Time during which the server fell behind, as far as this process was
    // running.
    absl::Duration lasted;
  };
  struct Entry {
    int64_t received = 0;
    // Bytes received at the last call of Judge.
    int64_t judged = 0;
    int64_t unproductive = 0;
    int64_t open_streams = 0;
    StreamCounts counts;
    // Bytes received since the server last sent data or a stream made progress.
    Unanswered unanswered;
    int64_t sent = 0;
    // Time of the last received data.
    absl::Duration last_received = absl::InfiniteDuration();
    // Start of the second in which reset streams are counted.
    absl::Duration second;
    StreamCounts at_second;
    // Whether the server has read all data at some time since then.
    bool caught_up = true;
  };

  void SetUnproductiveBytes(int64_t bytes, Entry* entry);
  int64_t BytesOf(const Entry& entry, Burden burden) const;
  bool IsTooLong(const Unanswered& unanswered) const {
    return unanswered.bytes > options_.unanswered_bytes_max &&
           unanswered.lasted >= options_.unanswered_max;
  }

  const Options options_;
  absl::flat_hash_map<uint64_t, Entry> entries_;
  int64_t unproductive_total_ = 0;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_CONNECTION_GUARD_H_
