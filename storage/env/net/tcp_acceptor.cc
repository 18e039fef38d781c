#include "storage/env/net/tcp_acceptor.h"

#include <fcntl.h>
#include <glog/logging.h>
#include <linux/tcp.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <cstring>
#include <set>
#include <string_view>
#include <thread>
#include <utility>

#include "proto/types/status_macros.h"
#include "storage/env/memory.h"
#include "storage/env/net/connection_table.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/system_clock.h"

namespace barnabas::env {
namespace {

// The user data of epoll events. Connections have numbers from kFirstConnection
// on.
constexpr uint64_t kWake = 0;
constexpr uint64_t kListen = 1;
constexpr uint64_t kFirstConnection = 2;
// Pause in accepting if even the spare descriptor cannot be opened.
constexpr int kPauseMs = 10;
// Interval at which waiting connections are checked.
constexpr int kSweepMs = 250;
// Connections accepted before other events are handled.
constexpr int kAcceptsPerRound = 64;
// Descriptors reserved for segments, RocksDB and outgoing connections.
constexpr int64_t kDescriptorsKept = 512;
// So many of the highest descriptors go to no connection of any listener.
constexpr int64_t kHighestDescriptorsKept = 128;
// Turns for handshakes that were not used within this time are lost.
constexpr absl::Duration kHandshakeBurst = absl::Milliseconds(20);

int OpenSpare() { return ::open("/dev/null", O_RDONLY | O_CLOEXEC); }

bool OutOfDescriptors(int fault) { return fault == EMFILE || fault == ENFILE; }

// Sends `text` and reads the received data, because closing a socket with
// unread data resets the connection, and the peer may lose the response.
void Answer(int descriptor, const std::string& text) {
  send(descriptor, text.data(), text.size(), MSG_DONTWAIT | MSG_NOSIGNAL);
  shutdown(descriptor, SHUT_WR);
  std::array<char, 16384> buffer;
  [[maybe_unused]] const ssize_t ignored =
      recv(descriptor, buffer.data(), buffer.size(), MSG_DONTWAIT);
}

class EpollAcceptor final : public TcpAcceptor {
 public:
  EpollAcceptor(const Options& options, int listening, int64_t descriptors_end);
  ~EpollAcceptor() override;

  absl::Status Listen() override {
    return env::Listen(listening_, options_.host);
  }
  void Start(Take take, Watch watch) override;
  void StopAccepting() override;
  int32_t port() const override { return port_; }
  int descriptor() const override { return listening_; }
  AcceptorFacts facts() const override;
  std::vector<OpenConnection> Connections() const override;
  bool Shut(uint64_t connection) override;

 private:
  // Written by the acceptor's thread, read by any thread.
  struct Counters {
    std::atomic<int64_t> accepted = 0;
    std::atomic<int64_t> over_limit = 0;
    std::atomic<int64_t> out_of_descriptors = 0;
    std::atomic<int64_t> wrong_preface = 0;
    std::atomic<int64_t> preface_timeouts = 0;
  };
  // The callbacks of the owner.
  struct Owner {
    Take take;
    Watch watch;
    // The owner requested another round.
    bool wants_round = false;
  };

  void Run();
  void Wake();
  void Serve(const epoll_event& event);
  void AcceptSome();
  void SetShedding(bool shedding);
  void ShedOne();
  void Admit(int descriptor);
  void Look(uint64_t id, uint32_t events);
  void RefuseProtocol(int descriptor, const char* cause);
  void BeginHandshakes(absl::Duration now);
  void Hand(uint64_t id, int descriptor, bool tls);
  int WaitMs() const;
  void Round(absl::Duration now);
  void DropLateCallers();
  void CloseListening();

  const Options options_;
  RefusalLog other_protocols_{options_.name};
  const int32_t port_;
  // Connections get only descriptors below this number. The kernel assigns the
  // lowest free one, so this bounds all listeners of the process together.
  const int64_t descriptors_end_;

  SystemClock clock_;
  ConnectionTable connections_;
  Counters counters_;
  Owner owner_;

