// TaskGroup: lets the work for many partitions share posts and writes.
//
// While a group exists, its thread collects what it posts through this class.
// At the end of the group, each loop gets one task with all that is meant for
// it, in order. That task runs in a group again. Without a group, all methods
// act at once.
//
// A post through the group can be overtaken by one directly to the loop, so a
// caller that needs an order uses the group for all of its posts.
#ifndef BARNABAS_STORAGE_ENV_TASK_GROUP_H_
#define BARNABAS_STORAGE_ENV_TASK_GROUP_H_

#include <cstddef>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "storage/env/event_loop.h"

namespace barnabas::env {

class TaskGroup {
 public:
  // More tasks are not run on a borrowed loop, so that loops work in parallel.
  static constexpr size_t kBorrowedTasksMax = 32;

  TaskGroup();
  ~TaskGroup();
  TaskGroup(const TaskGroup&) = delete;
  TaskGroup& operator=(const TaskGroup&) = delete;

  // Like the methods of EventLoop with these names.
  static void RunOrPost(EventLoop* loop, Task task);
  static void PostAlways(EventLoop* loop, Task task);

  // Runs `action` on this thread when its outermost group ends, perhaps outside
  // of any loop. Of several actions with one `key`, only the first may be run.
  static void AtEnd(const void* key, Task action);

 private:
  struct Posts {
    EventLoop* loop = nullptr;
    bool may_borrow = true;
    std::vector<Task> tasks;
  };
  struct Action {
    const void* key = nullptr;
    Task run;
  };

  Posts& PostsFor(EventLoop* loop);

  TaskGroup* const outer_;
  TaskGroup* const outermost_;
  absl::InlinedVector<Posts, 4> posts_;
  absl::InlinedVector<Action, 4> actions_;
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_TASK_GROUP_H_
