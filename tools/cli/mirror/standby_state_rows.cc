// CompareState: the rows of `mirror verify` and `mirror check` about the state.
#include <algorithm>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "client/admin/mirror_admin.h"
#include "metadata/access/principal.h"
#include "metadata/config/effective.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/mirror/access_sync.h"
#include "tools/cli/mirror/findings.h"
#include "tools/cli/mirror/registry_sync.h"
#include "tools/cli/mirror/settings_sync.h"
#include "tools/cli/mirror/standby_state.h"
#include "tools/cli/mirror/state_clients.h"

namespace barnabas::cli {
namespace {

// Names the first few items, because a first copy lacks thousands.
std::string FirstStateItems(const std::vector<std::string>& items) {
  constexpr size_t kShownMax = 5;
  const size_t shown = std::min(items.size(), kShownMax);
  return absl::StrCat(absl::StrJoin(std::span(items).first(shown), ", "),
                      shown < items.size()
                          ? absl::StrCat(" and ", items.size() - shown, " more")
                          : "");
}

// Returns nothing if the mirror does not exist yet.
absl::StatusOr<std::optional<v1::DescribedMirror>> DescribeIfCreated(
    const StandbyClusters& clusters) {
  if (clusters.mirror.name().empty()) return std::nullopt;
  v1::DescribeMirrorsRequest request;
  request.set_name(clusters.mirror.name());
  const auto found =
      client::MirrorAdmin(clusters.target).DescribeMirrors(request);
  if (CodeOf(found.status()) == ErrorCode::kUnknownMirror) return std::nullopt;
  RETURN_IF_ERROR(found.status());
  if (found->mirrors().empty()) return std::nullopt;
  return found->mirrors(0);
}

class StandbyStateRows {
 public:
  StandbyStateRows(const StateClients* clients,
                   std::optional<v1::DescribedMirror> described)
      : clients_(*clients), described_(std::move(described)) {}

  std::vector<ComparedState> Build() && {
    Compare("schemas", &StandbyStateRows::CompareSchemas);
    if (!clients_.source.has_value()) return std::move(rows_);
    if (mirror_.access()) {
      Compare("roles", &StandbyStateRows::CompareRules);
      Compare("group-settings", &StandbyStateRows::CompareGroups);
    } else {
      for (const char* kind : {"roles", "blocks", "group-settings"})
        rows_.push_back({kind, "", "NOTE",
                         "they are neither copied nor compared, because the "
                         "mirror lacks --access"});
    }
    Compare("tiering", &StandbyStateRows::CompareTopics);
    Compare("users", &StandbyStateRows::CompareUsers);
    Compare("cluster-settings", &StandbyStateRows::CompareCluster);
    Compare("authorization", &StandbyStateRows::CompareModes);
    return std::move(rows_);
  }

 private:
  void Compare(const char* kind, absl::Status (StandbyStateRows::*step)()) {
    kind_ = kind;
    AddIfFailed("", (this->*step)());
  }
  void Add(const std::string& name, const char* status,
           const std::string& message, bool removes = false) {
    rows_.push_back({kind_, name, status, message, removes});
  }
  void AddIfFailed(const std::string& name, const absl::Status& status) {
    if (!status.ok()) Add(name, "UNCHECKED", ProblemText(status));
  }
  // For a difference that the runners remove.
  void AddPending(const std::string& name, const std::string& message,
                  bool removes) {
    Add(name, described_.has_value() || removes ? "DIFFERS" : "BEHIND", message,
        removes);
  }
  void AddOkIfNoRow(const std::string& message) {
    if (rows_.empty() || rows_.back().kind != kind_) Add("", "OK", message);
  }
  // The runners of an existing mirror may have another login than this command.
  void CheckRight(v1::Operation operation, v1::ResourceType type) {
    if (!described_.has_value())
      AddIfFailed("",
                  CheckRightOnAll(*clients_.target.security, operation, type));
  }