  // File descriptors of epoll, the wake-up event, the listening socket, and the
  // spare one. Only the thread uses the last two.
  const int epoll_;
  const int wake_;
  int listening_;
  int spare_;
  bool shedding_ = false;
  // Connections that wait for their turn to begin a handshake, the time of the
  // next turn, and whether accepting is paused because of them.
  std::set<uint64_t> handshakes_;
  absl::Duration next_handshake_;
  bool paused_ = false;
  // New connections of the second protocol, which the next round leaves out.
  std::set<uint64_t> unwatched_;
  uint64_t next_id_ = kFirstConnection;
  std::atomic<bool> stop_accepting_ = false;
  std::atomic<bool> stop_ = false;
  std::thread thread_;
};

EpollAcceptor::EpollAcceptor(const Options& options, int listening,
                             int64_t descriptors_end)
    : options_(options),
      port_(LocalAddress(listening).port()),
      descriptors_end_(descriptors_end),
      epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      listening_(listening),
      spare_(OpenSpare()) {
  epoll_event wake{};
  wake.events = EPOLLIN;
  wake.data.u64 = kWake;
  epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &wake);
}

EpollAcceptor::~EpollAcceptor() {
  stop_ = true;
  Wake();
  if (thread_.joinable()) thread_.join();
  if (listening_ >= 0) close(listening_);
  if (spare_ >= 0) close(spare_);
  close(wake_);
  close(epoll_);
}

void EpollAcceptor::Start(Take take, Watch watch) {
  CHECK(!thread_.joinable()) << "an acceptor starts once";
  epoll_event listen{};
  listen.events = EPOLLIN;
  listen.data.u64 = kListen;
  epoll_ctl(epoll_, EPOLL_CTL_ADD, listening_, &listen);
  owner_.take = std::move(take);
  owner_.watch = std::move(watch);
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(),
                     ("accept " + options_.name).substr(0, 15).c_str());
}

void EpollAcceptor::StopAccepting() {
  stop_accepting_ = true;
  Wake();
}

void EpollAcceptor::Wake() {
  const uint64_t one = 1;
  // If the counter is full, a wake-up is already pending.
  [[maybe_unused]] const ssize_t ignored = ::write(wake_, &one, sizeof(one));
}

AcceptorFacts EpollAcceptor::facts() const {
  AcceptorFacts facts;
  facts.open = connections_.open();
  facts.waiting = connections_.waiting();
  facts.accepted = counters_.accepted;
  facts.over_limit = counters_.over_limit;
  facts.out_of_descriptors = counters_.out_of_descriptors;
  facts.wrong_preface = counters_.wrong_preface;
  facts.preface_timeouts = counters_.preface_timeouts;
  return facts;
}

std::vector<OpenConnection> EpollAcceptor::Connections() const {
  return connections_.PassedOn(clock_.Monotonic());
}

bool EpollAcceptor::Shut(uint64_t connection) {
  return connections_.Shut(connection);
}

void EpollAcceptor::Run() {
  std::array<epoll_event, 64> events;
  absl::Duration swept = clock_.Monotonic();
  absl::Duration watched = swept;
  while (!stop_) {
    const int count = epoll_wait(epoll_, events.data(),
                                 static_cast<int>(events.size()), WaitMs());
    for (int i = 0; i < count; ++i) Serve(events[i]);
    if (stop_accepting_) CloseListening();
    const absl::Duration now = clock_.Monotonic();
    BeginHandshakes(now);
    if (now - watched >= options_.watch_period) {
      watched = now;
      Round(now);
    }
    if (now - swept < absl::Milliseconds(kSweepMs)) continue;
    swept = now;
    DropLateCallers();
  }
}

int EpollAcceptor::WaitMs() const {
  if (paused_) return kPauseMs;
  if (owner_.wants_round || connections_.HasChanges()) {
    return static_cast<int>(absl::ToInt64Milliseconds(options_.watch_period));
  }
  return connections_.waiting() > 0 ? kSweepMs : -1;
}

