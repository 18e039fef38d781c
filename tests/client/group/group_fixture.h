// A controller and three brokers that the tests of a suite share.
//
// Each test has a topic and a group with its own name. It may end brokers; they
// run again, with all replicas in sync, before the next test begins.
#ifndef BARNABAS_TESTS_CLIENT_GROUP_GROUP_FIXTURE_H_
#define BARNABAS_TESTS_CLIENT_GROUP_GROUP_FIXTURE_H_

#include <glog/logging.h>

#include <functional>
#include <map>
#include <memory>
#include <numeric>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/admin/admin.h"
#include "client/admin/group_admin.h"
#include "client/producer/producer.h"
#include "controller/quorum/format.h"
#include "storage/env/posix_file.h"
#include "storage/env/random.h"
#include "storage/env/system_clock.h"
#include "tests/e2e/local_cluster.h"
#include "tests/support/matchers.h"

namespace barnabas::client {

inline constexpr absl::Duration kPatience = absl::Seconds(60);

inline std::vector<int64_t> Range(int64_t begin, int64_t end) {
  std::vector<int64_t> offsets(end - begin);
  std::iota(offsets.begin(), offsets.end(), begin);
  return offsets;
}

class GroupFixture : public testing::Test {
 protected:
  struct Broker {
    std::string endpoint;
    std::vector<std::string> command;
    std::unique_ptr<e2e::NodeProcess> process;
  };

  static void SetUpTestSuite() {
    cluster_ = std::make_unique<e2e::LocalCluster>(
        absl::StrCat("groups-", env::RandomSeed()));
    cluster_->StartController();
    env::PosixFileSystem files;
    env::SystemClock clock;
    for (const int id : {101, 102, 103}) {
      quorum::FormatOptions format;
      format.files = &files;
      format.clock = &clock;
      format.cluster_id = cluster_->cluster_id();
      format.directory = absl::StrCat(cluster_->broker_data(), id);
      format.node_id = NodeId(id);
      format.seed_low = env::RandomSeed();
      CHECK(files.CreateDirectory(format.directory).ok());
      CHECK(quorum::FormatBroker(format).ok());
      Broker& broker = brokers_[id];
      broker.endpoint = absl::StrCat("127.0.0.1:", e2e::FreePort());
      broker.command = {
          "broker/barnabas-broker",
          absl::StrCat("--set=node.id=", id),
          "--set=node.data_dirs=" + format.directory,
          "--set=cluster.id=" + cluster_->cluster_id().ToString(),
          "--set=cluster.controllers=1@" + cluster_->peer_endpoint(),
          "--set=listeners.client.bind=" + broker.endpoint,
          "--set=listeners.peer.bind=127.0.0.1:0",
          "--set=listeners.http.bind=127.0.0.1:0"};
    }
  }

  static void TearDownTestSuite() {
    brokers_.clear();
    cluster_.reset();
  }

  void SetUp() override {
    for (auto& [id, broker] : brokers_) {
      client_.bootstrap.push_back(broker.endpoint);
      if (broker.process != nullptr) continue;
      broker.process = std::make_unique<e2e::NodeProcess>(
          broker.command, cluster_->broker_output());
    }
    client_.request_timeout = kPatience;
    ASSERT_OK_AND_ASSIGN(admin_, Admin::Create(client_));
    ASSERT_OK_AND_ASSIGN(groups_, GroupAdmin::Create(client_));
    // A broker that is still fenced would get replicas, but lead none of them.
    ASSERT_TRUE(Eventually([this] { return AllRun(); }));
    ASSERT_TRUE(Eventually([this] { return TryCreateTopic(name_); }));
    ASSERT_TRUE(Eventually([this] { return AllInSync(); }));
  }

  bool AllRun() {
    const auto described = admin_->DescribeCluster();
    if (!described.ok()) return false;
    size_t running = 0;
    for (const v1::BrokerInfo& broker : described->brokers()) {
      if (broker.state() == v1::BROKER_STATE_RUNNING) ++running;
    }
    return running == brokers_.size();
  }

  bool AllInSync() {
    v1::ListTopicsRequest request;
    request.set_include_internal(true);
    const auto listed = admin_->ListTopics(request);
    if (!listed.ok()) return false;
    for (const v1::TopicSummary& topic : listed->topics()) {
      if (topic.under_replicated() > 0) return false;
    }
    return true;
  }

  void TearDown() override {
    for (const auto& [id, broker] : brokers_) {
      if (broker.process == nullptr) continue;
      EXPECT_FALSE(broker.process->WaitForExit(absl::ZeroDuration()))
          << e2e::ReadText(cluster_->broker_output());
    }
  }

  // Returns false after kPatience, or if the controller has ended.
  static bool Eventually(const std::function<bool()>& condition) {
    const env::SystemClock clock;
    const absl::Duration until = clock.Monotonic() + kPatience;
    while (!condition()) {
      if (clock.Monotonic() > until ||
          cluster_->controller()->WaitForExit(absl::Milliseconds(10))) {
        return false;
      }
    }
    return true;
  }

  // The topic has three replicas.
  bool TryCreateTopic(const std::string& name) {
    v1::CreateTopicsRequest request;
    v1::CreateTopic* topic = request.add_topics();
    topic->set_name(name);
    topic->set_partitions(partitions_);
    topic->set_replication_factor(3);
    const auto created = admin_->CreateTopics(request);
    return created.ok() && !created->results(0).has_error();
  }

  // The values count from 0.
  void Produce(int32_t partition, int count) {
    ASSERT_OK_AND_ASSIGN(const auto producer,
                         Producer::Create({.client = client_}));
    for (int i = 0; i < count; ++i) {
      const std::string number = std::to_string(i);
      ASSERT_OK(producer->Send(
          {.topic = name_, .value = number, .partition = partition}));
    }
    ASSERT_OK(producer->Close(kPatience));
  }

  // Returns -1 if nothing is committed.
  int64_t CommittedOffset(int32_t partition) {
    v1::GetOffsetsRequest request;
    request.set_group(name_);
    const v1::GetOffsetsResponse response =
        groups_->GetOffsets(request).value();
    for (const v1::GroupOffset& offset : response.offsets()) {
      if (offset.partition() == partition) return offset.offset();
    }
    return -1;
  }

  void SetOffset(int32_t partition, int64_t offset) {
    v1::CommitOffsetsRequest request;
    request.set_group(name_);
    v1::GroupOffset* added = request.add_offsets();
    added->set_topic(name_);
    added->set_partition(partition);
    added->set_offset(offset);
    ASSERT_TRUE(groups_->CommitOffsets(request).value().refused().empty());
  }

  v1::DescribeGroupResponse Describe() {
    v1::DescribeGroupRequest request;
    request.set_group(name_);
    return groups_->DescribeGroup(request).value();
  }

  void RemoveOnlyMember() {
    v1::RemoveMemberRequest request;
    request.set_group(name_);
    request.set_member(Describe().members().at(0).member_id());
    ASSERT_OK(groups_->RemoveMember(request));
  }

  static inline std::unique_ptr<e2e::LocalCluster> cluster_;
  static inline std::map<int, Broker> brokers_;

  const std::string name_ =
      testing::UnitTest::GetInstance()->current_test_info()->name();
  // Of the topic. A suite may change it before SetUp.
  int32_t partitions_ = 2;
  ClientOptions client_;
  std::unique_ptr<Admin> admin_;
  std::unique_ptr<GroupAdmin> groups_;
};

}  // namespace barnabas::client

#endif  // BARNABAS_TESTS_CLIENT_GROUP_GROUP_FIXTURE_H_
