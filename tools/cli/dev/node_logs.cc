#include "tools/cli/dev/node_logs.h"

#include <filesystem>
#include <fstream>
#include <sstream>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "tools/cli/dev/node_process.h"

namespace barnabas::cli {

NodeLogs::NodeLogs(const DevCluster& cluster, bool with_ids)
    : with_ids_(with_ids) {
  for (const DevNode& node : cluster.nodes) {
    std::error_code error;
    const auto size = std::filesystem::file_size(cluster.LogFile(node), error);
    positions_[node.id] = error ? 0 : static_cast<int64_t>(size);
  }
}

std::string NodeLogs::Tails(const DevCluster& cluster, int lines) const {
  std::string text;
  for (const DevNode& node : cluster.nodes) {
    std::istringstream tail(TailOf(cluster.LogFile(node), lines));
    for (std::string line; std::getline(tail, line);) text += Line(node, line);
  }
  return text;
}

void NodeLogs::ReadNew(const DevCluster& cluster,
                       const std::function<bool(const std::string&)>& take) {
  for (const DevNode& node : cluster.nodes) {
    std::ifstream in(cluster.LogFile(node));
    in.seekg(positions_[node.id]);
    for (std::string line; std::getline(in, line) && !in.eof();) {
      if (!take(Line(node, line))) return;
      positions_[node.id] = in.tellg();
    }
  }
}

std::string NodeLogs::Line(const DevNode& node, const std::string& text) const {
  return with_ids_ ? absl::StrCat(node.id, " | ", text, "\n") : text + "\n";
}

}  // namespace barnabas::cli
