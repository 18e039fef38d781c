// Tests `barnabas dev` with local clusters whose nodes do not run.
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "storage/env/net/socket_address.h"
#include "storage/env/posix_file.h"
#include "storage/log/identity.h"
#include "tests/tools/cli/command_fixture.h"
#include "tools/cli/dev/dev_listeners.h"
#include "tools/cli/dev/dev_state.h"
#include "tools/cli/dev/node_process.h"
#include "tools/cli/dev/port_block.h"
#include "tools/cli/dev/run_flags.h"

namespace barnabas::cli {
namespace {

class DevTest : public CommandTest {
 protected:
  DevTest() {
    home_ = testing::TempDir() + "/dev";
    std::filesystem::remove_all(home_);
  }

  static void Write(const std::string& path) {
    std::filesystem::create_directories(
        std::filesystem::path(path).parent_path());
    std::ofstream(path) << "text";
  }

  static bool Exists(const std::string& path) {
    return std::filesystem::exists(path);
  }

  // Creates the state after `dev start`, with one broker.
  void Start(const std::string& data) {
    DevCluster cluster;
    cluster.data = data;
    cluster.cluster_id = "a cluster";
    cluster.nodes.emplace_back().id = 100;
    ASSERT_TRUE(SaveCluster(cluster).ok());
    ASSERT_TRUE(SetRunning(Environment(), data).ok());
    Write(data + "/broker-100/node.yaml");
    Write(data + "/broker-100/log.txt");
    Write(data + "/broker-100/data/identity");
  }

