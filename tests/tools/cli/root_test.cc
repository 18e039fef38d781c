// Tests the complete command tree: help, unknown flags, errors, output formats
// and exit codes.
#include "tools/cli/root.h"

#include <fcntl.h>
#include <unistd.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "gtest/gtest.h"
#include "proto/types/error.h"
#include "tests/tools/cli/command_fixture.h"
#include "tools/cli/frame/app.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/parser.h"
#include "tools/cli/frame/write_flags.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

class RootTest : public CommandTest {
 protected:
  // Calls `visit` for each command below the root with its path.
  static void Walk(
      const std::function<void(const Command&, const Words&)>& visit) {
    const Command root = RootCommand();
    for (const Command& child : root.children) WalkFrom(child, {}, visit);
  }

  static void WalkFrom(
      const Command& command, Words path,
      const std::function<void(const Command&, const Words&)>& visit) {
    path.push_back(command.name);
    visit(command, path);
    for (const Command& child : command.children) {
      WalkFrom(child, path, visit);
    }
  }
};

Words With(Words words, const Words& more) {
  words.insert(words.end(), more.begin(), more.end());
  return words;
}

std::string Text(const Words& words) { return absl::StrJoin(words, " "); }

// Commands that only read from the cluster.
std::vector<Words> Reading() {
  return {{"topic", "list"},
          {"topic", "list", "-d"},
          {"topic", "describe", "t"},
          {"topic", "describe", "t", "-a"},
          {"topic", "describe", "t", "-p"},
          {"topic", "offsets", "t"},
          {"topic", "offsets", "t", "-o", "@0"},
          {"config", "list"},
          {"config", "describe", "topic/t"},
          {"broker", "list"},
          {"broker", "describe", "100"},
          {"broker", "log-level"},
          {"broker", "log-dirs"},
          {"quorum", "status"},
          {"quorum", "describe"},
          {"partition", "list"},
          {"partition", "list", "t", "--unavailable"},
          {"partition", "describe", "t:0"},
          {"partition", "status"},
          {"broker", "can-restart", "100"},
          {"cluster", "info"},
          {"cluster", "id"},
          {"cluster", "health"},
          {"cluster", "features"},
          {"broker", "log-dirs", "100", "-p"},
          {"topic", "size"},
          {"topic", "size", "t", "-p"},
          {"rpc", "ListTopics"},
          {"rpc", "barnabas.v1.TopicAdmin/ListTopics", "-d", "{}"},
          {"context", "test"}};
}

// Commands that change the cluster, item by item.
std::vector<Words> Writing() {
  return {{"topic", "create", "t"},
          {"topic", "alter", "t", "-c", "a=b"},
          {"topic", "alter", "t", "--partitions", "9"},
          {"topic", "delete", "t", "--yes"},
          {"topic", "trim", "t", "-o", "3", "--yes"},
          {"broker", "drain", "100"},
          {"broker", "undrain", "100"},
          {"broker", "decommission", "100", "--yes"},
          {"partition", "elect", "t:0"},
          {"partition", "transfer-leader", "t:0", "--to", "101"},
          {"partition", "move", "t:0", "--replicas", "101,102"},
          {"partition", "reassign", "--off", "100"},
          {"partition", "cancel", "t:0"},
          {"cluster", "features", "upgrade", "metadata", "2"},
          {"config", "set", "topic/t", "a=b"},
          {"config", "unset", "topic/t", "a"}};
}

TEST_F(RootTest, EveryCommandHasHelp) {
  int commands = 0;
  Walk([&](const Command& command, const Words& path) {
    const Ran ran = Run(With(path, {"--help"}));
    EXPECT_EQ(ran.code, 0) << Text(path);
    EXPECT_EQ(ran.err, "") << Text(path);
    EXPECT_NE(ran.out.find("\nUsage: barnabas " + Text(path)),
              std::string::npos)
        << ran.out;
    EXPECT_EQ(Run(With({"help"}, path)).out, ran.out) << Text(path);
    for (const std::string& line :
         std::vector<std::string>(absl::StrSplit(ran.out, '\n'))) {
      EXPECT_LE(line.size(), 125u) << line;
    }
    ++commands;
  });
  EXPECT_GT(commands, 80);
}

