// Registers the standard metrics of a process: process_cpu_seconds_total,
// process_resident_memory_bytes, process_open_fds, process_max_fds and
// process_start_time_seconds.
//
// Values that cannot be determined are 0.
#ifndef BARNABAS_STORAGE_ENV_PROCESS_METRICS_H_
#define BARNABAS_STORAGE_ENV_PROCESS_METRICS_H_

#include "storage/env/clock.h"
#include "storage/env/metrics.h"

namespace barnabas::env {

void RegisterProcessMetrics(const Clock& clock, Registry* registry);

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_PROCESS_METRICS_H_
