#include "tools/cli/queue/job_process.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <fstream>
#include <string>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "tests/support/matchers.h"
#include "tools/cli/frame/exit_code.h"

namespace barnabas::cli {
namespace {

class JobProcessTest : public testing::Test {
 protected:
  ~JobProcessTest() override { close(command_.error_output); }

  // Returns for example "RELEASE exit code 1".
  std::string Shell(const std::string& script, const std::string& input = "") {
    command_.words = {"sh", "-c", script};
    const client::Settlement result =
        RunJob(command_, {"PATH=/bin:/usr/bin"}, input).value();
    return absl::StrCat(
        v1::SettleAction_Name(result.action).substr(sizeof("SETTLE_ACTION")),
        " ", result.reason);
  }

  JobCommand command_{.error_output = open("/dev/null", O_WRONLY | O_CLOEXEC)};
};

TEST_F(JobProcessTest, TheExitCodeDecides) {
  EXPECT_EQ(Shell("echo note >&2"), "ACCEPT ");
  EXPECT_EQ(Shell("exit 65"), "REJECT exit code 65");
  EXPECT_EQ(Shell("exit 1"), "RELEASE exit code 1");
  EXPECT_EQ(Shell("kill -9 $$"), "RELEASE signal 9");
}

TEST_F(JobProcessTest, TheReasonIsTheLastLineThatIsNotBlank) {
  EXPECT_EQ(Shell(R"(printf 'one\n two \r\n \n' >&2; exit 65)"), "REJECT two");
  EXPECT_EQ(Shell("seq 300000 >&2; printf end >&2; exit 1"), "RELEASE end");
}

TEST_F(JobProcessTest, TheInputIsWholeAndNeedNotBeRead) {
  const std::string input(3'000'000, '\0');
  EXPECT_EQ(Shell("wc -c >&2; exit 1", input), "RELEASE 3000000");
  EXPECT_EQ(Shell("true", input), "ACCEPT ");
}

TEST_F(JobProcessTest, AChildThatKeepsWritingDoesNotHoldTheJob) {
  // `yes` ends by SIGPIPE when the job is over.
  EXPECT_EQ(Shell("yes >&2 & exit 0"), "ACCEPT ");
}

TEST_F(JobProcessTest, TheTimeLimitEndsACommandThatIgnoresItAndItsChildren) {
  // The processes inherit the pipe, which closes when all have ended.
  std::array<int, 2> ends{};
  ASSERT_EQ(pipe(ends.data()), 0);
  command_.time_limit = command_.kill_delay = absl::Milliseconds(100);
  EXPECT_EQ(Shell("trap '' TERM; tail -f /dev/null & wait"),
            "RELEASE the time limit of 100ms has passed");
  close(ends[1]);
  char byte = 0;
  EXPECT_EQ(read(ends[0], &byte, 1), 0);
  close(ends[0]);
}

TEST_F(JobProcessTest, ACancelledCommandReleasesItsRecord) {
  const std::atomic<bool> cancelled = true;
  command_.cancelled = &cancelled;
  EXPECT_EQ(Shell("trap 'exit 0' TERM; tail -f /dev/null & wait"),
            "RELEASE the worker was stopped");
}

TEST_F(JobProcessTest, AScriptWithoutInterpreterDoesNotGoToAShell) {
  const std::string script = testing::TempDir() + "/script";
  std::ofstream(script) << "exit 0\n";
  ASSERT_EQ(chmod(script.c_str(), 0700), 0);
  command_.words = {script};
  EXPECT_EQ(ExitCodeOf(RunJob(command_, {}, "").status()), 126);
}

TEST_F(JobProcessTest, ProgramsAreSearchedInThePath) {
  EXPECT_OK(CheckProgram("sh", "/missing:/bin"));
  EXPECT_EQ(ExitCodeOf(CheckProgram("sh", "/missing")), 127);
  EXPECT_EQ(ExitCodeOf(CheckProgram("", "/bin")), 127);
  EXPECT_EQ(ExitCodeOf(CheckProgram("/bin", "")), 126);
}

}  // namespace
}  // namespace barnabas::cli