void EpollAcceptor::Round(absl::Duration now) {
  if (!owner_.wants_round && !connections_.HasChanges()) return;
  TrafficRound round;
  round.now = now;
  round.ended = connections_.TakeEnded();
  std::vector<ConnectionTable::Active> actives = connections_.TakeActive();
  const std::set<uint64_t> unwatched = std::exchange(unwatched_, {});
  if (owner_.watch == nullptr) return;
  for (ConnectionTable::Active& active : actives) {
    if (unwatched.contains(active.id)) continue;
    tcp_info facts{};
    socklen_t size = sizeof(facts);
    if (getsockopt(active.descriptor, IPPROTO_TCP, TCP_INFO, &facts, &size) ==
        0) {
      const auto received = static_cast<int64_t>(facts.tcpi_bytes_received);
      int unread = 0;
      ioctl(active.descriptor, FIONREAD, &unread);
      round.active.push_back({active.id, std::move(active.peer), received,
                              unread,
                              static_cast<int64_t>(facts.tcpi_bytes_sent)});
      // Check it again in the next round, because epoll does not report data
      // that the owner reads before this thread wakes up.
      if (connections_.AddReceivedBytes(active.id, received)) continue;
    }
    epoll_event event{};
    event.events = EPOLLIN | EPOLLONESHOT;
    event.data.u64 = active.id;
    epoll_ctl(epoll_, EPOLL_CTL_MOD, active.descriptor, &event);
  }
  owner_.wants_round = owner_.watch(round);
}

void EpollAcceptor::Serve(const epoll_event& event) {
  if (event.data.u64 == kWake) {
    uint64_t ignored = 0;
    [[maybe_unused]] const ssize_t size =
        ::read(wake_, &ignored, sizeof(ignored));
  } else if (event.data.u64 == kListen) {
    AcceptSome();
  } else {
    Look(event.data.u64, event.events);
  }
}

