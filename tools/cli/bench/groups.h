// Benchmarks of consumer groups: `bench commit`, and the run of `bench consume
// -g`.
//
// The members of a run are threads. With `verify`, they commit after each poll
// and compare the stored offsets with the acknowledged ones before. They also
// leave and join again regularly, so that they continue at stored offsets.
#ifndef BARNABAS_TOOLS_CLI_BENCH_GROUPS_H_
#define BARNABAS_TOOLS_CLI_BENCH_GROUPS_H_

#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "tools/cli/bench/consume_run.h"
#include "tools/cli/bench/figures.h"
#include "tools/cli/frame/session.h"

namespace barnabas::cli {

struct GroupLoad {
  std::string group;
  bool verify = false;
  // If set, the run does not stop at the end of the topic.
  std::optional<absl::Duration> duration;
};

// Returns the topic in which the group has offsets, if it is only one.
absl::StatusOr<std::string> TopicOfGroup(Session& session,
                                         const std::string& group);

// GROUP_NOT_EMPTY if the group has other members.
absl::StatusOr<BenchResult> RunGroup(Session& session, const GroupLoad& group,
                                     ConsumeLoad load, size_t members);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_BENCH_GROUPS_H_
