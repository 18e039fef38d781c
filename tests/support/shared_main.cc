// The main function of the programs that several test targets share.
//
// BARNABAS_TEST_SOURCES lists the sources of one target, separated by commas.
// The program then leaves out the tests of all other .cc files. Filters and
// shards apply to the remaining tests. Without the variable, all tests run.

#include <cstdlib>
#include <iostream>
#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace {

struct TestNames {
  std::set<std::string> own;
  std::set<std::string> foreign;
};

TestNames FindTests(const std::set<std::string>& sources) {
  TestNames names;
  const testing::UnitTest& program = *testing::UnitTest::GetInstance();
  for (int i = 0; i < program.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *program.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      const std::string file = test.file();
      // A test in a header belongs to no target, so every target runs it.
      const bool is_own = sources.contains(file) || !file.ends_with(".cc");
      (is_own ? names.own : names.foreign)
          .insert(absl::StrCat(suite.name(), ".", test.name()));
    }
  }
  return names;
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleMock(&argc, argv);
  const char* const sources = std::getenv("BARNABAS_TEST_SOURCES");
  if (sources == nullptr) return RUN_ALL_TESTS();

  const TestNames names = FindTests(absl::StrSplit(sources, ','));
  if (names.own.empty()) {
    std::cerr << "This program has no test from " << sources
              << "; add a test, or remove the target.\n";
    return 1;
  }
  std::string filter = GTEST_FLAG_GET(filter);
  if (filter.find('-') == std::string::npos) filter += '-';
  for (const std::string& name : names.foreign) {
    if (names.own.contains(name)) {
      std::cerr << "Two targets of this program have a test " << name
                << "; rename one of the two suites.\n";
      return 1;
    }
    absl::StrAppend(&filter, ":", name);
  }
  GTEST_FLAG_SET(filter, filter);
  return RUN_ALL_TESTS();
}
