#include "broker/remote/bundle_request.h"

#include <algorithm>
#include <utility>

#include "broker/remote/bundle_writer.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// A short fault of the network must not discard a long upload.
constexpr int kFailedPollsMax = 3;
// Only whole bundles count as progress. The leader itself reports a store that
// does not answer at all, so this rate can be very low.
constexpr int64_t kStalledBytesPerSecond = 16 * kKiB;

// The callback of each call. It passes a copy of itself to the next call.
struct BundlePoll {
  void operator()(absl::StatusOr<RemoteAnswer> answer) {
    failures = answer.ok() ? 0 : failures + 1;
    if (answer.ok() ? answer->progress() == 0
                    : progress == 0 || failures == kFailedPollsMax)
      return done(std::move(answer));
    if (answer.ok() && answer->progress() > progress) {
      progress = answer->progress();
      advanced_at = context->Now();
    }
    if (context->Now() - advanced_at > stall_max)
      return done(WithContext(SilentStore(), "broker " + leader.ToString()));
    context->loop->After(absl::Seconds(failures), [*this] {
      context->CallWithin(leader, call, TransferTimeout(answer_bytes), *this);
    });
  }

  RemoteContext* context;
  BrokerId leader;
  RemoteCall call;
  int64_t answer_bytes;
  absl::Duration stall_max;
  RemoteReply done;

  int64_t progress = 0;
  absl::Duration advanced_at = {};
  int failures = 0;
};

}  // namespace

void RequestBundles(RemoteContext* context, BrokerId leader,
                    internal::v1::BundleCall wanted, int64_t bytes_max,
                    RemoteReply done) {
  RemoteCall poll;
  poll.mutable_bundle()->set_attempt(wanted.attempt());
  poll.mutable_bundle()->set_polls(true);
  const auto call_bytes = static_cast<int64_t>(wanted.ByteSizeLong());
  const int64_t flight_bytes =
      std::min(bytes_max, kBundleUploadsMax * context->BundleBytes());
  const absl::Duration stall_max =
      TransferTimeout(call_bytes) +
      absl::Seconds(flight_bytes / kStalledBytesPerSecond);
  RemoteCall first;
  (*first.mutable_bundle() = std::move(wanted)).set_wants_progress(true);
  context->Call(leader, std::move(first), bytes_max + call_bytes,
                BundlePoll{context, leader, poll, call_bytes, stall_max,
                           std::move(done)});
}

}  // namespace barnabas::broker
