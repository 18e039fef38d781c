#include "tools/cli/mirror/verify.h"

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "client/admin/group_admin.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "tools/cli/frame/connect.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/mirror/access_sync.h"
#include "tools/cli/mirror/compared_logs.h"
#include "tools/cli/mirror/findings.h"
#include "tools/cli/mirror/topic_comparison.h"
#include "tools/cli/output/units.h"
#include "tools/mirror/offset_sync.h"
#include "tools/mirror/restore_check.h"
#include "tools/mirror/topic_settings.h"

namespace barnabas::cli {
namespace {

struct MirrorVerifyFlags {
  SourceFlags source;
  std::vector<std::string> topics;
};

class MirrorVerifier {
 public:
  MirrorVerifier(Session* session, const OpenMirror* open)
      : session_(*session), open_(*open) {}

  absl::Status Run(const std::vector<std::string>& names) {
    ASSIGN_OR_RETURN(const mirror::CopiedTopics topics, open_.Topics(names));
    ASSIGN_OR_RETURN(
        const std::vector<ComparedTopic> compared,
        CompareTopics(session_, open_, topics, /*only_ends=*/false));
    // The comparison may have taken hours.
    RETURN_IF_ERROR(Describe());
    std::map<std::string, mirror::CopiedTopic> present;
    for (const auto& topic : described_.topics()) present[topic.name()] = topic;
    for (size_t i = 0; i < topics.size(); ++i) {
      AddRecords(topics[i], compared[i]);
      const mirror::CopiedTopic& now = present[topics[i].name()];
      if (compared[i].source_partitions > 0 &&
          now.copy().state() == v1::MIRROR_STATE_COPYING)
        copying_.push_back(now);
    }
    if (names.empty() && !described_.mirror().finished())
      AddError("topic", "", FindMissingTopics());
    if (!copying_.empty()) {
      AddError("settings", "", CompareSettings());
      AddError("group", "", CompareGroups());
    }
    if (names.empty() && described_.mirror().access())
      AddError("access", "", CompareAccess());
    RETURN_IF_ERROR(Print());
    return Verdict(std::ssize(topics));
  }

 private:
  // Runners copy the offsets of groups every 5 s.
  static constexpr absl::Duration kGroupsWaitMax = absl::Seconds(20);

  struct GroupResult {
    // Each describes one partition. Offsets in `moving` may be behind.
    std::string wrong, behind, moving;
  };

  void Add(const char* kind, const std::string& name, const std::string& status,
           const std::string& message) {
    table_.rows.push_back({kind, name, status, message});
    differences_ += status == "DIFFERS" ? 1 : 0;
  }

  void AddError(const char* kind, const std::string& name,
                const absl::Status& error) {
    if (error.ok()) return;
    const bool differs = CodeOf(error) == ErrorCode::kCorruptRecord;
    Add(kind, name, differs ? "DIFFERS" : "UNCHECKED",
        std::string(error.message()));
    records_differ_ |= differs;
    if (!differs) unchecked_.Update(error);
  }

  // Repeats a call that returns a StatusOr.
  template <typename Call>
  auto Read(const char* subject, const Call& call) -> decltype(call()) {
    decltype(call()) result;
    RETURN_IF_ERROR(RepeatRead(*open_.host, subject, [&] {
      result = call();
      return result.status();
    }));
    return result;
  }

  absl::Status Describe() {
    ASSIGN_OR_RETURN(described_, Read("reading the mirror", [&] {
                       return open_.target->Describe();
                     }));
    return absl::OkStatus();
  }

