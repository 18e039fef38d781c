#include "storage/env/audit_log.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fstream>
#include <string>

#include "proto/types/error.h"
#include "tests/support/matchers.h"

namespace barnabas::env {
namespace {

TEST(AuditLogTest, TextOfAUserCannotBeginALineOrAField) {
  const std::string path = testing::TempDir() + "audit-text";
  ASSERT_OK_AND_ASSIGN(auto log, AuditLog::Open(7, path));
  log->Write({.request_id = "a\n\",\\\xff"});
  log.reset();
  std::string line;
  std::getline(std::ifstream(path), line);
  EXPECT_EQ(line, R"({"time":"1970-01-01T00:00:00.000Z","node":7,)"
                  R"("request_id":"a\u000a\",\\)"
                  "\uFFFD\"}");
}

TEST(AuditLogTest, APipeThatNobodyReadsDropsLinesAndPermitsAStop) {
  const std::string path = testing::TempDir() + "audit-pipe";
  ASSERT_EQ(mkfifo(path.c_str(), 0600), 0);
  const int reader = open(path.c_str(), O_RDONLY | O_NONBLOCK);
  ASSERT_OK_AND_ASSIGN(auto log, AuditLog::Open(7, path));
  for (size_t i = 0; i < 2 * AuditLog::kLinesMax; ++i) log->Write({});
  EXPECT_GT(log->dropped(), 0);
  log.reset();
  close(reader);
}

TEST(AuditLogTest, AMissingFolderIsAnErrorOfTheNodeFile) {
  EXPECT_EQ(
      CodeOf(AuditLog::Open(7, testing::TempDir() + "none/audit").status()),
      ErrorCode::kInvalidNodeFile);
}

TEST(AuditLogTest, EscapesTheLineBreaksOfUnicode) {
  const std::string path = testing::TempDir() + "audit-unicode";
  ASSERT_OK_AND_ASSIGN(auto log, AuditLog::Open(7, path));
  log->Write({.request_id = "\u0085\u2028\u2029"});
  log.reset();
  std::string line;
  std::getline(std::ifstream(path), line);
  EXPECT_TRUE(line.ends_with(R"("\u0085\u2028\u2029"})")) << line;
}

}  // namespace

}  // namespace barnabas::env
