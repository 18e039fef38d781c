#include "tools/cli/topic/commands.h"

namespace barnabas::cli {

Command TopicCommands() {
  Command topic{.name = "topic",
                .aliases = {"topics", "t"},
                .summary = "Create, show, change and delete topics"};
  topic.children = {TopicCreate(), TopicList(),    TopicDescribe(),
                    TopicAlter(),  TopicDelete(),  TopicOffsets(),
                    TopicTrim(),   TopicCompact(), TopicSize(),
                    TopicRestore()};
  return topic;
}

}  // namespace barnabas::cli
