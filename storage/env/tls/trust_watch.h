// TrustWatch: closes the TLS connections of a listener when a CA is removed.
//
// It has its own thread, which looks at the certificates every second. The
// connections are closed over ten seconds. Clients whose CA remains connect
// again. The acceptor must outlive this object.
#ifndef BARNABAS_STORAGE_ENV_TLS_TRUST_WATCH_H_
#define BARNABAS_STORAGE_ENV_TLS_TRUST_WATCH_H_

#include <cstdint>
#include <memory>
#include <string>

#include "storage/env/net/tcp_acceptor.h"
#include "storage/env/system_clock.h"
#include "storage/env/thread_event_loop.h"
#include "storage/env/tls/certificate_source.h"

namespace barnabas::tls {

class TrustWatch {
 public:
  TrustWatch(std::string listener,
             std::shared_ptr<const CertificateSource> certificates,
             env::TcpAcceptor* acceptor);

 private:
  void Check();

  const std::string listener_;
  const std::shared_ptr<const CertificateSource> certificates_;
  env::TcpAcceptor* const acceptor_;

  int64_t trust_epoch_;
  const env::SystemClock clock_;
  env::ThreadEventLoop loop_;
};

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_TRUST_WATCH_H_
