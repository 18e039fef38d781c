#include "tools/cli/queue/job_variables.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "tools/cli/output/tree.h"

namespace barnabas::cli {
namespace {

// With a shorter prefix, the key would replace BARNABAS_KEY, a file for TLS.
constexpr char kJobPrefix[] = "BARNABAS_JOB_";

}  // namespace

HeaderList HeaderListOf(const v1::Record& record) {
  HeaderList headers;
  for (const v1::Header& header : record.headers()) {
    headers.emplace_back(
        header.raw_name().empty() ? header.name() : header.raw_name(),
        header.has_value() ? std::optional(header.value()) : std::nullopt);
  }
  return headers;
}

std::vector<std::string> JobVariables(
    std::vector<std::string> inherited, const std::string& queue,
    const client::QueueJob& job,
    const std::optional<std::string>& decoded_key) {
  std::vector<std::string> variables = std::move(inherited);
  std::erase_if(variables, [](const std::string& variable) {
    return variable.starts_with(kJobPrefix);
  });
  std::vector<std::string> omitted;
  const auto add = [&](const char* name, const std::string& value) {
    if (value.size() > kJobVariableBytesMax ||
        value.find('\0') != std::string::npos) {
      omitted.emplace_back(name);
    } else {
      variables.push_back(absl::StrCat(kJobPrefix, name, "=", value));
    }
  };
  const v1::Record& record = job.record();
  add("QUEUE", queue);
  add("TOPIC", job.topic());
  add("PARTITION", absl::StrCat(job.partition()));
  add("OFFSET", absl::StrCat(record.offset()));
  add("TIMESTAMP_MS", absl::StrCat(record.timestamp_ms()));
  add("DELIVERY_COUNT", absl::StrCat(job.delivery_count()));
  if (record.has_key()) {
    add("KEY", decoded_key.value_or(record.key()));
    add("KEY_BASE64", absl::Base64Escape(record.key()));
  }
  add("HEADERS", ToJson(HeadersTree(HeaderListOf(record)), /*pretty=*/false));
  if (!record.has_value()) add("TOMBSTONE", "1");
  if (!omitted.empty()) add("OMITTED", absl::StrJoin(omitted, ","));
  return variables;
}

}  // namespace barnabas::cli
