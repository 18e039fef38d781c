#include "broker/partition/aborted_orphans.h"

#include <utility>

#include "absl/strings/str_cat.h"

namespace barnabas::broker {
namespace {

std::string TextOfOrphan(const AbortedOrphans::Orphan& orphan) {
  return absl::StrCat("has aborted the transaction of producer ",
                      orphan.producer.value(), " in ", orphan.participant,
                      ", because its coordinator does not know it; one of the "
                      "two has lost committed records");
}

}  // namespace

AbortedOrphans::AbortedOrphans(env::Registry* registry, LossReports* losses)
    : count_(
          registry->AddCounter("barnabas_transaction_orphans_total",
                               "Open transactions that a leader has aborted "
                               "because their coordinator did not know them.")),
      losses_(losses) {}

void AbortedOrphans::Add(Orphan orphan) {
  count_->Increment();
  losses_->Add({.message = "it " + TextOfOrphan(orphan),
                .hint = "the rest of that transaction may be committed, so "
                        "check the output of its program"});
  absl::MutexLock lock(&mutex_);
  last_ = std::move(orphan);
}

std::optional<AbortedOrphans::Orphan> AbortedOrphans::Last() const {
  absl::MutexLock lock(&mutex_);
  return last_;
}

}  // namespace barnabas::broker
