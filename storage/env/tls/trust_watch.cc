#include "storage/env/tls/trust_watch.h"

#include <glog/logging.h>

#include <utility>
#include <vector>

namespace barnabas::tls {
namespace {

constexpr int kRevocationSeconds = 10;

}  // namespace

TrustWatch::TrustWatch(std::string listener,
                       std::shared_ptr<const CertificateSource> certificates,
                       env::TcpAcceptor* acceptor)
    : listener_(std::move(listener)),
      certificates_(std::move(certificates)),
      acceptor_(acceptor),
      trust_epoch_(certificates_->current()->trust_epoch),
      loop_({.clock = &clock_, .name = listener_ + " trust"}) {
  loop_.PostAlways([this] { Check(); });
}

void TrustWatch::Check() {
  loop_.After(absl::Seconds(1), [this] { Check(); });
  const int64_t epoch = certificates_->current()->trust_epoch;
  if (std::exchange(trust_epoch_, epoch) == epoch) return;
  std::vector<env::OpenConnection> open = acceptor_->Connections();
  std::erase_if(open, [](const auto& each) { return !each.tls; });
  LOG(INFO) << "A CA was removed, so listener " << listener_ << " closes its "
            << open.size() << " TLS connections within " << kRevocationSeconds
            << " s.";
  for (size_t i = 0; i < open.size(); ++i) {
    loop_.After(absl::Seconds(kRevocationSeconds) * i / open.size(),
                [this, id = open[i].id] { acceptor_->Shut(id); });
  }
}

}  // namespace barnabas::tls
