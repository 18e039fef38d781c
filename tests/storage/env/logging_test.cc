// Tests of log files, and of log levels that change at runtime.
#include "storage/env/logging.h"

#include <glog/logging.h>
#include <gtest/gtest.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>
#include <utime.h>

#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "storage/env/posix_file.h"
#include "tests/support/matchers.h"

namespace barnabas::env {
namespace {

using ::barnabas::support::HasErrorCode;

// Runs a VLOG statement of raft_quorum.cc, defined at the end of this file.
bool RaftQuorumLogs(int verbosity);

// Starts glog once per process, with a folder that tests read.
class LoggingTest : public ::testing::Test {
 protected:
  static void SetUpTestSuite() {
    std::string pattern = ::testing::TempDir() + "/logs-XXXXXX";
    ASSERT_NE(mkdtemp(pattern.data()), nullptr);
    folder_ = new std::string(pattern);
    MakeOldFile("logging_test", 8);
    MakeOldFile("logging_test", 6);
    MakeOldFile("another_program", 8);
    LogOptions options;
    options.program = "/somewhere/logging_test";
    options.directory = pattern;
    ASSERT_OK(StartLogging(options));
    // glog must not refer to the caller's string later.
    options.program.assign(options.program.size(), 'x');
  }

  // Creates a log file of `program` on this host that was last written `days`
  // ago.
  static void MakeOldFile(const std::string& program, int days) {
    char host[256] = {};
    ASSERT_EQ(gethostname(host, sizeof(host) - 1), 0);
    // Like glog.
    const char* const user = getenv("USER");
    const std::string name = user ? user : getpwuid(geteuid())->pw_name;
    const std::string path =
        absl::StrCat(*folder_, "/", program, ".", host, ".", name,
                     ".log.INFO.2020010", days, "-000000.1");
    PosixFileSystem files;
    ASSERT_OK(files.Open(path, OpenMode::kCreate));
    const time_t then = time(nullptr) - days * 24 * 3600 - 60;
    const utimbuf times = {then, then};
    ASSERT_EQ(utime(path.c_str(), &times), 0);
  }

  static std::vector<std::string> Files() {
    PosixFileSystem files;
    return files.List(*folder_).value();
  }

  void SetUp() override {
    levels_.SetSeverity(LogSeverity::kInfo);
    ASSERT_OK(levels_.SetVerbosity("", 0));
  }

  // Returns everything written so far, with all severities.
  static std::string Written() {
    PosixFileSystem files;
    std::string all;
    const auto names = files.List(*folder_);
    for (const std::string& name : *names) {
      auto file = files.Open(*folder_ + "/" + name, OpenMode::kRead);
      if (!file.ok()) continue;
      std::string text(static_cast<size_t>(*(*file)->Size()), '\0');
      EXPECT_OK((*file)->ReadAt(0, text.size(), text.data()));
      all += text;
    }
    return all;
  }

