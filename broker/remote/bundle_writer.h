// WriteBundles: uploads the records of a cut that neither a chunk nor an
// earlier piece has.
//
// Each compacted topic gets bundles of its own, because these live long. The
// other partitions share theirs. A partition whose chunks are far behind
// becomes partial. One bundle is in memory at a time. Call it on the loop of
// the context.
#ifndef BARNABAS_BROKER_REMOTE_BUNDLE_WRITER_H_
#define BARNABAS_BROKER_REMOTE_BUNDLE_WRITER_H_

#include <functional>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

// Ends the holds of these partitions. Returns false if a hold has not lasted,
// so that a log may have been compacted beyond the cut.
using ReleaseRead = std::function<bool(const std::vector<TopicPartition>&)>;

void WriteBundles(RemoteContext* context, const internal::v1::BundleCall& call,
                  ReleaseRead release, RemoteReply reply);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_BUNDLE_WRITER_H_