void EpollAcceptor::AcceptSome() {
  for (int i = 0; i < kAcceptsPerRound && listening_ >= 0; ++i) {
    const int descriptor =
        accept4(listening_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
    if (descriptor >= 0) {
      Admit(descriptor);
      continue;
    }
    if (errno == EAGAIN || errno == EWOULDBLOCK) return;
    if (OutOfDescriptors(errno)) {
      ShedOne();
    } else if (errno != EINTR && errno != ECONNABORTED) {
      // ENOBUFS, ENOMEM and network errors are temporary. Do not retry in a
      // busy loop.
      poll(nullptr, 0, kPauseMs);
      return;
    }
  }
}

void EpollAcceptor::SetShedding(bool shedding) {
  if (std::exchange(shedding_, shedding) == shedding) return;
  LOG_IF(ERROR, shedding)
      << "Listener " << options_.name
      << " has no free file descriptors and refuses connections; "
         "increase LimitNOFILE.";
  LOG_IF(INFO, !shedding) << "Listener " << options_.name
                          << " accepts connections again.";
}

// Accepts and closes a connection with the spare descriptor. Otherwise it would
// stay in the kernel's queue, and the socket would remain ready and keep this
// thread busy.
void EpollAcceptor::ShedOne() {
  SetShedding(true);
  if (spare_ < 0) {
    spare_ = OpenSpare();
    if (spare_ < 0) poll(nullptr, 0, kPauseMs);
    return;
  }
  close(spare_);
  const int descriptor =
      accept4(listening_, nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC);
  if (descriptor >= 0) {
    ++counters_.out_of_descriptors;
    close(descriptor);
  }
  spare_ = OpenSpare();
}

void EpollAcceptor::Admit(int descriptor) {
  if (connections_.open() >= options_.connections_max) {
    ++counters_.over_limit;
    close(descriptor);
    return;
  }
  if (descriptor >= descriptors_end_) {
    SetShedding(true);
    ++counters_.out_of_descriptors;
    close(descriptor);
    return;
  }
  ++counters_.accepted;
  const int on = 1;
  setsockopt(descriptor, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  const uint64_t id = next_id_++;
  connections_.AddWaiting(id, descriptor, clock_.Monotonic());
  if (options_.preface.empty() && !options_.tls)
    return Hand(id, descriptor, /*tls=*/false);
  epoll_event event{};
  // Edge-triggered, so that an incomplete preface does not wake this thread
  // until more data arrives.
  event.events = EPOLLIN | EPOLLRDHUP | EPOLLET;
  event.data.u64 = id;
  if (epoll_ctl(epoll_, EPOLL_CTL_ADD, descriptor, &event) != 0) {
    connections_.Remove(id);
  }
}

void EpollAcceptor::Look(uint64_t id, uint32_t events) {
  const int descriptor = connections_.Waiting(id);
  if (descriptor < 0) {
    // This is the duplicate of a connection that the owner has. If both
    // directions are shut down, the owner has closed it.
    if ((events & (EPOLLHUP | EPOLLERR)) != 0) {
      connections_.Remove(id);
    } else {
      connections_.MarkActive(id);
    }
    return;
  }
  Opening opening = PeekOpening(descriptor, options_.preface);
  if (opening == Opening::kOther && !options_.second_preface.empty())
    opening = PeekAfterPreface(descriptor, options_.second_preface);
  switch (opening) {
    case Opening::kPreface:
      if (options_.plaintext) return Hand(id, descriptor, /*tls=*/false);
      RefuseProtocol(descriptor, kPlaintextRefused);
      break;
    case Opening::kTls:
      if (!options_.tls) {
        ++counters_.wrong_preface;
        RefuseProtocol(descriptor, kTlsRefused);
        break;
      }
      // A client that has given up needs no handshake.
      if ((events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0) break;
      handshakes_.insert(id);
      return;
    case Opening::kTooFew:
      return;
    case Opening::kHttp1:
      ++counters_.wrong_preface;
      Answer(descriptor, options_.http1_answer);
      break;
    case Opening::kOther:
      ++counters_.wrong_preface;
      if (!options_.other_protocol.empty())
        other_protocols_.Add(PeerAddress(descriptor).ToString(),
                             options_.other_protocol);
      break;
    case Opening::kGone:
      break;
  }
  connections_.Remove(id);
}

void EpollAcceptor::RefuseProtocol(int descriptor, const char* cause) {
  if (options_.refusals == nullptr) return;
  options_.refusals->Add(PeerAddress(descriptor).ToString(), cause);
}

void EpollAcceptor::BeginHandshakes(absl::Duration now) {
  next_handshake_ = std::max(next_handshake_, now - kHandshakeBurst);
  while (!handshakes_.empty() && next_handshake_ <= now) {
    const uint64_t id = handshakes_.extract(handshakes_.begin()).value();
    const int descriptor = connections_.Waiting(id);
    if (descriptor < 0) continue;
    next_handshake_ += absl::Seconds(1) / options_.handshakes_per_second_max;
    Hand(id, descriptor, /*tls=*/true);
  }
  const bool pause = !handshakes_.empty();
  if (std::exchange(paused_, pause) == pause || listening_ < 0) return;
  epoll_event listen{};
  if (!pause) listen.events = EPOLLIN;
  listen.data.u64 = kListen;
  epoll_ctl(epoll_, EPOLL_CTL_MOD, listening_, &listen);
}

void EpollAcceptor::Hand(uint64_t id, int descriptor, bool tls) {
  int duplicate = fcntl(descriptor, F_DUPFD_CLOEXEC, 0);
  if (duplicate >= descriptors_end_) close(std::exchange(duplicate, -1));
  SetShedding(duplicate < 0);
  if (duplicate < 0) {
    ++counters_.out_of_descriptors;
    connections_.Remove(id);
    return;
  }
  const std::string peer = PeerAddress(descriptor).ToString();
  epoll_ctl(epoll_, EPOLL_CTL_DEL, descriptor, nullptr);
  connections_.HandOver(id, duplicate, peer, tls);
  const bool second = !options_.second_preface.empty() &&
                      TrySkipPreface(descriptor, options_.second_preface);
  if (second) unwatched_.insert(id);
  epoll_event event{};
  // epoll always reports the end of both directions. Received data is reported
  // once per round, so that busy connections do not wake this thread all the
  // time. The end is also reported only once, because the registration lasts
  // until the owner has closed its descriptor too.
  event.events = EPOLLONESHOT;
  if (owner_.watch != nullptr && !second) event.events |= EPOLLIN;
  event.data.u64 = id;
  epoll_ctl(epoll_, EPOLL_CTL_ADD, duplicate, &event);
  owner_.take(descriptor, {id, peer, absl::ZeroDuration(), tls, second});
}

void EpollAcceptor::DropLateCallers() {
  if (connections_.waiting() == 0) return;
  const absl::Duration since = clock_.Monotonic() - options_.preface_timeout;
  for (uint64_t id : connections_.WaitingSince(since)) {
    ++counters_.preface_timeouts;
    connections_.Remove(id);
  }
}

void EpollAcceptor::CloseListening() {
  if (listening_ < 0) return;
  close(listening_);
  listening_ = -1;
  connections_.RemoveWaiting();
}

}  // namespace

absl::StatusOr<std::unique_ptr<TcpAcceptor>> TcpAcceptor::Bind(
    const Options& options) {
  ASSIGN_OR_RETURN(
      const int listening,
      OpenListeningSocket(options.host, options.port, options.listens));
  if (options.unpaced_on_loopback && LocalAddress(listening).IsLoopback()) {
    // Connections inherit it. If the kernel refuses, its default works too.
    constexpr std::string_view kReno = "reno";
    setsockopt(listening, IPPROTO_TCP, TCP_CONGESTION, kReno.data(),
               kReno.size());
  }
  Options bounded = options;
  // Each connection needs two descriptors: its own and the duplicate.
  const int64_t limit = RaiseDescriptorLimit();
  const int64_t kept = std::min(kDescriptorsKept, limit / 2);
  bounded.connections_max = static_cast<int32_t>(
      std::min<int64_t>(bounded.connections_max, (limit - kept) / 2));
  return std::make_unique<EpollAcceptor>(
      bounded, listening, limit - std::min(kHighestDescriptorsKept, limit / 8));
}

void RegisterListenerMetrics(const std::string& name,
                             const TcpAcceptor* acceptor,
                             const RefusalLog* refusals,
                             std::function<int64_t()> offenders,
                             Registry* registry) {
  const Labels listener = {{"listener", name}};
  registry->AddGaugeFunction(
      "barnabas_connections", "Open connections.", listener,
      [acceptor] { return static_cast<double>(acceptor->facts().open); });
  const auto refused = [&](const std::string& reason,
                           std::function<int64_t()> count) {
    registry->AddCounterFunction(
        "barnabas_connections_refused_total",
        "Connections that the listener refused or closed, by reason.",
        {{"listener", name}, {"reason", reason}},
        [count = std::move(count)] { return static_cast<double>(count()); });
  };
  refused("over_limit", [acceptor] { return acceptor->facts().over_limit; });
  refused("out_of_descriptors",
          [acceptor] { return acceptor->facts().out_of_descriptors; });
  refused("wrong_preface",
          [acceptor] { return acceptor->facts().wrong_preface; });
  refused("preface_timeout",
          [acceptor] { return acceptor->facts().preface_timeouts; });
  refused("tls_handshake", [refusals] { return refusals->count(); });
  refused("offender", std::move(offenders));
}

int32_t ConnectionsThatFit(int64_t connection_bytes, double share) {
  const int64_t in_process = MemoryLimitBytes() / 4 / connection_bytes;
  return static_cast<int32_t>(std::min<double>(
      kConnectionsMax, static_cast<double>(in_process) * share));
}

int64_t RaiseDescriptorLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return 0;
  if (limit.rlim_cur < limit.rlim_max) {
    limit.rlim_cur = limit.rlim_max;
    setrlimit(RLIMIT_NOFILE, &limit);
    getrlimit(RLIMIT_NOFILE, &limit);
  }
  return static_cast<int64_t>(std::min<rlim_t>(limit.rlim_cur, 1LL << 40));
}

}  // namespace barnabas::env
