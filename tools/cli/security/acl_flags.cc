#include "tools/cli/security/acl_flags.h"

#include <algorithm>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "metadata/access/principal.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"

namespace barnabas::cli {
namespace {

constexpr size_t kCombinationsMax = 100'000;

template <typename Enum>
absl::StatusOr<Enum> ParseEnumWord(const std::string& text, const char* what) {
  const auto folded = [](const std::string& word) {
    return absl::StrReplaceAll(absl::AsciiStrToLower(word),
                               {{"-", ""}, {"_", ""}});
  };
  const auto* const values = google::protobuf::GetEnumDescriptor<Enum>();
  std::vector<std::string> known;
  for (int i = 1; i < values->value_count(); ++i) {
    const auto value = static_cast<Enum>(values->value(i)->number());
    known.push_back(access::TextOf(value));
    if (folded(known.back()) == folded(text)) return value;
  }
  return UsageError(absl::StrCat("\"", text, "\" is not ", what),
                    "use one of: " + absl::StrJoin(known, ", "));
}

Flag PrincipalFlag(const char* name, v1::Permission permission,
                   const char* help, AclFlags* flags) {
  return {.names = name,
          .value = "PRINCIPAL",
          .help = help,
          .set = [=](const std::string& text) {
            flags->principals.emplace_back(permission, text);
            return AsUsageError(access::CheckAclPrincipal(text));
          }};
}

Flag ResourceFlag(const char* name, v1::ResourceType type, const char* help,
                  AclFlags* flags,
                  CompletionKind completes = CompletionKind::kNothing) {
  const bool cluster = type == v1::RESOURCE_TYPE_CLUSTER;
  return {.names = name,
          .value = cluster ? "" : "NAME",
          .help = help,
          .set =
              [=](const std::string& text) {
                flags->resources.emplace_back(
                    type, cluster ? access::kClusterName : text);
                return absl::OkStatus();
              },
          .completes = completes};
}

// --producer and --consumer allow what they allow in kafka-acls.sh. They do not
// deny DESCRIBE, because that would also stop the other kind of client.
absl::StatusOr<std::vector<v1::Operation>> OperationsOn(
    const AclFlags& flags, v1::ResourceType type, v1::Permission permission) {
  std::vector<v1::Operation> operations = flags.operations;
  if (!flags.producer && !flags.consumer) {
    if (operations.empty()) operations.push_back(v1::OPERATION_UNSPECIFIED);
    return operations;
  }
  if (!operations.empty()) {
    return UsageError(
        "--operation cannot be used with --producer or --consumer",
        "use two commands");
  }
  const bool topic = type == v1::RESOURCE_TYPE_TOPIC;
  const bool group = type == v1::RESOURCE_TYPE_GROUP;
  if (flags.producer && (topic || type == v1::RESOURCE_TYPE_TRANSACTIONAL_ID))
    operations.push_back(v1::OPERATION_WRITE);
  if (flags.producer && topic) operations.push_back(v1::OPERATION_CREATE);
  if (flags.consumer && (topic || group))
    operations.push_back(v1::OPERATION_READ);
  if (operations.empty()) {
    return UsageError(
        "--producer needs --topic or --transactional-id, and --consumer needs "
        "--topic or --group",
        "use --operation for other resources");
  }
  if (!group && permission != v1::PERMISSION_DENY)
    operations.push_back(v1::OPERATION_DESCRIBE);
  return operations;
}

absl::StatusOr<v1::AclFilter> FilterOfResource(v1::ResourceType type,
                                               std::string name, bool literal) {
  v1::AclFilter filter;
  filter.set_resource_type(type);
  if (name.empty() || type == v1::RESOURCE_TYPE_CLUSTER) return filter;
  const bool prefixed = !literal && name.size() > 1 && name.ends_with('*');
  if (prefixed) name.pop_back();
  RETURN_IF_ERROR(
      AsUsageError(access::CheckName("the name of the resource", name)));
  filter.set_name(name);
  filter.set_pattern(prefixed ? v1::PATTERN_TYPE_PREFIXED
                              : v1::PATTERN_TYPE_LITERAL);
  return filter;
}

// An empty item stands for a missing flag.
template <typename Item>
std::vector<Item> OrOneEmpty(const std::vector<Item>& items) {
  return items.empty() ? std::vector<Item>(1) : items;
}

}  // namespace

absl::Status AsUsageError(absl::Status status) {
  return WithExitCode(std::move(status), static_cast<int>(ExitCode::kUsage));
}

absl::StatusOr<v1::Operation> ParseOperation(const std::string& text) {
  return ParseEnumWord<v1::Operation>(text, "an operation");
}

absl::StatusOr<v1::ResourceType> ParseResourceType(const std::string& text) {
  return ParseEnumWord<v1::ResourceType>(text, "a type of resource");
}

bool AclFlags::IsComplete() const {
  return !principals.empty() && !resources.empty() &&
         (!operations.empty() || producer || consumer) &&
         std::ranges::all_of(principals, [](const auto& principal) {
           return principal.first != v1::PERMISSION_UNSPECIFIED;
         });
}

std::vector<Flag> AclFlagTable(AclFlags* flags, bool filter) {
  std::vector<Flag> table = {
      PrincipalFlag("--allow", v1::PERMISSION_ALLOW,
                    "User:NAME, User:*, Group:NAME or Role:NAME.", flags),
      PrincipalFlag("--deny", v1::PERMISSION_DENY,
                    "The same for a deny, which wins over each allow.", flags),
      {.names = "--operation",
       .value = "OPERATION",
       .help = "read, write, create, delete, alter, describe, "
               "describe-configs, alter-configs, idempotent-write or all.",
       .set = [flags](const std::string& text) -> absl::Status {
         for (const absl::string_view word : absl::StrSplit(text, ',')) {
           ASSIGN_OR_RETURN(flags->operations.emplace_back(),
                            ParseOperation(std::string(word)));
         }
         return absl::OkStatus();
       }},
      {.names = "--producer",
       .help = "Write and create the topics, and write the transactional ids.",
       .set = SetSwitch(&flags->producer)},
      {.names = "--consumer",
       .help = "Read the topics and the groups.",
       .set = SetSwitch(&flags->consumer)},
      ResourceFlag("--topic", v1::RESOURCE_TYPE_TOPIC,
                   "A topic; 'NAME*' is a prefix, and '*' means all.", flags,
                   CompletionKind::kTopic),
      ResourceFlag("--group", v1::RESOURCE_TYPE_GROUP, "A consumer group.",
                   flags, CompletionKind::kGroup),
      ResourceFlag("--transactional-id", v1::RESOURCE_TYPE_TRANSACTIONAL_ID,
                   "A transactional id.", flags),
      ResourceFlag("--subject", v1::RESOURCE_TYPE_SUBJECT,
                   "A subject of the schema registry.", flags),
      ResourceFlag("--cluster", v1::RESOURCE_TYPE_CLUSTER, "The cluster.",
                   flags),
      ResourceFlag("--delegation-token", v1::RESOURCE_TYPE_DELEGATION_TOKEN,
                   "A resource of Kafka, which is stored without effect.",
                   flags),
      ResourceFlag("--user-principal", v1::RESOURCE_TYPE_USER,
                   "A resource of Kafka, which is stored without effect.",
                   flags),
      {.names = "--literal",
       .help = "A final * is a part of the name.",
       .set = SetSwitch(&flags->literal)},
      {.names = "--host",
       .value = "IP",
       .help = "The address of the client; '*' for an ACL without one.",
       .set = [flags](const std::string& text) {
         flags->hosts.push_back(text);
         if (text == "*" || access::CanonicalHost(text).has_value())
           return absl::OkStatus();
         return UsageError(absl::StrCat("\"", text, "\" is not an IP address"),
                           "names and ranges never match; repeat --host");
       }}};
  if (filter) {
    table.insert(table.begin() + 2,
                 PrincipalFlag("--principal", v1::PERMISSION_UNSPECIFIED,
                               "Its allows and its denies.", flags));
  }
  return table;
}

absl::StatusOr<std::vector<v1::AclFilter>> FiltersOf(const AclFlags& flags) {
  std::vector<v1::AclFilter> filters;
  for (const auto& [type, name] : OrOneEmpty(flags.resources)) {
    ASSIGN_OR_RETURN(v1::AclFilter filter,
                     FilterOfResource(type, name, flags.literal));
    for (const auto& [permission, principal] : OrOneEmpty(flags.principals)) {
      filter.set_permission(permission);
      if (!principal.empty()) filter.set_principal(principal);
      ASSIGN_OR_RETURN(const auto operations,
                       OperationsOn(flags, type, permission));
      for (const v1::Operation operation : operations) {
        filter.set_operation(operation);
        for (const std::string& host : OrOneEmpty(flags.hosts)) {
          if (!host.empty()) filter.set_host(host);
          filters.push_back(filter);
        }
        if (filters.size() > kCombinationsMax) {
          return UsageError(absl::StrCat("the flags name more than ",
                                         kCombinationsMax, " ACLs"),
                            "use roles and prefixes");
        }
      }
    }
  }
  return filters;
}

absl::StatusOr<std::vector<access::Acl>> AclsOf(const AclFlags& flags) {
  if (!flags.IsComplete()) {
    return UsageError(
        flags.principals.empty() ? "--allow or --deny is missing"
        : flags.resources.empty()
            ? "--topic, --group, --transactional-id or --cluster is missing"
            : "--operation, --producer or --consumer is missing",
        "for example: --allow User:billing --producer --topic orders");
  }
  ASSIGN_OR_RETURN(const auto filters, FiltersOf(flags));
  std::vector<access::Acl> acls;
  acls.reserve(filters.size());
  for (const v1::AclFilter& filter : filters) {
    acls.push_back(
        {.principal = filter.principal(),
         .type = filter.resource_type(),
         .prefixed = filter.pattern() == v1::PATTERN_TYPE_PREFIXED,
         .name = filter.has_name() ? filter.name() : access::kClusterName,
         .operation = filter.operation(),
         .host = filter.has_host() ? filter.host() : "*",
         .deny = filter.permission() == v1::PERMISSION_DENY});
  }
  return acls;
}

}  // namespace barnabas::cli