  absl::Status CompareSchemas() {
    for (const v1::Operation operation :
         {v1::OPERATION_WRITE, v1::OPERATION_DELETE,
          v1::OPERATION_ALTER_CONFIGS})
      CheckRight(operation, v1::RESOURCE_TYPE_SUBJECT);
    CheckRight(v1::OPERATION_ALTER_CONFIGS, v1::RESOURCE_TYPE_CLUSTER);
    RETURN_IF_ERROR(CheckRightOnAll(*clients_.target.security,
                                    v1::OPERATION_READ,
                                    v1::RESOURCE_TYPE_SUBJECT));
    ASSIGN_OR_RETURN(const ComparedRegistries found,
                     CompareRegistries(clients_));
    AddIfFailed("", found.visible);
    for (const absl::Status& refusal : found.source.refused)
      Add("", "DIFFERS", ProblemText(refusal));
    for (const SchemaConflict& each : found.plan.conflicts)
      Add(each.wanted.subject(), "DIFFERS",
          absl::StrCat(SchemaConflictText(each), "; ", kSchemaConflictHint));
    for (const v1::SchemaVersion& each : found.plan.deleted)
      AddPending(each.subject(),
                 SchemaVersionText(each) +
                     " is deleted or absent at the source, but not here",
                 /*removes=*/true);
    for (const auto& [subject, level] : found.plan.levels)
      AddPending(subject,
                 subject.empty() ? "the default compatibility level differs"
                                 : "the compatibility level differs",
                 !subject.empty() && found.target.levels.contains(subject));
    std::vector<std::string> missing;
    for (const v1::SchemaVersion& each : found.plan.added)
      missing.push_back(SchemaVersionText(each));
    if (!missing.empty())
      Add("", "BEHIND", "a failover would lose " + FirstStateItems(missing));
    AddOkIfNoRow(
        absl::StrCat("this cluster has the source's levels and its ",
                     CountOf(std::ssize(found.source.versions), "version")));
    if (!found.source.dropped.empty())
      Add("", "NOTE", FirstStateItems(found.source.dropped));
    for (const std::string& line : found.target.dropped) {
      if (!described_.has_value())
        Add("", "DIFFERS",
            line.substr(0, line.rfind(':')) +
                " is in the mode READONLY here, which refuses the runners; "
                "barnabas schema set-mode [SUBJECT] readwrite");
    }
    return absl::OkStatus();
  }

  absl::Status CompareRules() {
    const auto source = ReadPrimaryAccess(*clients_.source->security);
    const auto local = ReadLocalAccess(*clients_.target.security);
    absl::Status read = source.status();
    read.Update(local.status());
    if (!read.ok()) {
      AddIfFailed("", read);
      kind_ = "blocks";
      return read;
    }
    const AccessPlan plan = PlanAccess(mirror_, *source, *local);
    for (const auto* changes : {&plan.early_roles, &plan.late_roles}) {
      for (const v1::RoleChange& each : *changes)
        AddPending(
            each.role(),
            each.member() + (each.remove() ? " is a member only here"
                                           : " is a member only at the source"),
            each.remove());
    }
    for (const std::string& line : plan.withheld_roles)
      Add("", "DIFFERS", line);
    AddOkIfNoRow("the members are equal, apart from local principals");
    kind_ = "blocks";
    for (const v1::UserChange& each : plan.blocks)
      AddPending(each.name(), "blocked only at the source", /*removes=*/false);
    for (const v1::UserChange& each : plan.unblocks)
      AddPending(each.name(), "blocked only here", /*removes=*/true);
    for (const std::string& line : plan.withheld_blocks)
      Add("", "DIFFERS", line);
    AddOkIfNoRow("the same users are blocked, apart from local principals");
    return described_.has_value() ? absl::OkStatus() : AddHiddenRemovals(plan);
  }

  // `check` reads the ACLs in Kafka's protocol, which has no ACLs of subjects,
  // and no ACLs at all unless they are enforced.
  absl::Status AddHiddenRemovals(const AccessPlan& plan) {
    kind_ = "access";
    ASSIGN_OR_RETURN(const auto there, clients_.source->security->WhoAmI({}));
    for (const auto* acls : {&plan.removed_allows, &plan.removed_denies}) {
      for (const access::Acl& acl : *acls) {
        if (acl.type == v1::RESOURCE_TYPE_SUBJECT ||
            there.mode() != v1::AUTHORIZATION_MODE_ON)
          AddPending("", "only here: " + access::TextOf(acl), /*removes=*/true);
      }
    }
    return absl::OkStatus();
  }

