// RequestBundles: has a leader upload its bundles, and waits for them as long
// as the upload makes progress.
//
// The keeper calls it on the loop of the context. An older leader reports no
// progress, and gets the time that a slow link needs for `bytes_max`.
#ifndef BARNABAS_BROKER_REMOTE_BUNDLE_REQUEST_H_
#define BARNABAS_BROKER_REMOTE_BUNDLE_REQUEST_H_

#include "broker/remote/remote_context.h"

namespace barnabas::broker {

// `bytes_max` is the size of all logs in `wanted`.
void RequestBundles(RemoteContext* context, BrokerId leader,
                    internal::v1::BundleCall wanted, int64_t bytes_max,
                    RemoteReply done);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REMOTE_BUNDLE_REQUEST_H_
