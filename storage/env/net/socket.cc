#include "storage/env/net/socket.h"

#include <glog/logging.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "proto/types/status_macros.h"
#include "storage/env/net/poller.h"

namespace barnabas::env {
namespace {

constexpr size_t kPartsPerSend = 64;

// Converts the result of a system call. 0 means that the stream or file ends.
absl::StatusOr<size_t> Transferred(ssize_t result) {
  if (result > 0) return static_cast<size_t>(result);
  if (result == 0) return absl::UnavailableError("the data has ended");
  if (errno == EAGAIN || errno == EINTR) return 0;
  return absl::UnavailableError(std::strerror(errno));
}

class TcpSocket final : public Socket {
 public:
  TcpSocket(int descriptor, Poller* poller)
      : descriptor_(descriptor), poller_(poller) {}
  ~TcpSocket() override {
    if (started_) poller_->Remove(descriptor_);
    // The acceptor has a duplicate, which would keep the connection open.
    shutdown(descriptor_, SHUT_RDWR);
    close(descriptor_);
  }

  absl::Status Start(SocketEvents* events) override {
    started_ = true;
    return poller_->Add(descriptor_, events);
  }
  void SetInterest(Interest interest) override {
    const Interest before = std::exchange(interest_, interest);
    if (before.read_bytes != interest.read_bytes) {
      PCHECK(setsockopt(descriptor_, SOL_SOCKET, SO_RCVLOWAT,
                        &interest.read_bytes, sizeof(interest.read_bytes)) == 0)
          << "the socket is open";
    }
    if (before.read != interest.read || before.write != interest.write)
      poller_->Change(descriptor_, interest);
  }

  absl::StatusOr<size_t> Receive(char* buffer, size_t size) override {
    return Transferred(recv(descriptor_, buffer, size, 0));
  }

  absl::StatusOr<size_t> Send(
      absl::Span<const std::string_view> parts) override {
    if (parts.size() == 1)
      return Transferred(
          send(descriptor_, parts[0].data(), parts[0].size(), MSG_NOSIGNAL));
    std::array<iovec, kPartsPerSend> vectors;
    msghdr message{};
    message.msg_iov = vectors.data();
    message.msg_iovlen = std::min(parts.size(), vectors.size());
    for (size_t i = 0; i < message.msg_iovlen; ++i) {
      vectors[i] = {const_cast<char*>(parts[i].data()), parts[i].size()};
    }
    return Transferred(sendmsg(descriptor_, &message, MSG_NOSIGNAL));
  }

  bool sends_files() const override { return true; }
  absl::StatusOr<size_t> SendFile(const File& file, int64_t position,
                                  size_t size) override {
    off_t at = position;
    size_t sent = 0;
    RETURN_IF_ERROR(file.WithDescriptor([&](int from) -> absl::Status {
      ASSIGN_OR_RETURN(sent,
                       Transferred(sendfile(descriptor_, from, &at, size)));
      return absl::OkStatus();
    }));
    return sent;
  }

  void Cork(bool corked) override {
    const int value = corked ? 1 : 0;
    // It fails only on sockets that are not TCP, which have no packets.
    setsockopt(descriptor_, IPPROTO_TCP, TCP_CORK, &value, sizeof(value));
  }

 private:
  const int descriptor_;
  Poller* const poller_;
  Interest interest_;
  bool started_ = false;
};

}  // namespace

std::unique_ptr<Socket> MakeTcpSocket(int descriptor, Poller* poller) {
  return std::make_unique<TcpSocket>(descriptor, poller);
}

}  // namespace barnabas::env
