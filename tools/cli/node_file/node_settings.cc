#include "tools/cli/node_file/node_settings.h"

#include <utility>

#include "tools/cli/frame/values.h"

namespace barnabas::cli {

Flag ConfigFlag(std::string* path, std::string help) {
  return {.names = "--config",
          .value = "FILE",
          .help = std::move(help),
          .set = SetText(path),
          .completes = CompletionKind::kFile};
}

}  // namespace barnabas::cli