TEST_F(RootTest, EveryFlagOfEveryCommandHasHelpOrIsRefused) {
  Walk([&](const Command& command, const Words& path) {
    if (command.summary.empty()) return;
    for (const Flag& flag : command.flags) {
      EXPECT_NE(flag.help.empty(), flag.refused.empty())
          << Text(path) << " " << flag.names;
      EXPECT_TRUE(flag.set || !flag.refused.empty()) << flag.names;
    }
  });
}

TEST_F(RootTest, AFlagWithHiddenNamesOnlyIsAcceptedAndNotShown) {
  EXPECT_EQ(Run({"storage", "format", "--help"}).out.find("metadata-level"),
            std::string::npos);
  const Ran ran = Run({"storage", "format", "/none", "--metadata-level", "99"});
  EXPECT_EQ(ran.code, 2);
  EXPECT_NE(ran.err.find("--metadata-level"), std::string::npos) << ran.err;
}

TEST_F(RootTest, UnknownFlagsAreUsageErrors) {
  Walk([&](const Command& command, const Words& path) {
    if (!command.refused.empty()) return;
    const Ran ran = Run(With(path, {"--no-such-flag"}));
    EXPECT_EQ(ran.code, 2) << Text(path) << ran.err;
    EXPECT_EQ(ran.out, "") << Text(path);
    EXPECT_NE(ran.err.find("unknown flag --no-such-flag"), std::string::npos)
        << Text(path) << ran.err;
  });
}

TEST_F(RootTest, UnknownVerbsAreUsageErrors) {
  Walk([&](const Command& command, const Words& path) {
    if (command.children.empty()) return;
    EXPECT_EQ(Run(With(path, {"frobnicate"})).code, 2) << Text(path);
    EXPECT_EQ(Run(path).code, 2) << Text(path);
  });
  const Ran ran = Run({"topci", "list"});
  EXPECT_EQ(ran.code, 2);
  EXPECT_NE(ran.err.find("did you mean topic?"), std::string::npos) << ran.err;
}

TEST_F(RootTest, FeaturesThatDoNotExistYetAreRefused) {
  int refused = 0;
  Walk([&](const Command& command, const Words& path) {
    for (const Flag& flag : command.flags) {
      if (flag.refused.empty()) continue;
      const Words names = absl::StrSplit(flag.names, ',');
      Words words = With(path, {names.back()});
      if (!flag.value.empty()) words.push_back("x");
      for (const Argument& argument : command.arguments) {
        if (argument.min > 0) words.push_back("x");
      }
      const Ran ran = Run(words);
      EXPECT_EQ(ran.code, 2) << Text(words) << ran.err;
      EXPECT_NE(ran.err.find("UNSUPPORTED_FEATURE"), std::string::npos)
          << Text(words) << ran.err;
    }
    if (command.refused.empty()) return;
    ++refused;
    const Ran ran = Run(With(path, {"anything", "--at", "all"}));
    EXPECT_EQ(ran.code, 2) << Text(path);
    EXPECT_EQ(ran.out, "") << Text(path);
    EXPECT_NE(ran.err.find("error: barnabas " + Text(path)), std::string::npos)
        << ran.err;
    EXPECT_NE(ran.err.find("reason: UNSUPPORTED_FEATURE\n"), std::string::npos);
    EXPECT_NE(ran.err.find("try: " + command.refused), std::string::npos);
  });
  EXPECT_GT(refused, 26);
  EXPECT_TRUE(script_.calls.empty());
}

TEST_F(RootTest, TheRootHasAllGroups) {
  std::map<std::string, int> known;
  for (const Command& child : RootCommand().children) known[child.name] = 1;
  for (const char* noun :
       {"dev",     "context",  "topic",   "produce",   "consume", "group",
        "cluster", "config",   "broker",  "partition", "quorum",  "txn",
        "quota",   "security", "schema",  "check",     "debug",   "inspect",
        "storage", "generate", "rollout", "health",    "rpc",     "completion",
        "man",     "help",     "version", "queue"}) {
    EXPECT_TRUE(known.contains(noun)) << noun;
  }
}