  DevEnvironment Environment() const {
    return [this](const std::string& name) {
      return name == "HOME" ? std::optional(home_) : std::nullopt;
    };
  }
};

TEST_F(DevTest, PurgeDeletesTheLastStartedCluster) {
  const std::string precious = DefaultDevData(Environment());
  const std::string scratch = home_ + "/scratch";
  for (const std::string& data : {precious, scratch}) {
    Start(data);
    EXPECT_EQ(Run({"dev", "stop"}).code, 0);
  }
  EXPECT_EQ(Run({"dev", "purge", "-y"}).code, 0);
  EXPECT_FALSE(Exists(scratch));
  EXPECT_TRUE(Exists(precious + "/broker-100/data/identity"));
  // Nothing was started since then, so the cluster to delete is not known.
  const Ran again = Run({"dev", "purge", "-y"});
  EXPECT_EQ(again.code, 2);
  EXPECT_NE(again.err.find("try: barnabas dev purge --data " + precious),
            std::string::npos)
      << again.err;
  EXPECT_TRUE(Exists(precious + "/broker-100/data/identity"));
}

TEST_F(DevTest, PurgeKeepsFilesOfOthers) {
  const std::string data = home_ + "/work";
  const Words others = {"/notes.txt", "/src/main.cc", "/broker-100/notes.txt"};
  for (const std::string& path : others) Write(data + path);
  Start(data);
  EXPECT_EQ(Run({"dev", "purge", "-y", "--data", data + "/"}).code, 0);
  for (const std::string& path : others) EXPECT_TRUE(Exists(data + path));
  for (const char* path : {"/cluster.json", "/broker-100/node.yaml",
                           "/broker-100/log.txt", "/broker-100/data"}) {
    EXPECT_FALSE(Exists(data + path)) << path;
  }
}

TEST_F(DevTest, PurgeKeepsAStoreThatTheClusterHasNotClaimed) {
  const std::string version(20, '0');
  const std::string id(22, 'A');
  const std::string floor = home_ + "/remote/floors/" + version;
  const std::string identity = home_ + "/remote/identity";
  for (const std::string& path :
       {identity, floor,
        absl::StrCat(home_, "/remote/claims/", version, ".", id, ".", id)}) {
    Write(path);
    Start(home_);
    EXPECT_EQ(Run({"dev", "purge", "-y"}).code, 0);
    EXPECT_TRUE(Exists(path)) << path;
    std::ofstream(identity) << "Barnabas\n";
  }
  EXPECT_TRUE(Exists(floor));
}

TEST_F(DevTest, CertificatesOfTheUserAreNeitherReplacedNorPurged) {
  const std::string key = home_ + "/dev-tls/ca/ca.key";
  Write(key);
  Start(home_);
  EXPECT_EQ(Run({"dev", "start", "--tls", "--dry-run"}).code, 5);
  EXPECT_EQ(Run({"dev", "purge", "-y"}).code, 0);
  EXPECT_TRUE(Exists(key));
}

TEST_F(DevTest, PurgeKeepsALinkToTheDirectory) {
  Write(home_ + "/project/notes.txt");
  std::filesystem::create_symlink("project", home_ + "/link");
  Start(home_ + "/link");
  EXPECT_EQ(Run({"dev", "purge", "-y"}).code, 0);
  EXPECT_TRUE(Exists(home_ + "/link/notes.txt"));
}

TEST_F(DevTest, PurgeRefusesADataDirectoryInUse) {
  Start(home_);
  const std::string path = home_ + "/broker-100/data/lock";
  const auto lock = env::PosixFileSystem().Lock(path);
  EXPECT_EQ(Run({"dev", "purge", "-y"}).code, 5);
  EXPECT_TRUE(Exists(path));
}

TEST_F(DevTest, PurgeRefusesTheDataDirectoryOfAnotherCluster) {
  Start(home_);
  const std::string data = home_ + "/broker-100/data";
  std::filesystem::remove_all(data);
  env::PosixFileSystem files;
  const log::Identity other{log::kDirectoryFormatVersion,
                            Uuid::FromRandom(1, 1), NodeId(100), "broker",
                            Uuid::FromRandom(2, 2)};
  ASSERT_TRUE(log::WriteIdentity(&files, data, other).ok());
  EXPECT_EQ(Run({"dev", "purge", "-y"}).code, 5);
  EXPECT_TRUE(Exists(data));
}

TEST_F(DevTest, PurgeOfAnotherClusterKeepsTheRunningOne) {
  Start(home_ + "/other");
  Start(home_ + "/running");
  EXPECT_EQ(Run({"dev", "purge", "-y", "--data", home_ + "/other"}).code, 0);
  EXPECT_NE(Run({"dev", "status", "-o", "json"}).out.find("/running"),
            std::string::npos);
}

TEST_F(DevTest, StartRefusesAPortInUse) {
  const absl::StatusOr<int> socket = env::OpenListeningSocket("127.0.0.1", 0);
  ASSERT_TRUE(socket.ok()) << socket.status();
  const std::string port = std::to_string(env::LocalAddress(*socket).port());
  const std::string data = home_ + "/data";
  const Ran ran = Run({"dev", "start", "--data", data, "--port-base", port});
  close(*socket);
  EXPECT_EQ(ran.code, 5) << ran.err;
  EXPECT_NE(ran.err.find("port " + port + " of broker 100 is in use by "),
            std::string::npos)
      << ran.err;
  EXPECT_NE(ran.err.find("--port-base"), std::string::npos) << ran.err;
  EXPECT_FALSE(Exists(data));
  EXPECT_EQ(Run({"dev", "status"}).code, 4);
}

TEST_F(DevTest, StartKeepsFoldersOfOthers) {
  const std::string data = home_ + "/data";
  Write(data + "/broker-100/node.yaml");
  const Ran ran = Run({"dev", "start", "--data", data});
  EXPECT_EQ(ran.code, 5) << ran.err;
  EXPECT_NE(ran.err.find("did not create"), std::string::npos) << ran.err;
  EXPECT_FALSE(Exists(data + "/cluster.json"));
}

TEST_F(DevTest, RunRefusesWrongUseBeforeItCreatesAnything) {
  for (Words words :
       std::vector<Words>{{"pytest", "-q"},
                          {"--"},
                          {"--topic", "t:0"},
                          {"--until-stdin-closes", "--", "true"},
                          {"--advertised", "host:1"},
                          {"--bind", "127.0.0.1:1"},
                          {"--bind", "127.0.0.1", "--brokers", "2"},
                          {"--bind", "127.0.0.1", "--advertised", "host"}}) {
    words.insert(words.begin(), {"dev", "run", "--data", home_});
    EXPECT_EQ(Run(words).code, 2) << words.back();
    EXPECT_FALSE(Exists(home_));
  }
}

TEST_F(DevTest, RunKeepsThePortsOfSeveralControllers) {
  DevCluster cluster;
  cluster.data = home_;
  cluster.cluster_id = "a cluster";
  for (int i = 0; i < 3; ++i) cluster.nodes.emplace_back().controller = true;
  ASSERT_TRUE(SaveCluster(cluster).ok());
  const Ran ran =
      Run({"dev", "run", "--data", home_, "--port-base=5000", "--dry-run"});
  EXPECT_EQ(ran.code, 5) << ran.err;
}

TEST_F(DevTest, RunRefusesACopyOfTheClusterInTheBackground) {
  DevCluster cluster;
  cluster.data = DataDirectory(home_ + "/original");
  cluster.cluster_id = absl::StrCat("cluster of ", getpid());
  DevNode& node = cluster.nodes.emplace_back();
  node.pid = getpid();
  node.start_ticks = StartTicksOf(node.pid);
  ASSERT_TRUE(SaveCluster(cluster).ok());
  ASSERT_TRUE(SetRunning(Environment(), cluster.data).ok());
  EXPECT_TRUE(PortBlock().ExcludeCopies(Environment(), cluster).ok());
  cluster.data = home_ + "/copy";
  EXPECT_FALSE(PortBlock().ExcludeCopies(Environment(), cluster).ok());
}

TEST(DevRunTest, ReservesPortsOnWhichNothingListens) {
  DevCluster first;
  first.nodes.emplace_back();
  DevCluster second = first;
  PortBlock blocks[2];
  ASSERT_TRUE(blocks[0].Choose(/*seed=*/7, &first).ok());
  ASSERT_TRUE(blocks[1].Choose(/*seed=*/7, &second).ok());
  EXPECT_NE(first.port_base, second.port_base);
}

TEST(DevRunTest, BindsOnlyTheListenersOfClients) {
  DevCluster cluster;
  cluster.foreground = true;
  cluster.addresses = {"0.0.0.0", "", "host:1", "name"};
  DevNode broker;
  broker.kafka_port = kUsualKafkaPort;
  Words found;
  for (const DevListener& each : ListenersOf(cluster, broker)) {
    found.push_back(absl::StrCat(each.name, " ", each.bind.ToString(), " ",
                                 each.advertised.ToString()));
  }
  EXPECT_EQ(found, (Words{"external 0.0.0.0:9292 127.0.0.1:9292",
                          "client 0.0.0.0:19292 name:19292",
                          "kafka_external 0.0.0.0:9092 host:1",
                          "kafka 0.0.0.0:19092 name:19092",
                          "peer 127.0.0.1:9293 127.0.0.1:9293",
                          "http 127.0.0.1:9294 127.0.0.1:9294"}));
}

TEST(DevRunTest, AnAddressFileNeedsBothAddresses) {
  EXPECT_FALSE(ApplyAddressFile({}, "ADVERTISED=a:1\n").ok());
  const auto both =
      ApplyAddressFile({}, "KAFKA_ADVERTISED=b:2\r\nADVERTISED=a:1\r\n");
  ASSERT_TRUE(both.ok()) << both.status();
  EXPECT_EQ(both->advertised, "a:1");
  EXPECT_EQ(both->kafka_advertised, "b:2");
}

}  // namespace
}  // namespace barnabas::cli
