#include "storage/env/net/refusal_log.h"

#include <glog/logging.h>

namespace barnabas::env {

void RefusalLog::Add(const std::string& peer, const std::string& cause) {
  ++count_;
  absl::MutexLock lock(&mutex_);
  if (const absl::Duration now = clock_.Monotonic(); now >= minute_end_) {
    minute_end_ = now + absl::Minutes(1);
    logged_.clear();
  }
  const std::string host = peer.substr(0, peer.rfind(':'));
  if (logged_.size() == kLinesMax || !logged_.insert(host + cause).second)
    return;
  LOG(WARNING) << "Listener " << listener_ << " " << action_ << " " << peer
               << ": " << cause << ".";
}

}  // namespace barnabas::env
