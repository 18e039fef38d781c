#include "storage/env/task_group.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "tests/support/fake_clock.h"

namespace barnabas::env {
namespace {

// Keeps its tasks, or runs them at once if it may be borrowed.
class ListLoop final : public EventLoop {
 public:
  bool Post(Task) override { return false; }
  void PostAlways(Task task) override { tasks.push_back(std::move(task)); }
  bool RunNow(Task& task) override {
    if (sleeps) task();
    return sleeps;
  }
  TimerId After(absl::Duration, Task) override { return 0; }
  void Cancel(TimerId) override {}
  bool IsOnLoop() const override { return false; }
  const Clock& clock() const override { return clock_; }

  bool sleeps = false;
  std::vector<Task> tasks;

 private:
  support::FakeClock clock_;
};

TEST(TaskGroupTest, WithoutAGroupEverythingHappensAtOnce) {
  ListLoop loop;
  bool ran = false;
  TaskGroup::PostAlways(&loop, [] {});
  TaskGroup::RunOrPost(&loop, [] {});
  TaskGroup::AtEnd(&loop, [&ran] { ran = true; });
  EXPECT_EQ(loop.tasks.size(), 2u);
  EXPECT_TRUE(ran);
}

TEST(TaskGroupTest, EachLoopGetsOneTaskWithItsWorkInOrder) {
  ListLoop first;
  ListLoop second;
  std::string order;
  {
    const TaskGroup group;
    TaskGroup::RunOrPost(&first, [&order] { order += "a"; });
    TaskGroup::PostAlways(&second, [&order] { order += "c"; });
    TaskGroup::PostAlways(&first, [&order] { order += "b"; });
    EXPECT_TRUE(first.tasks.empty());
  }
  ASSERT_EQ(first.tasks.size(), 1u);
  ASSERT_EQ(second.tasks.size(), 1u);
  first.tasks[0]();
  second.tasks[0]();
  EXPECT_EQ(order, "abc");
}

TEST(TaskGroupTest, AnActionRunsOnceAfterTheWorkOfAllBorrowedLoops) {
  ListLoop loops[2];
  std::string order;
  {
    const TaskGroup group;
    for (ListLoop& loop : loops) {
      loop.sleeps = true;
      TaskGroup::RunOrPost(&loop, [&order] {
        TaskGroup::AtEnd(&order, [&order] { order += "!"; });
        order += "w";
      });
    }
  }
  EXPECT_EQ(order, "ww!");
}

TEST(TaskGroupTest, ALoopIsNotBorrowedForMuchWorkOrForPostAlways) {
  ListLoop many;
  ListLoop posted;
  many.sleeps = posted.sleeps = true;
  {
    const TaskGroup group;
    for (size_t i = 0; i <= TaskGroup::kBorrowedTasksMax; ++i) {
      TaskGroup::RunOrPost(&many, [] {});
    }
    TaskGroup::RunOrPost(&posted, [] {});
    TaskGroup::PostAlways(&posted, [] {});
  }
  EXPECT_EQ(many.tasks.size(), 1u);
  EXPECT_EQ(posted.tasks.size(), 1u);
}

}  // namespace
}  // namespace barnabas::env