  void AddRecords(const mirror::CopiedTopic& topic,
                  const ComparedTopic& found) {
    const std::string& name = topic.name();
    const bool promoted = topic.copy().state() == v1::MIRROR_STATE_PROMOTED;
    equal_records_ += found.equal_records;
    uncopied_ += found.uncopied;
    for (const absl::Status& error : found.errors) {
      AddError("topic", name, error);
      copy_differs_ |= !promoted && CodeOf(error) == ErrorCode::kCorruptRecord;
    }
    if (topic.copy().state() == v1::MIRROR_STATE_STOPPED)
      Add("topic", name,
          mirror::IsStoppedByRestore(topic) || mirror::IsIncompleteCopy(topic)
              ? "DIFFERS"
              : "NOTE",
          "it has stopped: " + topic.copy().cause());
    if (IsReturning(topic)) Add("topic", name, "DIFFERS", topic.copy().cause());
    if (!found.errors.empty()) return;
    if (found.source_partitions == 0)
      return Add("topic", name, "NOTE", "promoted, and deleted at the source");
    std::string text = CountOf(found.equal_records, "equal record");
    if (found.uncopied > 0) {
      absl::StrAppend(&text, "; ", CountOf(found.uncopied, "offset"),
                      promoted ? " of the source above the promoted end"
                               : " not copied yet");
    }
    if (found.trimmed > 0) {
      absl::StrAppend(&text, "; ", CountOf(found.trimmed, "offset"),
                      " of the source below the start of the copy");
    }
    if (!promoted && found.source_partitions != topic.partitions()) {
      return Add("topic", name, "DIFFERS",
                 absl::StrCat(CountOf(found.source_partitions, "partition"),
                              " at the source, and ", topic.partitions(),
                              " here; ", text));
    }
    Add("topic", name, found.uncopied > 0 ? "BEHIND" : "OK", text);
  }

  absl::Status FindMissingTopics() {
    ASSIGN_OR_RETURN(const auto selection,
                     mirror::Selection::Of(described_.mirror()));
    ASSIGN_OR_RETURN(mirror::SourceTopics all, Read("listing the topics", [&] {
                       return open_.source->Topics({}, -1);
                     }));
    for (const auto& topic : described_.topics()) all.erase(topic.name());
    for (const auto& [name, topic] : all) {
      if (selection.HasTopic(name))
        Add("topic", name, "DIFFERS", "the mirror has no copy of it");
    }
    return absl::OkStatus();
  }

  absl::Status CompareSettings() {
    ASSIGN_OR_RETURN(const auto admin,
                     Connect(session_, open_.target->options()));
    const std::vector<std::string> names = mirror::NamesOf(copying_);
    auto originals = open_.source->TopicSettings(names, -1);
    const int64_t before = differences_;
    for (size_t i = 0; i < names.size(); ++i) {
      if (!originals[i].ok()) {
        ASSIGN_OR_RETURN(originals[i], Read("reading the source", [&] {
                           return open_.source->TopicSettings({names[i]},
                                                              -1)[0];
                         }));
      }
      const auto wanted = mirror::CopiedSettingsOf(originals[i]->effective);
      v1::DescribeConfigRequest request;
      request.mutable_scope()->set_kind(v1::SCOPE_KIND_TOPIC);
      request.mutable_scope()->set_name(names[i]);
      ASSIGN_OR_RETURN(const auto here, Read("reading the copy", [&] {
                         return admin->DescribeConfig(request);
                       }));
      for (const v1::DescribedSetting& setting : here.settings()) {
        const auto value = wanted.values.find(setting.key());
        if (value == wanted.values.end() || value->second == setting.value())
          continue;
        Add("settings", names[i], "DIFFERS",
            absl::StrCat(setting.key(), " is ", value->second,
                         " at the source, and ", setting.value(), " here"));
      }
      for (const auto& [key, why] : wanted.refused) {
        Add("settings", names[i], "NOTE",
            absl::StrCat(key, " is not copied: ", why));
      }
    }
    if (differences_ == before)
      Add("settings", "", "OK",
          "equal in " + CountOf(std::ssize(names), "topic"));
    return absl::OkStatus();
  }

  // The offsets are limited to the high watermarks, as runners limit them.
  absl::StatusOr<mirror::SourceGroups> ExpectedOffsets() {
    ASSIGN_OR_RETURN(mirror::SourceGroups groups,
                     mirror::GroupsOf(open_.source.get(), described_.mirror(),
                                      copying_, /*stable=*/false));
    if (groups.empty()) return groups;
    mirror::TopicEnds all = mirror::SourceEnds(open_.source.get(), copying_,
                                               mirror::Bound::kHighWatermark);
    for (auto& [name, group] : groups) {
      for (auto& [partition, committed] : group.offsets) {
        committed.metadata = ToUtf8(committed.metadata);
        const auto& ends = all[partition.topic];
        RETURN_IF_ERROR(ends.status());
        if (static_cast<size_t>(partition.partition) >= ends->size() ||
            committed.offset <= (*ends)[partition.partition])
          continue;
        limited_[name] = absl::StrCat(
            partition.ToString(), ": offset ", committed.offset,
            " is beyond the end of the source, so the copy gets that end");
        committed.offset = (*ends)[partition.partition];
      }
    }
    return groups;
  }