TEST_F(RootTest, JsonIsValidAndDataStaysOffStderr) {
  std::vector<Words> all = Reading();
  for (const Words& words : Writing()) all.push_back(words);
  all.push_back({"version", "--client"});
  all.push_back({"context", "list"});
  all.push_back({"storage", "random-id"});
  all.push_back({"health"});
  all.push_back({"-X", "list"});
  for (const Words& words : all) {
    const Ran ran = Run(With(words, {"--output", "json"}));
    EXPECT_EQ(ran.code, 0) << Text(words) << ran.err;
    EXPECT_TRUE(ParseJson(ran.out).ok()) << Text(words) << ran.out;
    const Ran lines = Run(With(words, {"--output", "jsonl"}));
    for (const std::string& line : std::vector<std::string>(
             absl::StrSplit(lines.out, '\n', absl::SkipEmpty()))) {
      EXPECT_TRUE(ParseJson(line).ok()) << Text(words) << line;
    }
    EXPECT_EQ(Run(With(words, {"--output", "yaml"})).code, 0) << Text(words);
    const Ran traced = Run(With(words, {"--trace", "-v"}));
    EXPECT_EQ(traced.code, 0) << Text(words);
    EXPECT_EQ(traced.out.find("trace:"), std::string::npos) << traced.out;
  }
}

TEST_F(RootTest, AFailedWriteToStdoutIsNoErrorOfTheCluster) {
  std::vector<Words> all = Reading();
  for (const Words& words : Writing()) all.push_back(words);
  Walk([&](const Command&, const Words& path) {
    all.push_back(With(path, {"--help"}));
  });
  for (const Words& words :
       {Words{"version", "--client"}, Words{"context", "list"},
        Words{"storage", "random-id"}, Words{"health"}, Words{"-X", "list"},
        Words{"help", "formats"}, Words{"completion", "bash"},
        Words{"config", "get", "topic/t", "a"}, Words{"rpc", "--list"},
        Words{"rpc", "--describe", "Tail"}}) {
    all.push_back(words);
  }
  const int full = open("/dev/full", O_WRONLY);
  // The standard output of the process determines the text of the error.
  const int before = dup(STDOUT_FILENO);
  ASSERT_EQ(dup2(full, STDOUT_FILENO), STDOUT_FILENO);
  std::vector<std::pair<Words, Ran>> results;
  for (const Words& words : all) {
    const std::unique_ptr<TextSink> out = SinkTo(STDOUT_FILENO);
    results.emplace_back(words, RunInto(out.get(), words));
  }
  dup2(before, STDOUT_FILENO);
  close(before);
  close(full);
  for (const auto& [words, ran] : results) {
    EXPECT_EQ(ran.code, 1) << Text(words);
    EXPECT_NE(ran.err.find("error: cannot write to standard output: No space "
                           "left on device\n"),
              std::string::npos)
        << Text(words) << ": " << ran.err;
    EXPECT_EQ(ran.err.find("dev start"), std::string::npos) << ran.err;
  }
}

TEST_F(RootTest, EachGrpcStatusOfTheServerHasItsExitCode) {
  std::vector<Words> all = Reading();
  for (const Words& words : Writing()) all.push_back(words);
  all.push_back({"produce", "t"});
  all.push_back({"consume", "t"});
  for (int code = 1; code <= 16; ++code) {
    script_.status =
        absl::Status(static_cast<absl::StatusCode>(code), "as told");
    const int wanted = ExitCodeOf(script_.status);
    for (const Words& words : all) {
      const Ran ran = Run(words);
      EXPECT_EQ(ran.code, wanted) << Text(words) << " " << script_.status;
      EXPECT_EQ(ran.out, "") << Text(words);
      EXPECT_TRUE(ran.err.starts_with("error: ")) << ran.err;
    }
    const Ran json = Run({"topic", "list", "-o", "json"});
    EXPECT_EQ(ParseJson(json.err)->Find("code")->text, std::to_string(code))
        << json.err;
  }
}

