// Logs a stack trace when the process crashes.
//
// The version and the trace go to standard error, and to the log file if there
// is one. The process then ends by its signal, so a core dump is still written.
// A stack overflow leaves no room for a trace.
#ifndef BARNABAS_STORAGE_ENV_CRASH_TRACE_H_
#define BARNABAS_STORAGE_ENV_CRASH_TRACE_H_

namespace barnabas::env {

// Call it first in main. It keeps the handlers of a sanitizer.
void TraceCrashes();

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_CRASH_TRACE_H_
