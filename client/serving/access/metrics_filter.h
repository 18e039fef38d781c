// Hides the series that name a topic or group from callers of /metrics who may
// not describe the cluster.
//
// The other series remain, so that basic monitoring needs no right.
#ifndef BARNABAS_CLIENT_SERVING_ACCESS_METRICS_FILTER_H_
#define BARNABAS_CLIENT_SERVING_ACCESS_METRICS_FILTER_H_

#include <functional>

#include "client/serving/access/admission.h"
#include "storage/env/http_server.h"

namespace barnabas::rpc {

void FilterMetrics(std::function<KnownRules()> rules, bool common_name,
                   env::HttpServer::Options* options);

}  // namespace barnabas::rpc

#endif  // BARNABAS_CLIENT_SERVING_ACCESS_METRICS_FILTER_H_