  absl::Status CompareGroups() {
    ASSIGN_OR_RETURN(const auto groups,
                     ReadSettingsOfGroups(clients_, mirror_));
    v1::AlterConfigRequest trial;
    trial.set_validate_only(true);
    for (const PairedSettings& group : groups) {
      AddIfFailed(group.name, group.read);
      if (!group.read.ok()) continue;
      const v1::AlterConfig change = PlanGroupSettings(group);
      if (change.settings().empty()) continue;
      std::vector<std::string> keys;
      for (const v1::SettingValue& each : change.settings())
        keys.push_back(each.key());
      AddPending(group.name,
                 "its own settings differ: " + absl::StrJoin(keys, ", "),
                 !ReplacedGroupSettings(group).settings().empty());
      if (described_.has_value()) continue;
      trial.clear_changes();
      *trial.add_changes() = change;
      ASSIGN_OR_RETURN(const auto tried,
                       clients_.target.admin->AlterConfig(trial));
      for (const v1::AlterConfigResult& result : tried.results())
        AddIfFailed(group.name, FromProto(result.error()));
    }
    const absl::Status visible =
        CheckRightOnAll(*clients_.source->security, v1::OPERATION_DESCRIBE,
                        v1::RESOURCE_TYPE_GROUP);
    if (!visible.ok())
      Add("", "NOTE",
          absl::StrCat("the source may hide groups: ", visible.message()));
    AddOkIfNoRow(
        absl::StrCat("they are equal for the existing groups and "
                     "queues, which are ",
                     groups.size()));
    return absl::OkStatus();
  }

  absl::StatusOr<std::vector<std::string>> ComparedTopics() const {
    if (described_.has_value())
      return mirror::NamesOf(TopicsThatFollow(*described_));
    ASSIGN_OR_RETURN(const auto selection, mirror::Selection::Of(mirror_));
    std::vector<std::string> names;
    v1::ListTopicsRequest request;
    do {
      ASSIGN_OR_RETURN(const auto page,
                       clients_.source->admin->ListTopics(request));
      for (const v1::TopicSummary& topic : page.topics()) {
        if (selection.HasTopic(topic.name())) names.push_back(topic.name());
      }
      request.set_page_token(page.next_page_token());
    } while (!request.page_token().empty());
    return names;
  }

  absl::Status CompareTopics() {
    ASSIGN_OR_RETURN(const auto names, ComparedTopics());
    ASSIGN_OR_RETURN(const bool has_store, TargetHasStore(clients_.clusters));
    std::vector<std::string> tiered;
    std::vector<ComparedState> protections;
    for (const PairedSettings& topic : ReadPairedSettings(
             clients_, v1::SCOPE_KIND_TOPIC, names, described_.has_value())) {
      AddIfFailed(topic.name, topic.read);
      if (!topic.read.ok()) continue;
      if (HasTiering(topic.source)) tiered.push_back(topic.name);
      if (!described_.has_value()) continue;
      if (HasTiering(topic.target) && !HasTiering(topic.source))
        Add(topic.name, "NOTE", "it is tiered only here, and stays so");
      const v1::MirrorTopicChange change = PlanStandbyTopic(topic, has_store);
      for (const std::string& key : StandbyTopicKeys()) {
        if (!change.settings().contains(key)) continue;
        (key == config::kDeleteTopicKey ? protections : rows_)
            .push_back({key == config::kDeleteTopicKey ? "settings" : kind_,
                        topic.name, "DIFFERS",
                        absl::StrCat("the copy lacks ", key, "=",
                                     change.settings().at(key))});
      }
    }
    if (!tiered.empty() && !has_store) {
      Add("", "DIFFERS",
          absl::StrCat("this cluster has no object store, so it keeps these "
                       "topics on its disks and without a backup: ",
                       FirstStateItems(tiered), "; set remote.url"));
    } else if (!tiered.empty() && !described_.has_value()) {
      Add("", "BEHIND", "runners will tier " + FirstStateItems(tiered));
    }
    AddOkIfNoRow(absl::StrCat("both clusters tier ", tiered.size(), " of ",
                              CountOf(std::ssize(names), "copied topic")));
    rows_.insert(rows_.end(), protections.begin(), protections.end());
    return absl::OkStatus();
  }

