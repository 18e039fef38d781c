// WriteBundles: uploads the records of a cut that neither a chunk nor an
// earlier piece has.
//
// Partitions share bundles, so the number of requests depends only on the
// bytes. Compacted, internal and other topics each have their own series of
// bundles, because their pieces live for different times. A compacted partition
// that fills a bundle also has its own series. A partition whose chunks are far
// behind becomes partial. After an error of the store, the answer has the
// partitions that are completely uploaded. Call it on the loop of the context.
#ifndef BARNABAS_BROKER_REMOTE_BUNDLE_WRITER_H_
#define BARNABAS_BROKER_REMOTE_BUNDLE_WRITER_H_

#include <atomic>
#include <functional>
#include <memory>

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

// This number of bundles is uploaded at a time. Each is in memory twice.
inline constexpr int kBundleUploadsMax = 4;

// A counter that grows with each piece that is read and each bundle that is
// uploaded, and while the limit on the rate delays the upload.
using BundleProgress = std::shared_ptr<const std::atomic<int64_t>>;

// Ends the holds of these partitions. Returns false if a hold has not lasted,
// so that a log may have been compacted beyond the cut.
using ReleaseRead = std::function<bool(const std::vector<TopicPartition>&)>;

BundleProgress WriteBundles(RemoteContext* context,
                            const internal::v1::BundleCall& call,
                            ReleaseRead release, RemoteReply reply);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_BUNDLE_WRITER_H_
