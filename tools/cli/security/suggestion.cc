#include "tools/cli/security/suggestion.h"

#include <algorithm>
#include <initializer_list>
#include <set>

#include "metadata/access/caller.h"
#include "metadata/access/principal.h"
#include "re2/re2.h"

namespace barnabas::cli {
namespace {

// Returns an empty text if an ACL may be proposed.
std::string ReasonToSkip(const v1::Denial& denial, const access::Acl& acl) {
  if (denial.has_deny()) {
    const auto deny = access::AclFrom(denial.deny());
    return "an ACL says '" + (deny.ok() ? access::TextOf(*deny) : "deny") + "'";
  }
  if (acl.principal == access::kAnonymous)
    return "give this client a certificate, a password or a token";
  if (acl.type == v1::RESOURCE_TYPE_CLUSTER &&
      acl.operation == v1::OPERATION_ALTER)
    return "this right can grant all others; consider the role admin";
  if (acl.name.ends_with('*') || acl.principal == access::kAllUsers)
    return "the name would read as a wildcard";
  return std::string(
      access::AclFrom(access::ToMessage(acl)).status().message());
}

// Returns the text before a UUID, a long number or a long hexadecimal number,
// which a client chooses anew at each start. Empty for other names.
std::string PrefixOfGenerated(const access::Acl& acl) {
  static const RE2 generated(
      R"(([^*]{2,}?[-_.:])(?:[[:xdigit:]]{8,}|\d{5,})(?:[-_.:].*)?)");
  static const RE2 console(R"(((?:console|perf)-consumer-)\d+)");
  static const RE2 no_stem(R"([[:xdigit:]]{8}.*)");
  if (acl.type != v1::RESOURCE_TYPE_GROUP &&
      acl.type != v1::RESOURCE_TYPE_TRANSACTIONAL_ID)
    return "";
  std::string prefix;
  const bool found = RE2::FullMatch(acl.name, console, &prefix) ||
                     RE2::FullMatch(acl.name, generated, &prefix);
  return found && !RE2::FullMatch(prefix, no_stem) ? prefix : "";
}

bool ProposesOneOf(const Suggestion& suggestion, access::Acl acl,
                   std::initializer_list<v1::Operation> operations) {
  return std::ranges::any_of(operations, [&](v1::Operation operation) {
    acl.operation = operation;
    return suggestion.acls.contains(acl);
  });
}

// A client that connects describes its topics, groups and transactional ids,
// and asks for a producer id. The rights to read and write include all that.
void RemoveImplied(Suggestion* suggestion) {
  std::set<std::string> writers;
  for (const auto& [acl, evidence] : suggestion->acls) {
    if (acl.type == v1::RESOURCE_TYPE_TOPIC &&
        acl.operation == v1::OPERATION_WRITE)
      writers.insert(acl.principal);
  }
  std::erase_if(suggestion->acls, [&](const auto& entry) {
    const access::Acl& acl = entry.first;
    if (acl.operation == v1::OPERATION_IDEMPOTENT_WRITE)
      return writers.contains(acl.principal);
    if (acl.operation == v1::OPERATION_DESCRIBE_CONFIGS)
      return ProposesOneOf(*suggestion, acl, {v1::OPERATION_ALTER_CONFIGS});
    return acl.operation == v1::OPERATION_DESCRIBE &&
           ProposesOneOf(*suggestion, acl,
                         {v1::OPERATION_READ, v1::OPERATION_WRITE,
                          v1::OPERATION_DELETE, v1::OPERATION_ALTER});
  });
}

// Kafka Streams reads the changelog that it writes only when it restores its
// state. The name of that topic begins with the group of the application.
void AddRestoring(Suggestion* suggestion) {
  for (const auto& [acl, evidence] : suggestion->acls) {
    if (acl.type != v1::RESOURCE_TYPE_TOPIC ||
        acl.operation != v1::OPERATION_WRITE ||
        !acl.name.ends_with("-changelog"))
      continue;
    for (size_t end = acl.name.find('-'); end != std::string::npos;
         end = acl.name.find('-', end + 1)) {
      if (!suggestion->acls.contains({acl.principal, v1::RESOURCE_TYPE_GROUP,
                                      false, acl.name.substr(0, end),
                                      v1::OPERATION_READ}))
        continue;
      access::Acl read = acl;
      read.operation = v1::OPERATION_READ;
      suggestion->acls.insert(
          {read, {evidence.denial, "Kafka Streams reads it after a restart"}});
    }
  }
}

}  // namespace

Suggestion PlanSuggestion(const std::vector<v1::Denial>& denials) {
  Suggestion suggestion;
  for (const v1::Denial& denial : denials) {
    access::Acl acl{denial.principal(), denial.resource_type(), false,
                    denial.name(), denial.operation()};
    if (acl.type == v1::RESOURCE_TYPE_CLUSTER) acl.name = access::kClusterName;
    std::string remark = ReasonToSkip(denial, acl);
    const bool skipped = !remark.empty();
    const std::string prefix = skipped ? "" : PrefixOfGenerated(acl);
    if (!prefix.empty()) {
      remark = "a prefix, because " + acl.name + " looks generated";
      acl.name = prefix;
      acl.prefixed = true;
    } else if (!skipped && acl.operation == v1::OPERATION_DESCRIBE &&
               acl.type != v1::RESOURCE_TYPE_CLUSTER) {
      remark = "an idle producer or consumer needs more";
    }
    const auto [entry, added] = (skipped ? suggestion.skipped : suggestion.acls)
                                    .insert({acl, {denial, remark}});
    v1::Denial& sum = entry->second.denial;
    if (!added) sum.set_count(sum.count() + denial.count());
  }
  AddRestoring(&suggestion);
  RemoveImplied(&suggestion);
  return suggestion;
}

}  // namespace barnabas::cli