  absl::StatusOr<mirror::CommittedOffsets> CopiedOffsets(
      client::GroupAdmin& admin, const std::string& group) {
    v1::GetOffsetsRequest request;
    request.set_group(group);
    request.set_require_stable(true);
    const auto reply = admin.GetOffsets(request);
    mirror::CommittedOffsets offsets;
    if (CodeOf(reply.status()) == ErrorCode::kUnknownGroup) return offsets;
    RETURN_IF_ERROR(reply.status());
    for (const v1::GroupOffset& one : reply->offsets())
      offsets[{one.topic(), one.partition()}] = {one.offset(), one.metadata()};
    return offsets;
  }

  // `copy` was read between `before` and `after`. Flink and Spark commit
  // without being members, so a changed offset also shows that a group is
  // active.
  static GroupResult CompareGroup(const mirror::SourceGroup& before,
                                  const mirror::CommittedOffsets& copy,
                                  const mirror::SourceGroup& after) {
    GroupResult result;
    for (const auto& [partition, wanted] : after.offsets) {
      const auto here = copy.find(partition);
      if (here != copy.end() && here->second == wanted) continue;
      const int64_t offset = here == copy.end() ? -1 : here->second.offset;
      const bool active = after.has_members || before.offsets != after.offsets;
      std::string& text = offset > wanted.offset ? result.wrong
                          : active               ? result.moving
                                                 : result.behind;
      if (!text.empty()) continue;
      text = absl::StrCat(partition.ToString(), ": offset ", wanted.offset,
                          " at the source, and ",
                          offset == wanted.offset ? "other metadata"
                          : offset < 0            ? "none"
                                                  : absl::StrCat(offset),
                          " here");
    }
    return result;
  }

  // Returns whether a runner has copied the offsets of the time `since`.
  absl::StatusOr<bool> AwaitOffsetsOf(absl::Duration since) {
    mirror::Host& host = *open_.host;
    const absl::Duration deadline = host.Now() + kGroupsWaitMax;
    do {
      const absl::Duration age = host.Now() - since;
      RETURN_IF_ERROR(Describe());
      if (described_.runners().empty()) break;
      if (described_.has_groups_lag_ms() &&
          absl::Milliseconds(described_.groups_lag_ms()) < age)
        return true;
    } while (host.Now() < deadline && host.Wait(absl::Milliseconds(500)));
    return false;
  }

  absl::Status CompareGroups() {
    ASSIGN_OR_RETURN(const auto admin,
                     client::GroupAdmin::Create(open_.target->options()));
    const auto read_source = [&] {
      return Read("reading the source", [&] { return ExpectedOffsets(); });
    };
    ASSIGN_OR_RETURN(mirror::SourceGroups before, read_source());
    std::erase_if(before, [&](const auto& group) {
      if (IsCopyableGroup(group.first)) return false;
      Add("group", ToUtf8(group.first), "DIFFERS",
          "this cluster refuses the name; use --exclude-groups");
      return true;
    });
    const absl::Duration since = open_.host->Now();
    std::map<std::string, GroupResult> results;
    // Returns whether a group seems to differ.
    const auto compare = [&]() -> absl::StatusOr<bool> {
      std::map<std::string, mirror::CommittedOffsets> copies;
      for (const auto& group : before) {
        ASSIGN_OR_RETURN(copies[group.first], Read("reading the copy", [&] {
                           return CopiedOffsets(*admin, group.first);
                         }));
      }
      ASSIGN_OR_RETURN(mirror::SourceGroups after, read_source());
      bool doubt = false;
      for (const auto& [name, group] : before) {
        results[name] = CompareGroup(group, copies[name], after[name]);
        doubt |= !results[name].wrong.empty() || !results[name].behind.empty();
      }
      return doubt;
    };
    ASSIGN_OR_RETURN(const bool doubt, compare());
    bool copied = false;
    if (doubt) {
      ASSIGN_OR_RETURN(copied, AwaitOffsetsOf(since));
      RETURN_IF_ERROR(compare().status());
    }
    ASSIGN_OR_RETURN(const bool waiting,
                     doubt ? OffsetsWaitForRecords(copied) : false);
    for (const auto& [name, result] : results) {
      if (limited_.contains(name)) Add("group", name, "NOTE", limited_[name]);
      if (!result.wrong.empty()) {
        Add("group", name, "DIFFERS", result.wrong);
      } else if (!result.behind.empty()) {
        Add("group", name, waiting ? "BEHIND" : "DIFFERS", result.behind);
      } else if (!result.moving.empty()) {
        Add("group", name, "BEHIND", result.moving + "; the group is active");
      } else {
        Add("group", name, "OK",
            CountOf(std::ssize(before.at(name).offsets), "equal offset"));
      }
    }
    return absl::OkStatus();
  }

