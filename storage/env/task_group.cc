#include "storage/env/task_group.h"

#include <algorithm>
#include <utility>

namespace barnabas::env {
namespace {

// AtEnd compares so many of the last keys, to keep its cost constant.
constexpr size_t kComparedKeysMax = 8;
// The list for a loop begins with room for so many tasks.
constexpr size_t kUsualTasks = 16;

TaskGroup*& CurrentGroup() {
  thread_local TaskGroup* current = nullptr;
  return current;
}

}  // namespace

TaskGroup::TaskGroup()
    : outer_(std::exchange(CurrentGroup(), this)),
      outermost_(outer_ == nullptr ? this : outer_->outermost_) {}

TaskGroup::~TaskGroup() {
  // A borrowed loop adds actions to this group, and posts to its own.
  while (!posts_.empty()) {
    for (Posts& posts : std::exchange(posts_, {})) {
      const bool borrows =
          posts.may_borrow && posts.tasks.size() <= kBorrowedTasksMax;
      Task all = [tasks = std::move(posts.tasks)]() mutable {
        const TaskGroup group;
        for (Task& task : tasks) std::exchange(task, nullptr)();
      };
      if (!borrows || !posts.loop->RunNow(all)) {
        posts.loop->PostAlways(std::move(all));
      }
    }
  }
  CurrentGroup() = outer_;
  for (Action& action : actions_) action.run();
}

TaskGroup::Posts& TaskGroup::PostsFor(EventLoop* loop) {
  for (Posts& posts : posts_) {
    if (posts.loop == loop) return posts;
  }
  posts_.emplace_back().loop = loop;
  posts_.back().tasks.reserve(kUsualTasks);
  return posts_.back();
}

void TaskGroup::RunOrPost(EventLoop* loop, Task task) {
  if (CurrentGroup() == nullptr) return loop->RunOrPost(std::move(task));
  CurrentGroup()->PostsFor(loop).tasks.push_back(std::move(task));
}

void TaskGroup::PostAlways(EventLoop* loop, Task task) {
  if (CurrentGroup() == nullptr) return loop->PostAlways(std::move(task));
  Posts& posts = CurrentGroup()->PostsFor(loop);
  posts.may_borrow = false;
  posts.tasks.push_back(std::move(task));
}

void TaskGroup::AtEnd(const void* key, Task action) {
  if (CurrentGroup() == nullptr) return action();
  auto& actions = CurrentGroup()->outermost_->actions_;
  const auto recent =
      static_cast<ptrdiff_t>(std::min(actions.size(), kComparedKeysMax));
  if (std::none_of(actions.end() - recent, actions.end(),
                   [key](const Action& each) { return each.key == key; })) {
    actions.push_back({key, std::move(action)});
  }
}

}  // namespace barnabas::env
