// Checks the storage invariants S1 to S12 on a crash image.
//
// An image is opened as a node opens it and compared with the model. There is
// one function per invariant; the result names the first one that is violated
// and what was found. invariants.md defines the names. S8 means that all
// others hold after every power cut, also after a second one, and that the node
// can continue to work. An image from before the directory was formatted may be
// unformatted; it must be possible to format it.
#ifndef BARNABAS_TESTS_STORAGE_CRASH_INVARIANTS_H_
#define BARNABAS_TESTS_STORAGE_CRASH_INVARIANTS_H_

#include <optional>
#include <string>
#include <string_view>

#include "storage/env/clock.h"
#include "storage/log/partition_log.h"
#include "tests/storage/crash/log_model.h"
#include "tests/storage/crash/node_model.h"
#include "tests/storage/crash/tally.h"
#include "tests/support/fault_files.h"

namespace barnabas::crash {

// The violated invariant, or nullopt.
using Verdict = std::optional<Violation>;

// Runs all checks of an opened log.
Verdict CheckLog(const LogModel& model, log::PartitionLog* log, Tally* tally);

// Checks lookups and epochs of a log in use.
Verdict CheckLive(const LogModel& model, const log::PartitionLog& log,
                  Tally* tally);
// Checks that every entry in the index files of a log in use refers to a batch
// (S5).
Verdict CheckIndexFiles(const TopicPartition& partition,
                        env::FileSystem* files);

// Checks that everything up to the durable end exists, in order, and nothing
// else (S1), and that removed data has not come back (S2).
Verdict CheckContents(const LogModel& model, const log::PartitionLog& log);
Verdict CheckStart(const LogModel& model, const log::PartitionLog& log);
// Checks that every lookup equals a linear scan (S5).
Verdict CheckLookUps(const LogModel& model, const log::PartitionLog& log);
Verdict CheckTimes(const LogModel& model, const log::PartitionLog& log);
// Checks that epochs and producers match the batches (P8, I5).
Verdict CheckEpochs(const LogModel& model, const log::PartitionLog& log);
Verdict CheckProducers(const LogModel& model, log::PartitionLog* log);
// Checks that the open and the aborted transactions match the batches (T15).
Verdict CheckTransactions(const LogModel& model, const log::PartitionLog& log);
// Checks that removed bytes were kept in a file (S3).
Verdict CheckCutIsKept(const log::PartitionLog& log, env::FileSystem* files);

// An image of a node's disk.
struct Image {
  support::FaultFiles* files = nullptr;
  const env::Clock* clock = nullptr;
  // A file system that observes `files`, or null.
  env::FileSystem* through = nullptr;
  // Append, stop cleanly and open again after the checks.
  bool continue_after_checks = false;
  // The disk has lost synced data, so an index or snapshot may be damaged
  // inside. Lookups notice that; opening need not.
  bool synced_data_lost = false;
};

// Runs all checks of an image. Opening it changes it.
Verdict CheckImage(const NodeModel& model, const Image& image, Tally* tally);

// Checks that small files have the contents of one complete replacement (S9),
// and that the durable point is not older than the last one synced (S3).
Verdict CheckSmallFiles(const NodeModel& model, const Image& image);
// Checks that another node is refused and changes nothing (S11).
Verdict CheckOwner(const NodeModel& model, const Image& image);

}  // namespace barnabas::crash

#endif  // BARNABAS_TESTS_STORAGE_CRASH_INVARIANTS_H_