TEST_F(RootTest, EachFailedItemHasItsExitCodeAndSeveralHaveOne) {
  for (const ErrorCode code : AllErrorCodes()) {
    script_.item = MakeError(code, "as told", "do it otherwise");
    for (const Words& words : Writing()) {
      const Ran ran = Run(words);
      EXPECT_EQ(ran.code, ExitCodeOf(script_.item))
          << Text(words) << " " << NameOf(code);
      EXPECT_NE(ran.err.find("reason: " + std::string(NameOf(code)) + "\n"),
                std::string::npos)
          << ran.err;
      EXPECT_NE(ran.err.find("try: do it otherwise\n"), std::string::npos);
      EXPECT_NE(ran.err.find("request id: "), std::string::npos) << ran.err;
    }
    EXPECT_EQ(Run({"topic", "create", "a", "b"}).code, 1) << NameOf(code);
  }
}

TEST_F(RootTest, ErrorsNameTheirItemOnce) {
  script_.item =
      MakeError(ErrorCode::kTopicAlreadyExists,
                "topic \"t\" not created: a topic of this name exists");
  Ran ran = Run({"topic", "create", "t"});
  EXPECT_TRUE(
      ran.err.starts_with("error: topic \"t\" not created: a topic of "
                          "this name exists\n"))
      << ran.err;
  script_.item = MakeError(ErrorCode::kTopicAlreadyExists, "exists");
  ran = Run({"topic", "create", "t"});
  EXPECT_TRUE(ran.err.starts_with("error: topic \"t\" not created: exists\n"))
      << ran.err;
}

TEST_F(RootTest, FlagsAcceptCommonSpellings) {
  script_.item = MakeError(ErrorCode::kTopicAlreadyExists, "exists");
  EXPECT_EQ(Run({"topic", "create", "t"}).code, 5);
  EXPECT_EQ(Run({"topic", "create", "t", "--if-not-exists"}).code, 0);
  script_.item = MakeError(ErrorCode::kUnknownTopic, "gone");
  EXPECT_EQ(Run({"topic", "delete", "t", "-y"}).code, 4);
  EXPECT_EQ(Run({"topic", "delete", "t", "-y", "--if-exists"}).code, 0);
}

TEST_F(RootTest, MorePartitionsWarnThatKeysMove) {
  const Words words = {"topic", "alter", "t", "-p", "9", "--output", "json"};
  Ran ran = Run(words);
  EXPECT_EQ(ran.code, 0);
  EXPECT_TRUE(
      ran.err.starts_with("warning: topic t: with 9 partitions, new "
                          "records of a key may go to another "))
      << ran.err;
  EXPECT_TRUE(ParseJson(ran.out).ok()) << ran.out;
  EXPECT_EQ(Run({"topic", "alter", "t", "-c", "a=b"}).err, "");
  script_.item = MakeError(ErrorCode::kInvalidPartitionCount, "fewer");
  ran = Run(words);
  EXPECT_EQ(ran.err.find("warning"), std::string::npos) << ran.err;
}

TEST_F(RootTest, DestructiveCommandsNeedAConfirmation) {
  for (const Words& words : {Words{"topic", "delete", "t"},
                             Words{"topic", "trim", "t", "-o", "end"}}) {
    const Ran ran = Run(words);
    EXPECT_EQ(ran.code, 2) << Text(words);
    EXPECT_NE(ran.err.find("--yes"), std::string::npos) << ran.err;
  }
  EXPECT_TRUE(script_.calls.empty());
  // Commands that only read need no confirmation.
  EXPECT_EQ(Run({"topic", "trim", "t", "-o", "end", "--dry-run"}).code, 0);
}

TEST_F(RootTest, ClientDryRunsSendNoRequest) {
  EXPECT_EQ(Run({"topic", "create", "t", "--dry-run=client"}).code, 0);
  EXPECT_EQ(Run({"config", "set", "a=b", "--dry-run=client"}).code, 0);
  EXPECT_TRUE(script_.calls.empty());
}

TEST_F(RootTest, ListsContainAllPages) {
  EXPECT_EQ(Run({"topic", "list", "-o", "name"}).out, "orders\npayments\n");
  EXPECT_EQ(Run({"topic", "list", "payments", "-o", "name"}).out, "payments\n");
}