  static std::string* folder_;
  LogLevels levels_;
};

std::string* LoggingTest::folder_ = nullptr;

TEST_F(LoggingTest, WritesEachLineToItsFileAtOnce) {
  // glog always writes the first line of a file immediately.
  LOG(INFO) << "a first sentence";
  LOG(INFO) << "a second sentence";
  EXPECT_NE(Written().find("a second sentence"), std::string::npos);
}

TEST_F(LoggingTest, EscapesControlCharactersInAMessage) {
  EXPECT_EQ(OneLine("a\u2028b"), "a\\u2028b");
  EXPECT_EQ(OneLine("a\nE1 b\r\x1b\t\xc3\xa4\n"),
            "a\\nE1 b\\r\\x1b\t\xc3\xa4\n");
}

TEST_F(LoggingTest, NamesFilesAfterTheProgram) {
  LOG(WARNING) << "begins a file";
  int links = 0;
  for (const std::string& name : Files()) {
    if (absl::StartsWith(name, "another_program.")) continue;
    EXPECT_TRUE(absl::StartsWith(name, "logging_test.")) << name;
    links += name == "logging_test.INFO" || name == "logging_test.WARNING";
  }
  EXPECT_EQ(links, 2);
}

TEST_F(LoggingTest, DeletesOnlyItsOwnOldFiles) {
  LOG(INFO) << "glog looks for old files when it writes";
  int old = 0;
  for (const std::string& name : Files()) {
    if (!absl::StrContains(name, ".log.INFO.2020")) continue;
    ++old;
    EXPECT_TRUE(absl::StartsWith(name, "another_program.") ||
                absl::StrContains(name, "20200106"))
        << name;
  }
  EXPECT_EQ(old, 2);
}

TEST_F(LoggingTest, RefusesAFolderThatCannotBeWritten) {
  LogOptions options;
  options.program = "x";
  options.directory = "/no/such/folder";
  EXPECT_THAT(StartLogging(options),
              HasErrorCode(ErrorCode::kDirectoryUnusable));
}

TEST_F(LoggingTest, FiltersBySeverityButNeverErrors) {
  levels_.SetSeverity(LogSeverity::kError);
  LOG(INFO) << "quiet info";
  LOG(WARNING) << "quiet warning";
  LOG(ERROR) << "loud error";
  levels_.SetSeverity(LogSeverity::kWarning);
  LOG(WARNING) << "loud warning";
  const std::string written = Written();
  EXPECT_EQ(written.find("quiet info"), std::string::npos);
  EXPECT_EQ(written.find("quiet warning"), std::string::npos);
  EXPECT_NE(written.find("loud error"), std::string::npos);
  EXPECT_NE(written.find("loud warning"), std::string::npos);
}

TEST_F(LoggingTest, RaisesTheVerbosityOfOneModule) {
  VLOG(2) << "too much";
  ASSERT_OK(levels_.SetVerbosity("logging_test", 2));
  VLOG(2) << "just right";
  ASSERT_OK(levels_.SetVerbosity("another_module", 9));
  VLOG(3) << "still too much";
  const std::string written = Written();
  EXPECT_EQ(written.find("too much"), std::string::npos);
  EXPECT_NE(written.find("just right"), std::string::npos);
  EXPECT_EQ(levels_.VerbosityOf("logging_test"), 2);
  EXPECT_EQ(levels_.VerbosityOf("unheard_of"), 0);
  const LogFilter filter = levels_.filter();
  EXPECT_EQ(filter.modules.size(), 2u);
  ASSERT_OK(levels_.SetVerbosity("logging_test", 0));
}

TEST_F(LoggingTest, SetsAModuleAfterAPatternThatCoversIt) {
  ASSERT_OK(levels_.SetVerbosity("raft*", 1));
  // glog binds a statement when it is executed for the second time.
  for (int i = 0; i < 3; ++i) {
    EXPECT_TRUE(RaftQuorumLogs(1));
    EXPECT_FALSE(RaftQuorumLogs(2));
  }
  ASSERT_OK(levels_.SetVerbosity("raft_quorum", 2));
  EXPECT_TRUE(RaftQuorumLogs(2));
  EXPECT_EQ(levels_.VerbosityOf("raft_quorum"), 2);
  ASSERT_OK(levels_.SetVerbosity("raft*", 0));
  EXPECT_TRUE(RaftQuorumLogs(2)) << "the full name counts";
  ASSERT_OK(levels_.SetVerbosity("", 5));
  EXPECT_FALSE(RaftQuorumLogs(3)) << "the full name counts";
}

TEST_F(LoggingTest, PrefersTheLongestPattern) {
  ASSERT_OK(levels_.SetVerbosity("raft_*", 3));
  ASSERT_OK(levels_.SetVerbosity("*", 1));
  EXPECT_TRUE(RaftQuorumLogs(3));
  EXPECT_EQ(levels_.VerbosityOf("raft_quorum"), 3);
  EXPECT_EQ(levels_.VerbosityOf("data_plane"), 1);
}

TEST_F(LoggingTest, RefusesValuesOutOfRange) {
  EXPECT_THAT(levels_.SetVerbosity("", -1),
              HasErrorCode(ErrorCode::kInvalidSetting));
  EXPECT_THAT(levels_.SetVerbosity("", LogLevels::kVerbosityMax + 1),
              HasErrorCode(ErrorCode::kInvalidSetting));
  EXPECT_THAT(levels_.SetVerbosity("a/b", 1),
              HasErrorCode(ErrorCode::kInvalidSetting));
  EXPECT_THAT(levels_.SetVerbosity(std::string(65, 'x'), 1),
              HasErrorCode(ErrorCode::kInvalidSetting));
}

TEST_F(LoggingTest, LimitsTheNumberOfModules) {
  LogLevels levels;
  for (int i = 0; i < LogLevels::kModulesMax; ++i) {
    ASSERT_OK(levels.SetVerbosity("m" + std::to_string(i), 1));
  }
  EXPECT_THAT(levels.SetVerbosity("one_more", 1),
              HasErrorCode(ErrorCode::kLimitExceeded));
  EXPECT_OK(levels.SetVerbosity("m3", 2));
}

TEST_F(LoggingTest, ReadsSeverities) {
  EXPECT_THAT(ParseSeverity("warning"),
              support::IsOkAndHolds(LogSeverity::kWarning));
  EXPECT_THAT(ParseSeverity("LOUD"), HasErrorCode(ErrorCode::kInvalidSetting));
}

// glog takes the module from __FILE__.
#line 1 "controller/quorum/raft_quorum.cc"
bool RaftQuorumLogs(int verbosity) { return VLOG_IS_ON(verbosity); }

}  // namespace
}  // namespace barnabas::env