  // Runners commit offsets only when all topics have reached the high
  // watermarks, also those that were not compared or have open transactions.
  // If they have `copied` the offsets, only those of first copies still wait.
  absl::StatusOr<bool> OffsetsWaitForRecords(bool copied) {
    mirror::CopiedTopics topics =
        mirror::TopicsIn(described_, v1::MIRROR_STATE_COPYING);
    if (copied)
      std::erase_if(topics, [](auto& one) { return one.copy().caught_up(); });
    if (topics.empty()) return false;
    ASSIGN_OR_RETURN(const auto admin,
                     Connect(session_, open_.target->options()));
    for (const auto& [name, ends] : mirror::SourceEnds(
             open_.source.get(), topics, mirror::Bound::kHighWatermark)) {
      if (!ends.ok()) return true;
      ASSIGN_OR_RETURN(auto copy, CopyExtents(*admin, *open_.host, {name, -1}));
      for (int32_t i = 0; i < std::ssize(*ends); ++i) {
        if (copy[i].end < (*ends)[i]) return true;
      }
    }
    return false;
  }

  absl::Status CompareAccess() {
    ASSIGN_OR_RETURN(const auto admin,
                     client::SecurityAdmin::Create(open_.target->options()));
    ASSIGN_OR_RETURN(const AccessPlan plan, Read("reading the rules", [&] {
                       return ReadAccessPlan(*admin, open_);
                     }));
    const int64_t before = differences_;
    const auto add = [&](const std::string& rule, bool at_source) {
      Add("access", "", "DIFFERS",
          (at_source ? "only at the source: " : "only here: ") + rule);
    };
    for (const auto& acl : plan.added_denies) add(access::TextOf(acl), true);
    for (const auto& acl : plan.added_allows) add(access::TextOf(acl), true);
    for (const auto& acl : plan.removed_allows) add(access::TextOf(acl), false);
    for (const auto& acl : plan.removed_denies) add(access::TextOf(acl), false);
    for (const QuotaChange& change : plan.quotas)
      add(QuotaChangeText(change), change.value.has_value());
    if (differences_ == before)
      Add("access", "", "OK", "the copied ACLs and quotas are equal");
    for (const auto* lines :
         {&plan.refused_acls, &plan.refused_quotas, &plan.withheld}) {
      for (const std::string& line : *lines) Add("access", "", "NOTE", line);
    }
    return absl::OkStatus();
  }

  absl::Status Print() {
    Tree list = Tree::List();
    for (const std::vector<std::string>& row : table_.rows) {
      list.items.emplace_back(Tree::Object())
          .Add("kind", Tree::Text(row[0]))
          .Add("name", Tree::Text(row[1]))
          .Add("status", Tree::Text(row[2]))
          .Add("message", Tree::Text(row[3]));
    }
    Tree tree = Tree::Object();
    tree.Add("equalRecords", Tree::Text(absl::StrCat(equal_records_)))
        .Add("uncopiedOffsets", Tree::Text(absl::StrCat(uncopied_)))
        .Add("differences", Tree::Number(differences_))
        .Add("results", std::move(list));
    return session_.Print({std::move(tree), "results", {{"", table_}}});
  }

