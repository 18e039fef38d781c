#include "tools/cli/dev/run_flags.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "metadata/config/address.h"
#include "proto/types/limits.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

Setter SetHost(std::string* target, bool may_be_wildcard) {
  return [=](const std::string& text) {
    // An IPv6 address may come with or without brackets.
    auto address = config::ParseHostPort(text + ":1");
    if (!address.has_value() && std::ranges::count(text, ':') > 1)
      address = config::ParseHostPort("[" + text + "]:1");
    if (!address.has_value() || (address->IsWildcard() && !may_be_wildcard)) {
      return UsageError(absl::StrCat("\"", text, "\" is not a host"),
                        "give a name or an IP address, without a port");
    }
    *target = address->host;
    return absl::OkStatus();
  };
}

Setter SetAdvertised(std::string* target) {
  return [target](const std::string& text) {
    const auto address = config::ParseHostPort(text);
    if (!address.has_value() || address->IsWildcard() || address->port == 0) {
      return UsageError(
          absl::StrCat("\"", text,
                       "\" is not an address to which clients can connect"),
          "write HOST:PORT, for example 127.0.0.1:29092");
    }
    *target = text;
    return absl::OkStatus();
  };
}

Setter AddTopics(RunFlags* flags) {
  return [flags](const std::string& text) -> absl::Status {
    for (const absl::string_view topic :
         absl::StrSplit(text, absl::ByAnyChar(", \n"), absl::SkipEmpty())) {
      const std::vector<std::string> parts =
          absl::StrSplit(topic, absl::MaxSplits(':', 1));
      std::optional<int32_t>& partitions = flags->topics[parts[0]];
      if (parts.size() == 1) continue;
      RETURN_IF_ERROR(WithPrefix(
          SetInteger(&partitions, 1, kPartitionsPerTopicMax)(parts[1]),
          "the partitions of " + parts[0]));
    }
    return absl::OkStatus();
  };
}

struct VariableFlag {
  std::string variable;
  bool is_unset = false;
  Flag flag;
};

std::vector<VariableFlag> VariableFlags(RunFlags* flags) {
  DevAddresses& addresses = flags->addresses;
  return {
      {"BARNABAS_DEV_TOPICS",
       flags->topics.empty(),
       {.names = "--topic",
        .value = "NAME[:PARTITIONS]",
        .help = "Create this topic unless it exists; for several, repeat the "
                "flag or use commas.",
        .set = AddTopics(flags),
        .hidden_names = "--topics"}},
      {"BARNABAS_DEV_BIND",
       addresses.bind.empty(),
       {.names = "--bind",
        .value = "HOST",
        .help = "Accept clients on this host, for example 0.0.0.0 in a "
                "container; permits one broker.",
        .set = SetHost(&addresses.bind, /*may_be_wildcard=*/true)}},
      {"BARNABAS_DEV_ADVERTISED",
       addresses.advertised.empty(),
       {.names = "--advertised",
        .value = "HOST:PORT",
        .help = "With --bind: where clients reach port 9292.",
        .set = SetAdvertised(&addresses.advertised)}},
      {"BARNABAS_DEV_KAFKA_ADVERTISED",
       addresses.kafka_advertised.empty(),
       {.names = "--kafka-advertised",
        .value = "HOST:PORT",
        .help = "With --bind: where Kafka's clients reach port 9092.",
        .set = SetAdvertised(&addresses.kafka_advertised)}},
      {"BARNABAS_DEV_NETWORK_HOST",
       addresses.network_host.empty(),
       {.names = "--network-host",
        .value = "HOST",
        .help = "With --bind: the name by which other containers reach ports "
                "19292 and 19092.",
        .set = SetHost(&addresses.network_host, /*may_be_wildcard=*/false)}},
      {"BARNABAS_DEV_ADDRESS_FILE",
       flags->address_file.empty(),
       {.names = "--address-file",
        .value = "FILE",
        .help = "With --bind: wait for this file with the lines "
                "ADVERTISED=HOST:PORT and KAFKA_ADVERTISED=HOST:PORT.",
        .set = SetText(&flags->address_file),
        .completes = CompletionKind::kFile}}};
}

}  // namespace

std::vector<Flag> RunFlagTable(RunFlags* flags) {
  std::vector<Flag> table = StartFlagTable(&flags->start);
  table.push_back(
      {.names = "--until-stdin-closes",
       .help = "Without a command: also stop at the end of standard input.",
       .set = SetSwitch(&flags->until_stdin_closes)});
  for (VariableFlag& each : VariableFlags(flags)) {
    absl::StrAppend(&each.flag.help, " Variable: ", each.variable, ".");
    table.push_back(std::move(each.flag));
  }
  return table;
}

absl::StatusOr<RunFlags> ApplyDevVariables(RunFlags flags,
                                           const DevEnvironment& environment) {
  for (const VariableFlag& each : VariableFlags(&flags)) {
    const std::string value = environment(each.variable).value_or("");
    if (each.is_unset && !value.empty()) {
      RETURN_IF_ERROR(WithPrefix(each.flag.set(value), each.variable));
    }
  }
  if (flags.until_stdin_closes && !flags.command.empty()) {
    return UsageError(
        "--until-stdin-closes and a command exclude each other",
        "leave out the flag; the cluster stops when the command ends");
  }
  if (!flags.addresses.bind.empty()) {
    flags.start.port_base = flags.start.port_base.value_or(kDevPortBase);
    return flags;
  }
  for (const VariableFlag& each : VariableFlags(&flags)) {
    if (each.is_unset || each.flag.names == "--topic") continue;
    return UsageError(
        absl::StrCat(each.flag.names, " (", each.variable, ") requires --bind"),
        "add --bind 127.0.0.1, or in a container --bind 0.0.0.0");
  }
  return flags;
}

absl::StatusOr<DevAddresses> ApplyAddressFile(DevAddresses addresses,
                                              const std::string& text) {
  constexpr char kForm[] =
      "write the two lines ADVERTISED=HOST:PORT and KAFKA_ADVERTISED=HOST:PORT";
  std::map<std::string, std::string*> missing = {
      {"ADVERTISED", &addresses.advertised},
      {"KAFKA_ADVERTISED", &addresses.kafka_advertised}};
  for (const absl::string_view line :
       absl::StrSplit(text, '\n', absl::SkipWhitespace())) {
    const std::pair<std::string, std::string> parts = absl::StrSplit(
        absl::StripPrefix(absl::StripAsciiWhitespace(line), "BARNABAS_DEV_"),
        absl::MaxSplits('=', 1));
    const auto entry = missing.extract(parts.first);
    if (entry.empty()) {
      return UsageError(absl::StrCat("\"", parts.first, "\" is not expected"),
                        kForm);
    }
    RETURN_IF_ERROR(SetAdvertised(entry.mapped())(parts.second));
  }
  if (missing.empty()) return addresses;
  return UsageError(missing.begin()->first + " is missing", kForm);
}

}  // namespace barnabas::cli