TEST_F(RootTest, ColumnsAreFixed) {
  const auto header = [&](const Words& words) {
    const std::string out = Run(words).out;
    Words names =
        absl::StrSplit(out.substr(0, out.find('\n')), ' ', absl::SkipEmpty());
    return Text(names);
  };
  EXPECT_EQ(header({"topic", "list"}),
            "NAME PARTITIONS REPLICAS SIZE RETENTION REMOTE");
  EXPECT_EQ(header({"topic", "list", "-o", "wide"}),
            "NAME PARTITIONS REPLICAS SIZE RETENTION ID MIN-ISR CLEANUP "
            "UNDER-REPLICATED UNAVAILABLE REMOTE");
  EXPECT_EQ(header({"topic", "describe", "t", "-p"}),
            "PARTITION LEADER EPOCH REPLICAS ISR LOG-START HIGH-WATERMARK "
            "SIZE");
  EXPECT_EQ(header({"topic", "describe", "t", "-p", "-o", "wide"}),
            "PARTITION LEADER EPOCH REPLICAS ISR LOG-START HIGH-WATERMARK "
            "SIZE LSO OFFLINE DIR OUT-OF-SYNC");
  EXPECT_EQ(header({"partition", "list"}),
            "TOPIC PARTITION LEADER EPOCH REPLICAS ISR OUT-OF-SYNC STATE");
  EXPECT_EQ(header({"cluster", "health"}), "LEVEL KIND SUBJECT MESSAGE TRY");
  EXPECT_EQ(header({"cluster", "features"}), "FEATURE LEVEL SUPPORTED BEHIND");
  EXPECT_EQ(header({"broker", "list"}),
            "ID HOST RACK STATE LEADERS REPLICAS DISK-USED DISK-FREE VERSION "
            "AGE");
  EXPECT_EQ(header({"topic", "create", "t"}), "NAME STATUS MESSAGE");
}

TEST_F(RootTest, HealthShowsAFindingOfANewerServer) {
  script_.item = absl::InternalError("not healthy");
  script_.health_kind = static_cast<v1::HealthKind>(1000);
  const Ran ran = Run({"cluster", "health"});
  EXPECT_EQ(ran.code, 7);
  EXPECT_NE(ran.out.find("CRITICAL  UNKNOWN  broker 100"), std::string::npos)
      << ran.out;
}

