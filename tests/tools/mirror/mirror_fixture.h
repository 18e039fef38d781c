// MirrorFixture: the simulator's two clusters, without a network.
//
// The source has the topic "t" with one partition, and the target has its empty
// copy. A violated invariant fails the test.
#ifndef BARNABAS_TESTS_TOOLS_MIRROR_MIRROR_FIXTURE_H_
#define BARNABAS_TESTS_TOOLS_MIRROR_MIRROR_FIXTURE_H_

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/mirror_source.h"
#include "tests/sim/mirror_target.h"
#include "tests/support/matchers.h"
#include "tools/mirror/record_copier.h"
#include "tools/mirror/topic_sync.h"

namespace barnabas::mirror {

// Records the calls of a copier, and lets tests replace some answers.
struct ScriptedSource : sim::MirrorSource {
  using MirrorSource::MirrorSource;

  absl::StatusOr<SourceTopics> Topics(const std::vector<std::string>& names,
                                      int32_t broker) override {
    return topics_answer ? topics_answer()
                         : MirrorSource::Topics(names, broker);
  }
  std::vector<absl::StatusOr<EpochEnd>> EndsOfEpochs(
      const std::vector<SourcePosition>& positions) override {
    calls.emplace_back("check");
    return MirrorSource::EndsOfEpochs(positions);
  }
  absl::StatusOr<Fetched> Fetch(const std::vector<SourcePosition>& positions,
                                const FetchLimits& limits) override {
    calls.emplace_back("fetch");
    fetch_bytes_max = limits.bytes_max;
    if (!error.ok()) return std::exchange(error, {});
    return MirrorSource::Fetch(positions, limits);
  }
  absl::StatusOr<std::vector<v1::Acl>> Acls() override {
    if (before_acls) before_acls();
    if (!error.ok()) return std::exchange(error, {});
    return MirrorSource::Acls();
  }
  absl::StatusOr<Settings> BrokerSettings() override { return broker_settings; }

  std::vector<std::string> calls;
  int32_t fetch_bytes_max = 0;
  std::function<SourceTopics()> topics_answer;
  std::function<void()> before_acls;
  // For the next call of Fetch or Acls.
  absl::Status error;
  Settings broker_settings;
};

struct ScriptedTarget : sim::MirrorTarget {
  using MirrorTarget::MirrorTarget;

  PendingAppend StartAppend(std::vector<v1::MirrorBatches> entries) override {
    return [this, pending = MirrorTarget::StartAppend(std::move(entries))] {
      if (during_append) during_append();
      return pending();
    };
  }

  std::function<void()> during_append;
};

class MirrorFixture : public ::testing::Test, public Host {
 protected:
  void SetUp() override { SyncTopics(); }
  void TearDown() override { EXPECT_EQ(scheduler_.outcome().broken, ""); }

  absl::Duration Now() override { return scheduler_.now(); }
  bool Wait(absl::Duration time) override {
    scheduler_.RunFor(time);
    return true;
  }
  void Say(const std::string& line) override { messages_ += line + "\n"; }
  void Warn(const std::string& subject, const absl::Status& why) override {
    Say(absl::StrCat(subject, ": ", why.message()));
  }

  v1::DescribedMirror Described() { return target_.Describe().value(); }
  CopiedTopic Topic(int index = 0) { return Described().topics(index); }
  v1::MirrorState State() { return Topic().copy().state(); }
  sim::CopyLog& Copy() { return target_.copies().at(Topic().id()).logs[0]; }

  void SyncTopics() {
    TopicSync(link_).Step(Described(), source_.Topics({}, -1).value());
  }
  void Assign(RecordCopier* copier, int index = 0) {
    source_.PublishMetadata();
    copier->Assign(TasksOf({Topic(index)}, source_.Topics({}, -1).value())[0]);
  }
  // Copies once, after any pause for a retry. Returns the calls.
  std::vector<std::string> Round(RecordCopier* copier) {
    Wait(absl::Seconds(2));
    copier->CopyOnce({10000, 10000});
    copier->Finish();
    return std::exchange(source_.calls, {});
  }
  void CopyWithNewCopier(int index = 0) {
    RecordCopier copier(link_);
    Assign(&copier, index);
    Round(&copier);
  }

  sim::MirrorScheduler scheduler_{1};
  ScriptedSource source_{&scheduler_, {.fetches_by_name = true}};
  sim::MirrorSourceLog& log_ = source_.Create("t", /*compacted=*/false).logs[0];
  ScriptedTarget target_{&scheduler_, &source_};
  const Link link_{&source_, &target_, this};
  std::string messages_;
};

}  // namespace barnabas::mirror

#endif  // BARNABAS_TESTS_TOOLS_MIRROR_MIRROR_FIXTURE_H_
