// Workload: the operations of a node on its data directory, one letter per
// step.
//
// It runs steps on a LogDirectory with several logs and updates the NodeModel
// before, during and after each. Because a workload is a string, a failure can
// be printed, repeated and shortened. After an error of the storage, call
// Restart.
//
//   a append            A append large, any codec   e next leader epoch
//   s start a flush     f finish it (or run one)    g next minute
//   t truncate a little T truncate much             m move the log start
//   b begin beyond end  k retention                 w clean stop and start
//   n new partition     d delete one                u move one aside
//   j start the journal c start a checkpoint        C finish it (or run one)
//   r trim the journal  x delete a partition and create it again
//   K kill the process and start it again
//   o append in a transaction                       O commit or abort one
#ifndef BARNABAS_TESTS_STORAGE_CRASH_WORKLOAD_H_
#define BARNABAS_TESTS_STORAGE_CRASH_WORKLOAD_H_

#include <cstdint>
#include <map>
#include <memory>
#include <random>
#include <string>

#include "absl/status/status.h"
#include "storage/env/file.h"
#include "storage/log/log_directory.h"
#include "tests/storage/crash/log_driver.h"
#include "tests/storage/crash/node_model.h"
#include "tests/support/fake_clock.h"

namespace barnabas::crash {

class Workload {
 public:
  Workload(env::FileSystem* files, uint64_t seed, NodeModel* model);

  // Creates the directory, its identity and an unrelated file.
  absl::Status Format();
  // Opens the directory and all logs, and creates the first ones.
  absl::Status Open();
  absl::Status Step(char step);

  // Drops everything, as if the process was killed.
  void Abandon();
  // Opens the directory again after Abandon.
  absl::Status Restart();

  const env::Clock& clock() const { return clock_; }
  const std::map<TopicPartition, std::unique_ptr<LogDriver>>& drivers() const {
    return drivers_;
  }

  // Returns `count` random steps, mostly appends and flushes.
  static std::string DrawSteps(uint64_t seed, int count);
  // The same with a journal.
  static std::string DrawJournalSteps(uint64_t seed, int count);
  // The same with transactions, and with a journal for odd seeds.
  static std::string DrawTransactionSteps(uint64_t seed, int count);

 private:
  LogDriver* DrawDriver();
  absl::Status OpenDirectory();
  absl::Status OpenLog(const TopicPartition& partition, bool is_new);
  absl::Status NewPartition();
  absl::Status StopAndStart();
  absl::Status Remove(bool set_aside, bool creates_again = false);

  // Constant after construction.
  env::FileSystem* const files_;
  NodeModel* const model_;

  // State.
  support::FakeClock clock_;
  std::mt19937_64 random_;
  std::unique_ptr<log::LogDirectory> directory_;
  std::map<TopicPartition, std::unique_ptr<LogDriver>> drivers_;
  uint64_t topics_ = 0;
  uint64_t starts_ = 0;
  int64_t broker_epoch_ = 0;
};

}  // namespace barnabas::crash

#endif  // BARNABAS_TESTS_STORAGE_CRASH_WORKLOAD_H_