TEST_F(RootTest, TrimNeedsAnOffset) {
  EXPECT_EQ(Run({"topic", "trim", "t", "-y"}).code, 2);
  EXPECT_EQ(Run({"topic", "trim", "t", "-y", "-o", "start"}).code, 2);
  EXPECT_EQ(Run({"topic", "trim", "t", "-y", "-o", "nonsense"}).code, 2);
  EXPECT_TRUE(script_.calls.empty());
  const Ran ran = Run({"topic", "trim", "t", "-y", "--to", "@0"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_NE(ran.out.find("log start 0 -> 3, 1KiB freed, 1KiB left"),
            std::string::npos)
      << ran.out;
  script_.trim_frees = false;
  const std::string out = Run({"topic", "trim", "t", "-y", "-o", "3"}).out;
  EXPECT_NE(out.find("0B freed, 2KiB left (only whole segments are deleted)"),
            std::string::npos)
      << out;
}

TEST_F(RootTest, CompactPrintsItsResult) {
  Ran ran = Run({"topic", "compact", "t", "--wait"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_NE(
      ran.out.find(
          "3 records kept, 4 removed, 2KiB -> 1KiB, offsets [0, 7) unchanged"),
      std::string::npos)
      << ran.out;
  ran = Run({"topic", "compact", "t", "-p", "0"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_NE(ran.out.find("queued; --wait"), std::string::npos) << ran.out;
  script_.item = MakeError(ErrorCode::kInvalidRequest, "not compacted");
  EXPECT_NE(Run({"topic", "compact", "t"}).code, 0);
}

TEST_F(RootTest, RpcTakesAndPrintsJson) {
  const Ran ran = Run({"rpc", "TopicAdmin.ListTopics", "-d",
                       R"({"pattern": "o.*", "pageSize": 5})"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_EQ(ParseJson(ran.out)->Find("nextPageToken")->text, "o.*/5");
  EXPECT_EQ(script_.calls, (Words{"/barnabas.v1.TopicAdmin/ListTopics"}));
  for (const Words& words :
       {Words{"rpc"}, Words{"rpc", "Nonsense"}, Words{"rpc", "FetchStream"},
        Words{"rpc", "ListTopics", "--list"},
        Words{"rpc", "ListTopics", "-d", "{\"nosuch\": 1}"},
        Words{"rpc", "ListTopics", "-d", "no json"},
        Words{"rpc", "--describe", "Nonsense"}}) {
    const Ran refused = Run(words);
    EXPECT_EQ(refused.code, 2) << Text(words) << refused.err;
    EXPECT_EQ(refused.out, "") << Text(words);
  }
  EXPECT_NE(Run({"rpc", "--list"}).out.find("Consumer/Tail"),
            std::string::npos);
  EXPECT_NE(Run({"rpc", "--describe", "Tail"}).out.find("message TailRequest"),
            std::string::npos);
}

TEST_F(RootTest, CompletionOffersTheCommandsOfTheTree) {
  for (const char* shell : {"bash", "zsh", "fish"}) {
    const Ran ran = Run({"completion", shell});
    EXPECT_EQ(ran.code, 0);
    EXPECT_NE(ran.out.find("__complete --"), std::string::npos) << ran.out;
  }
  EXPECT_EQ(Run({"__complete", "--", "topic", "tr"}).out,
            "trim\tDelete the oldest records of a topic\n:4\n");
  EXPECT_EQ(Run({"__complete", "--", "topic", "trim", "or"}).out,
            "orders\t6 partitions\n:4\n");
  // A completion never fails and never prints an error.
  script_.status = absl::UnavailableError("refused");
  const Ran silent = Run({"__complete", "--", "topic", "trim", ""});
  EXPECT_EQ(silent.code, 0);
  EXPECT_EQ(silent.out, ":4\n");
  EXPECT_EQ(silent.err, "");
  // With any command line.
  Walk([&](const Command&, const Words& path) {
    const Ran ran =
        Run(With({"__complete", "--"}, With(path, {"--weird=", ""})));
    EXPECT_EQ(ran.code, 0) << Text(path);
    EXPECT_EQ(ran.err, "") << Text(path);
  });
}

TEST_F(RootTest, HealthHasTheCodesOfGrpcHealthProbe) {
  EXPECT_EQ(Run({"health"}).code, 0);
  EXPECT_EQ(Run({"health", "--service", "nosuch"}).code, 3);
  EXPECT_EQ(Run({"health", "--service", "stopping"}).code, 4);
  script_.status = absl::UnavailableError("refused");
  EXPECT_EQ(Run({"health"}).code, 2);
  script_.status = absl::DeadlineExceededError("slow");
  EXPECT_EQ(Run({"health"}).code, 3);
}

TEST_F(RootTest, AnUnhealthyClusterEndsWithSeven) {
  EXPECT_EQ(Run({"cluster", "health"}).code, 0);
  script_.item = MakeError(ErrorCode::kInternal, "ill");
  Ran ran = Run({"cluster", "health"});
  EXPECT_EQ(ran.code, 7);
  EXPECT_NE(ran.out.find("CRITICAL  BROKER_FENCED  broker 100  is fenced"),
            std::string::npos)
      << ran.out;
  EXPECT_EQ(Run({"cluster", "health", "-e", "--timeout", "1ms"}).code, 7);
  // Without a leading controller, the called node has no more information.
  script_.status = MakeError(ErrorCode::kControllerNotAvailable, "gone");
  ran = Run({"cluster", "health"});
  EXPECT_EQ(ran.code, 7);
  EXPECT_NE(ran.out.find("NO_CONTROLLER"), std::string::npos) << ran.out;
}

TEST_F(RootTest, DrainPrintsWhatMovedAndWhatStays) {
  const Ran ran = Run({"broker", "drain", "100"});
  EXPECT_NE(
      ran.out.find(
          "gets no new replicas; 4 partitions moved to other leaders; still "
          "leads 1 partition, because no other replica is in sync: orders[2]"),
      std::string::npos)
      << ran.out;
  EXPECT_EQ(Run({"broker", "decommission", "100"}).code, 2) << "needs --yes";
  EXPECT_EQ(Run({"broker", "drain", "100", "--wait"}).code, 0);
}

TEST_F(RootTest, ElectNeedsPartitions) {
  EXPECT_EQ(Run({"partition", "elect"}).code, 2);
  EXPECT_EQ(Run({"partition", "elect", "t", "--all"}).code, 2);
  EXPECT_EQ(Run({"partition", "elect", ":3"}).code, 2);
  EXPECT_EQ(Run({"partition", "describe", "t:x"}).code, 2);
  EXPECT_TRUE(script_.calls.empty());
  EXPECT_EQ(Run({"partition", "elect", "--all", "--preferred"}).code, 0);
}

TEST_F(RootTest, MoveNeedsATargetAndADryRunPrintsTheSize) {
  Ran ran = Run({"partition", "move", "t:0", "--replicas", "101,102"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_NE(ran.out.find("moves to brokers 101,102, was on 100"),
            std::string::npos)
      << ran.out;
  ran = Run({"partition", "move", "t:0", "--replicas", "101", "--dry-run"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_NE(ran.err.find("copies "), std::string::npos) << ran.err;
  script_.calls.clear();
  EXPECT_EQ(Run({"partition", "move", "t:0"}).code, 2);
  EXPECT_EQ(Run({"partition", "move", "t", "--replicas", "1"}).code, 2);
  EXPECT_EQ(Run({"partition", "reassign"}).code, 2);
  EXPECT_EQ(Run({"partition", "reassign", "--off", "1", "--over", "2"}).code,
            2);
  EXPECT_EQ(Run({"partition", "transfer-leader", "t:0"}).code, 2);
  EXPECT_EQ(Run({"partition", "elect", "t:0", "--unclean"}).code, 2)
      << "needs --yes";
  EXPECT_TRUE(script_.calls.empty());
}

TEST_F(RootTest, CanRestartEndsWithSevenIfPartitionsWouldStop) {
  EXPECT_EQ(Run({"broker", "can-restart", "100"}).code, 0);
  script_.item = MakeError(ErrorCode::kInternal, "alone");
  const Ran ran =
      Run({"broker", "can-restart", "100", "--wait", "--timeout", "1ms"});
  EXPECT_EQ(ran.code, 7);
  EXPECT_NE(ran.out.find("topic t"), std::string::npos) << ran.out;
}

TEST_F(RootTest, UpgradeChoosesTheHighestLevelThatAllSupport) {
  const Ran ran = Run({"cluster", "features", "upgrade", "metadata"});
  EXPECT_EQ(ran.code, 0) << ran.err;
  EXPECT_NE(ran.out.find("level 1 -> 2"), std::string::npos) << ran.out;
  EXPECT_EQ(Run({"cluster", "features", "upgrade", "nosuch"}).code, 2);
  EXPECT_EQ(Run({"cluster", "features", "upgrade"}).code, 2);
  EXPECT_EQ(Run({"cluster", "features", "lower", "metadata", "1"}).code, 2);
}

TEST_F(RootTest, VersionNeedsNoServer) {
  script_.status = absl::UnavailableError("refused");
  EXPECT_EQ(Run({"version"}).code, 0);
  EXPECT_EQ(Run({"--version"}).code, 0);
  EXPECT_TRUE(script_.calls.size() <= 1);
}

TEST_F(RootTest, OnlyReadingCommandsAreRepeated) {
  script_.status = absl::UnavailableError("refused");
  EXPECT_EQ(Run({"topic", "list", "--retry", "2"}).code, 3);
  EXPECT_EQ(script_.calls.size(), 3u);
  script_.calls.clear();
  EXPECT_EQ(Run({"topic", "create", "t", "--retry", "2"}).code, 3);
  EXPECT_EQ(script_.calls.size(), 1u);
  EXPECT_EQ(Run({"topic", "create", "t", "--watch"}).code, 2);
}

TEST_F(RootTest, EveryChangeImplementsOrRefusesEachFlagThatLimitsIt) {
  int changes = 0;
  Walk([&](const Command& command, const Words& path) {
    if (!command.writes.has_value() || command.writes->applies) return;
    ++changes;
    Words words = path;
    Words last = {"--yes"};
    for (const Argument& argument : command.arguments) {
      if (argument.min == 0) continue;
      if (argument.name.starts_with("-- ")) {
        last = With(last, {"--", "true"});
        continue;
      }
      words.push_back(argument.name.substr(0, 6) == "broker" ? "broker" : "1");
      if (argument.name == "PRINCIPAL") words.back() = "User:1";
    }
    std::vector<std::pair<Words, std::string>> refused = {
        {{"--filter", "NAME=a"}, "has no --filter"},
        {{"--output=template={"}, "without its }"},
        {{"--context="}, "the value is empty"}};
    if (!command.writes->dry_run) {
      refused.push_back({{"--dry-run"}, "has no --dry-run"});
    }
    if (!command.writes->expect_version) {
      refused.push_back({{"--expect-version", "1"}, "has no --expect-version"});
    }
    if (!command.writes->columns.empty()) {
      refused.push_back({{"--sort-by", "nmae"}, "unknown column"});
      refused.push_back({{"--columns", "nmae"}, "unknown column"});
    }
    for (const auto& [flags, message] : refused) {
      const Words all = With(With(words, flags), last);
      const Ran ran = Run(all);
      EXPECT_EQ(ran.code, 2) << Text(all);
      EXPECT_NE(ran.err.find(message), std::string::npos)
          << Text(all) << ran.err;
    }
  });
  EXPECT_GT(changes, 45);
  EXPECT_EQ(script_.calls, Words());
}

TEST_F(RootTest, EveryCommandAcceptsTheFlagsForConnectionAndDisplay) {
  Walk([&](const Command& command, const Words& path) {
    if (!command.writes.has_value()) return;
    GlobalFlags flags;
    for (const Flag& flag : GlobalFlagTable(&flags)) {
      const std::string name = NamesOf(flag).back();
      if (!flag.refused.empty() || name == "--dry-run" || name == "--filter" ||
          name == "--expect-version" || name == "--watch") {
        continue;
      }
      const Words& columns = command.writes->columns;
      std::string value = "1";
      if (name == "--output") value = "wide";
      if (name == "-X") value = "retry=1";
      if ((name == "--columns" || name == "--sort-by") && !columns.empty()) {
        value = columns.back();
      }
      ASSERT_TRUE(flag.set(value).ok()) << name;
      EXPECT_TRUE(CheckWriteFlags(*command.writes, flags, "").ok())
          << Text(path) << " " << name;
    }
  });
}

TEST_F(RootTest, ChangesPrintTheColumnsThatTheyDeclare) {
  for (const Words& words : Writing()) {
    const Ran ran =
        Run(With(words, {"--columns", "message,name", "--sort-by", "status"}));
    EXPECT_EQ(ran.code, 0) << Text(words) << ran.err;
    EXPECT_TRUE(ran.out.starts_with("MESSAGE")) << Text(words) << ran.out;
  }
}

TEST_F(RootTest, CommandsThatOnlySometimesChangeRefuseOnlyThen) {
  EXPECT_EQ(Run({"cluster", "features", "--filter", "FEATURE=a"}).code, 0);
  EXPECT_EQ(Run({"broker", "log-level", "--dry-run"}).code, 0);
  EXPECT_EQ(Run({"rpc", "--list", "--dry-run"}).code, 0);
  script_.calls.clear();
  for (const Words& words : std::vector<Words>{
           {"cluster", "features", "upgrade", "metadata", "-l", "NAME=a"},
           {"broker", "log-level", "all=2", "--dry-run"},
           {"rpc", "DeleteTopics", "--dry-run"},
           {"consume", "t", "-g", "g", "--dry-run"}}) {
    EXPECT_EQ(Run(words).code, 2) << Text(words);
  }
  EXPECT_EQ(script_.calls, Words());
}

TEST_F(RootTest, AChangeIsNotFollowedByAUsageError) {
  const Ran ran = Run({"topic", "delete", "t", "-y", "-o", "template={nmae}"});
  EXPECT_EQ(ran.code, 0);
  EXPECT_NE(ran.err.find("warning: the template"), std::string::npos);
  EXPECT_TRUE(ParseJson(ran.out).ok()) << ran.out;
}

TEST_F(RootTest, AFlagWithoutEffectCausesAWarning) {
  const Ran ran = Run({"topic", "trim", "t", "-o", "3", "-y", "--if-exists"});
  EXPECT_EQ(ran.code, 0);
  EXPECT_NE(ran.err.find("--if-exists has no effect"), std::string::npos);
}

}  // namespace
}  // namespace barnabas::cli