  absl::Status CompareUsers() {
    v1::DescribeAccessRequest request;
    request.set_include_users(true);
    ASSIGN_OR_RETURN(const auto there,
                     clients_.source->security->DescribeAccess(request));
    ASSIGN_OR_RETURN(const auto here,
                     clients_.target.security->DescribeAccess(request));
    std::set<std::string> known(mirror_.local_principals().begin(),
                                mirror_.local_principals().end());
    for (const v1::PasswordUser& user : here.users())
      known.insert(access::kUserKind + user.name());
    std::vector<std::string> missing;
    for (const v1::PasswordUser& user : there.users()) {
      if (!known.contains(access::kUserKind + user.name()))
        missing.push_back(user.name());
    }
    if (!missing.empty())
      Add("", "DIFFERS",
          absl::StrCat("these users could not log in after a failover: ",
                       absl::StrJoin(missing, ", "),
                       "; users are not copied, so create them here"));
    AddOkIfNoRow(
        "the users of the source exist here; passwords cannot be compared");
    return absl::OkStatus();
  }

  absl::Status CompareCluster() {
    const PairedSettings cluster =
        ReadPairedSettings(clients_, v1::SCOPE_KIND_CLUSTER, {""}).front();
    RETURN_IF_ERROR(cluster.read);
    for (const std::string& line : DifferingValues(cluster))
      Add("", "NOTE", line + "; settings of the cluster are not copied");
    AddOkIfNoRow("the settings of the clusters are equal");
    return absl::OkStatus();
  }

  absl::Status CompareModes() {
    ASSIGN_OR_RETURN(const auto there, clients_.source->security->WhoAmI({}));
    ASSIGN_OR_RETURN(const auto here, clients_.target.security->WhoAmI({}));
    const std::string mode = access::TextOf(there.mode());
    const auto strength = [](v1::AuthorizationMode each) {
      return each == v1::AUTHORIZATION_MODE_ON
                 ? 2
                 : int{each == v1::AUTHORIZATION_MODE_OBSERVE};
    };
    if (there.mode() != here.mode())
      Add("",
          strength(here.mode()) < strength(there.mode()) ? "DIFFERS" : "NOTE",
          absl::StrCat("it is ", mode, " at the source and ",
                       access::TextOf(here.mode()),
                       " here, and is not copied; barnabas security "
                       "authorization ",
                       mode));
    AddOkIfNoRow("it is " + mode + " in both clusters");
    return absl::OkStatus();
  }

  const StateClients& clients_;
  const v1::Mirror& mirror_ = clients_.clusters.mirror;
  const std::optional<v1::DescribedMirror> described_;

  // The kind of the rows that are being added.
  std::string kind_;
  std::vector<ComparedState> rows_;
};

}  // namespace

std::vector<ComparedState> CompareState(const StandbyClusters& clusters) {
  const v1::Mirror& mirror = clusters.mirror;
  if (mirror.standby().empty() && mirror.schemas_url().empty()) return {};
  if (mirror.finished())
    return {{"state", "", "NOTE",
             "the mirror is finished, so schemas, roles and further settings "
             "are neither copied nor compared"}};
  const auto clients = StateClients::Create(clusters);
  const auto described = DescribeIfCreated(clusters);
  absl::Status failure = clients.status();
  failure.Update(described.status());
  if (!failure.ok()) return {{"state", "", "UNCHECKED", ProblemText(failure)}};
  return StandbyStateRows(&*clients, *described).Build();
}

}  // namespace barnabas::cli
