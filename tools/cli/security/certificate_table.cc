#include "tools/cli/security/certificate_table.h"

#include <utility>

#include "absl/strings/str_join.h"
#include "tools/cli/output/terminal.h"

namespace barnabas::cli {
namespace {

Tree ListOf(const std::vector<std::string>& texts) {
  Tree list = Tree::List();
  for (const std::string& text : texts) list.items.push_back(Tree::Text(text));
  return list;
}

std::string CellOf(const std::vector<std::string>& texts) {
  return texts.empty() ? "-" : Visible(absl::StrJoin(texts, ","));
}

std::vector<std::string> UsagesOf(const tls::Certificate& certificate) {
  if (certificate.ca) return {"ca"};
  std::vector<std::string> usages;
  if (certificate.for_servers) usages.emplace_back("server");
  if (certificate.for_clients) usages.emplace_back("client");
  return usages;
}

}  // namespace

Document CertificateTable(const std::vector<tls::Certificate>& certificates,
                          absl::Time now) {
  Table table{{{"SUBJECT"},
               {"STATE"},
               {"NOT-AFTER"},
               {"USAGE"},
               {"HOSTS"},
               {"URIS"},
               {"ISSUER"},
               {"NOT-BEFORE", false, true},
               {"SHA-256", false, true}},
              {}};
  Tree list = Tree::List();
  for (const tls::Certificate& one : certificates) {
    const std::string state = now < one.not_before  ? "NOT_YET_VALID"
                              : now > one.not_after ? "EXPIRED"
                                                    : "CURRENT";
    table.rows.push_back({Visible(one.subject), state,
                          tls::ValidityText(one.not_after),
                          CellOf(UsagesOf(one)), CellOf(one.hosts),
                          CellOf(one.uris), Visible(one.issuer),
                          tls::ValidityText(one.not_before), one.fingerprint});
    Tree item = Tree::Object();
    item.Add("subject", Tree::Text(one.subject))
        .Add("issuer", Tree::Text(one.issuer))
        .Add("state", Tree::Text(state))
        .Add("notBefore", Tree::Text(tls::ValidityText(one.not_before)))
        .Add("notAfter", Tree::Text(tls::ValidityText(one.not_after)))
        .Add("usages", ListOf(UsagesOf(one)))
        .Add("hosts", ListOf(one.hosts))
        .Add("uris", ListOf(one.uris))
        .Add("sha256", Tree::Text(one.fingerprint));
    list.items.push_back(std::move(item));
  }
  Tree tree = Tree::Object();
  tree.Add("certificates", std::move(list));
  return {std::move(tree), "certificates", {{"", std::move(table)}}};
}

}  // namespace barnabas::cli
