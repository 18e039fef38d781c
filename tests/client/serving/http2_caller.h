// Http2Caller: an HTTP/2 client that can send any frames, also invalid ones.
//
// It writes the frames of RFC 9113 to a socket on loopback, so that tests can
// send what no gRPC client would. A failed connection fails the test. Send
// gives up when the server reads nothing for ten seconds.
#ifndef BARNABAS_TESTS_CLIENT_SERVING_HTTP2_CALLER_H_
#define BARNABAS_TESTS_CLIENT_SERVING_HTTP2_CALLER_H_

#include <sys/types.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/time/time.h"

struct ssl_st;

namespace barnabas::rpc {

namespace http2 {

enum FrameType : uint8_t {
  kData = 0,
  kHeaders = 1,
  kPriority = 2,
  kRstStream = 3,
  kSettings = 4,
  kPing = 6,
  kGoAway = 7,
  kWindowUpdate = 8,
  kContinuation = 9,
};
inline constexpr uint8_t kEndStream = 1;
inline constexpr uint8_t kEndHeaders = 4;

std::string Frame(FrameType type, uint8_t flags, uint32_t stream,
                  std::string_view payload);
// Returns the header block of a gRPC call of `path`, without using the dynamic
// table.
std::string CallHeaders(std::string_view path);
// Returns one header as a literal that is never indexed. Short strings only.
std::string Header(std::string_view name, std::string_view value);
// Returns a length-prefixed gRPC message.
std::string Message(std::string_view bytes);
// Returns four bytes, the most significant first.
std::string Number(uint32_t number);

}  // namespace http2

class Http2Caller {
 public:
  explicit Http2Caller(int port);
  ~Http2Caller();
  Http2Caller(const Http2Caller&) = delete;
  Http2Caller& operator=(const Http2Caller&) = delete;

  // Does a TLS handshake, with the certificate in `folder` unless that is
  // empty.
  void StartTls(const std::string& folder);
  // Sends the preface and a SETTINGS frame.
  void Greet(std::string_view settings = "");
  // Sends all bytes. Discards what the server sends, unless ReadNothing was
  // called. Returns false if the server has closed the connection.
  bool Send(std::string_view bytes);
  void ReadNothing() { reads_ = false; }
  // Sends `piece` repeatedly. Returns true if the server closes the connection,
  // false if it has not after `bytes_max` bytes.
  bool FloodsUntilCut(std::string_view piece, int64_t bytes_max);
  // Discards data until the server closes the connection. Returns false if it
  // does not in time.
  bool WaitForCut(absl::Duration patience);
  // Returns whether the server sends a frame for one of the streams or GOAWAY,
  // or closes the connection, in time.
  bool IsAnswered(absl::Duration patience);

  bool got_answer() const { return answered_; }
  bool is_cut() const { return cut_; }
  int64_t sent_bytes() const { return sent_; }

 private:
  // Like send and recv without blocking, with or without TLS.
  ssize_t Write(std::string_view bytes);
  ssize_t Read(char* buffer, size_t size);
  // Discards received data and notes responses and the end of the connection.
  void Drain();
  void NoteFrames(std::string_view bytes);

  int descriptor_;
  ssl_st* tls_ = nullptr;
  bool reads_ = true;
  bool cut_ = false;
  int64_t sent_ = 0;
  bool answered_ = false;
  // The received part of a frame header, and the missing length of the payload.
  std::string head_;
  size_t payload_left_ = 0;
};

}  // namespace barnabas::rpc

#endif  // BARNABAS_TESTS_CLIENT_SERVING_HTTP2_CALLER_H_
