#include "broker/partition/aborted_orphans.h"

#include <glog/logging.h>

#include <utility>

#include "absl/strings/str_cat.h"
#include "barnabas/v1/cluster_admin.pb.h"

namespace barnabas::broker {
namespace {

std::string TextOfOrphan(const AbortedOrphans::Orphan& orphan) {
  return absl::StrCat("has aborted the transaction of producer ",
                      orphan.producer.value(), " in ", orphan.participant,
                      ", because its coordinator does not know it; one of the "
                      "two has lost committed records");
}

}  // namespace

AbortedOrphans::AbortedOrphans(env::Registry* registry)
    : count_(registry->AddCounter(
          "barnabas_transaction_orphans_total",
          "Open transactions that a leader has aborted "
          "because their coordinator did not know them.")) {}

void AbortedOrphans::Add(Orphan orphan) {
  count_->Increment();
  LOG(ERROR) << "This broker " << TextOfOrphan(orphan);
  absl::MutexLock lock(&mutex_);
  last_ = std::move(orphan);
}

std::optional<AbortedOrphans::Orphan> AbortedOrphans::Last() const {
  absl::MutexLock lock(&mutex_);
  return last_;
}

void AbortedOrphans::AddFinding(absl::Duration now,
                                internal::v1::BrokerFaults& faults) const {
  const std::optional<Orphan> last = Last();
  if (!last.has_value() || now - last->aborted_at > kReportTime) return;
  internal::v1::BrokerFinding* const finding = faults.add_findings();
  finding->set_level(v1::HEALTH_LEVEL_WARNING);
  finding->set_kind(v1::HEALTH_KIND_RECORDS_LOST);
  finding->set_message("it " + TextOfOrphan(*last));
  finding->set_hint(
      "the rest of that transaction may be committed, so check the output of "
      "its program; the log of the broker names all such transactions; this "
      "warning ends after a day or a restart");
}

}  // namespace barnabas::broker