  std::string Remedy() const {
    const std::string& name = described_.mirror().name();
    if (const absl::Status stop = mirror::CheckNoStopByRestore(described_);
        !stop.ok())
      return std::string(HintOf(stop));
    if (copy_differs_)
      return "if the source is right: barnabas mirror recopy " + name +
             " TOPIC";
    if (records_differ_)
      return "the topics are promoted, so compare these offsets with barnabas "
             "consume";
    if (std::ranges::any_of(described_.topics(), IsReturning))
      return "barnabas mirror back " + name;
    return "runners copy such changes within 30 s; to see what hinders them: "
           "barnabas mirror describe " +
           name;
  }

  absl::Status Verdict(int64_t topics) {
    const std::string& name = described_.mirror().name();
    if (differences_ > 0) {
      return WithExitCode(
          MakeError(records_differ_ ? ErrorCode::kCorruptRecord
                                    : ErrorCode::kWrongMirrorState,
                    absl::StrCat("mirror ", name, " has ",
                                 CountOf(differences_, "difference")),
                    Remedy()),
          static_cast<int>(ExitCode::kConditionNotMet));
    }
    RETURN_IF_ERROR(WithPrefix(unchecked_, "the comparison is incomplete"));
    session_.PrintLine(absl::StrCat(
        "no difference in ", CountOf(equal_records_, "record"), " of ",
        CountOf(topics, "topic"),
        uncopied_ > 0
            ? "; the copy is behind by " + CountOf(uncopied_, "offset")
            : ""));
    return absl::OkStatus();
  }

  Session& session_;
  const OpenMirror& open_;

  v1::DescribedMirror described_;
  // The compared topics whose settings and offsets follow the source.
  mirror::CopiedTopics copying_;
  // By group, a note about an offset above its high watermark.
  std::map<std::string, std::string> limited_;

  // The results.
  Table table_{{{"KIND"}, {"NAME"}, {"STATUS"}, {"MESSAGE"}}};
  int64_t equal_records_ = 0;
  int64_t uncopied_ = 0;
  int64_t differences_ = 0;
  bool records_differ_ = false;
  // They differ in a topic that is not promoted.
  bool copy_differs_ = false;
  absl::Status unchecked_;
};

}  // namespace

absl::Status VerifyRecords(Session& session, const OpenMirror& open,
                           const mirror::CopiedTopics& topics, bool only_ends) {
  ASSIGN_OR_RETURN(const std::vector<ComparedTopic> compared,
                   CompareTopics(session, open, topics, only_ends));
  absl::Status unchecked;
  for (const ComparedTopic& topic : compared) {
    for (const absl::Status& error : topic.errors) {
      if (CodeOf(error) == ErrorCode::kCorruptRecord) return error;
      unchecked.Update(error);
    }
  }
  return unchecked;
}

Command MirrorVerifyCommand() {
  auto flags = std::make_shared<MirrorVerifyFlags>();
  return {.name = "verify",
          .summary = "Compare the copy with the source, record by record",
          .details =
              "Example: barnabas mirror verify old\n"
              "It compares offsets, timestamps, keys, values and headers up to "
              "the\n"
              "end of the copy, and in compacted topics the last value of each "
              "key.\n"
              "It also compares settings, group offsets, ACLs and quotas. It "
              "changes\n"
              "nothing, so clients and runners may keep running.\n"
              "The exit code is 7 if a result is DIFFERS. BEHIND and NOTE do "
              "not count\n"
              "as differences.",
          .flags = FlagsOfSource(&flags->source),
          .arguments = {MirrorArgument(&flags->source),
                        {.name = "TOPIC",
                         .help = "Only these topics, and no ACLs or quotas.",
                         .min = 0,
                         .max = -1,
                         .set = AddText(&flags->topics),
                         .completes = CompletionKind::kTopic}},
          .run = [flags](Session& session) -> absl::Status {
            ASSIGN_OR_RETURN(const OpenMirror open,
                             OpenBoth(session, flags->source));
            return MirrorVerifier(&session, &open).Run(flags->topics);
          }};
}

}  // namespace barnabas::cli
