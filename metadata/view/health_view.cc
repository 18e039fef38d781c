#include "metadata/view/health_view.h"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "metadata/config/effective.h"
#include "metadata/config/registry_limits.h"
#include "metadata/image/broker_state.h"
#include "metadata/image/features.h"
#include "metadata/image/schema_state.h"
#include "metadata/image/topic_state.h"
#include "metadata/view/findings.h"
#include "metadata/view/topic_view.h"
#include "proto/types/error.h"
#include "proto/types/limits.h"
#include "proto/types/uuid.h"

namespace barnabas::view {
namespace {

// Returns for example "broker 102" or "brokers 102, 103".
std::string BrokersText(const std::set<int32_t>& ids) {
  return absl::StrCat(ids.size() == 1 ? "broker " : "brokers ",
                      absl::StrJoin(ids, ", "));
}

// The problems of the partitions of a topic.
struct TopicProblems {
  std::vector<int32_t> unavailable;
  std::vector<int32_t> under_min_isr;
  std::vector<int32_t> under_replicated;
  // The replicas of unavailable partitions that have every acknowledged record.
  std::set<int32_t> awaited;
  // Brokers that are down and hold a replica that is not in sync.
  std::set<int32_t> down;
  // Why the first partition with a running replica has no leader.
  absl::Status obstacle;
  // Partitions with a reported loss of records, by its cause.
  std::map<image::RecordLoss::Cause, std::vector<int32_t>> losses;
};

TopicProblems Examine(const image::ClusterImage& image,
                      const image::TopicState& topic,
                      const HealthInputs& inputs) {
  TopicProblems problems;
  const int32_t min_isr =
      config::TopicConfigOf(image, topic.id).min_insync_replicas();
  for (size_t i = 0; i < topic.partitions.size(); ++i) {
    const image::PartitionState& partition = topic.partitions[i];
    const int32_t index = static_cast<int32_t>(i);
    const image::RecordLoss& loss = partition.loss;
    if (IsReported(loss, inputs.now_ms)) {
      problems.losses[loss.cause].push_back(index);
    }
    if (!partition.HasLeader()) {
      problems.unavailable.push_back(index);
      const auto election =
          inputs.elections.find({topic.id, PartitionIndex(index)});
      if (election != inputs.elections.end())
        problems.obstacle.Update(election->second);
      for (BrokerId id : partition.isr) problems.awaited.insert(id.value());
      for (BrokerId id : partition.elr) problems.awaited.insert(id.value());
    } else if (partition.isr.size() < MinInSyncOf(image, min_isr, partition)) {
      problems.under_min_isr.push_back(index);
    }
    if (!IsUnderReplicated(partition)) continue;
    problems.under_replicated.push_back(index);
    for (BrokerId id : partition.replicas) {
      const image::BrokerState* broker = image.FindBroker(id);
      if (broker == nullptr || broker->fenced) {
        problems.down.insert(id.value());
      }
    }
  }
  return problems;
}

std::string CauseText(image::RecordLoss::Cause cause) {
  if (cause == internal::v1::RecordLoss::CAUSE_POWER_CUT) {
    return "their replicas lost power with records that were not synced "
           "(flush=os)";
  }
  if (cause == internal::v1::RecordLoss::CAUSE_UNCLEAN_ELECTION) {
    return "the leader was not in sync when it was elected, or has given up "
           "damaged records";
  }
  return "the last in-sync replica came back with an older log, or without "
         "one, or with a damaged journal";
}

std::string WithConfirmation(const image::ClusterImage& image,
                             const std::string& subject,
                             const std::string& hint) {
  if (image::LevelOf(image, image::kMetadataFeature) < image::kSafeguardsLevel)
    return hint;
  return absl::StrCat(hint, "; then: barnabas cluster confirm-loss '",
                      absl::StrReplaceAll(subject, {{"'", "'\\''"}}), "'");
}

void AddRegistry(const image::ClusterImage& image, Findings& findings) {
  const image::SchemaState& schemas = image.schemas();
  const config::RegistryLimits limits(image);
  const int64_t percent = std::max(100 * schemas.bytes() / limits.bytes,
                                   100 * schemas.versions() / limits.versions);
  if (percent < 80) return;
  AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_REGISTRY_NEARLY_FULL,
             "schemas",
             absl::StrCat("the registry is ", percent, " % full, with ",
                          schemas.versions(), " versions and ", schemas.bytes(),
                          " bytes"),
             config::RegistryLimits::kRemedy, findings);
}

void AddTopic(const image::ClusterImage& image, const image::TopicState& topic,
              const HealthInputs& inputs, std::set<int32_t>& awaited,
              Findings& findings) {
  const TopicProblems problems = Examine(image, topic, inputs);
  const std::string subject = absl::StrCat("topic ", topic.name);
  const std::string look =
      absl::StrCat("barnabas topic describe ", topic.name, " -p");
  const size_t all = topic.partitions.size();
  for (const auto& [cause, partitions] : problems.losses) {
    AddFinding(
        v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_RECORDS_LOST, subject,
        absl::StrCat(PartitionShare(partitions, all),
                     " may have lost acknowledged records (",
                     ListedNumbers(partitions), "): ", CauseText(cause)),
        WithConfirmation(
            image, subject,
            "produce the missing records again; their source or the folder "
            "set-aside of a replica may still have them"),
        findings);
  }
  if (!problems.obstacle.ok()) {
    AddFinding(
        v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_PARTITION_UNAVAILABLE,
        subject,
        absl::StrCat(PartitionShare(problems.unavailable, all),
                     " without a leader (", ListedNumbers(problems.unavailable),
                     "): ", problems.obstacle.message()),
        HintOf(problems.obstacle), findings);
  } else if (!problems.unavailable.empty()) {
    const bool one = problems.awaited.size() == 1;
    const std::string brokers = BrokersText(problems.awaited);
    AddFinding(
        v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_PARTITION_UNAVAILABLE,
        subject,
        absl::StrCat(
            PartitionShare(problems.unavailable, all), " without a leader (",
            ListedNumbers(problems.unavailable), "): ",
            one ? "the only in-sync replica, " : "the in-sync replicas, ",
            brokers, one ? ", is down" : ", are down"),
        absl::StrCat("start ", brokers, " with ", one ? "its" : "their",
                     " data director", one ? "y" : "ies"),
        findings);
  }
  // Brokers copy what is missing by themselves once they run.
  const std::string repair =
      image::Replicates(image) && !problems.down.empty()
          ? absl::StrCat("start ", BrokersText(problems.down))
          : look;
  if (!problems.under_min_isr.empty()) {
    AddFinding(v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_UNDER_MIN_ISR,
               subject,
               absl::StrCat(PartitionShare(problems.under_min_isr, all),
                            " below min.insync.replicas (",
                            ListedNumbers(problems.under_min_isr),
                            "): produce requests with acks=all are refused"),
               repair, findings);
  }
  if (!problems.under_replicated.empty()) {
    AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_UNDER_REPLICATED,
               subject,
               absl::StrCat(PartitionShare(problems.under_replicated, all),
                            " with out-of-sync replicas (",
                            ListedNumbers(problems.under_replicated), ")"),
               repair, findings);
  }
  awaited.insert(problems.awaited.begin(), problems.awaited.end());
}

void AddLoss(const image::ClusterImage& image, const LostRecords& loss,
             Findings& findings) {
  const image::TopicState* topic = image.FindTopic(loss.partition.topic);
  if (topic == nullptr) return;
  AddFinding(v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_RECORDS_LOST,
             absl::StrCat("topic ", topic->name),
             absl::StrCat("partition ", loss.partition.partition.value(),
                          " may have lost acknowledged records: broker ",
                          loss.leader.value(),
                          " was not in sync when it was elected as leader"),
             "produce the missing records again if their source still has them",
             findings);
}

// Earlier versions gave a new topic no replica on a broker that was down. The
// metadata does not tell these topics from those that were created so on
// purpose.
void AddReplicaNotes(const image::ClusterImage& image,
                     v1::CheckHealthResponse& response) {
  if (!image::Replicates(image)) return;
  const int32_t usual = config::DefaultReplicationFactor(image);
  image.ForEachTopic([&](const image::TopicState& topic) {
    // The controller adds the replicas of internal topics.
    if (topic.IsInternal() || response.notes_size() == kItemsPerCallMax) return;
    std::vector<int32_t> fewer;
    for (int32_t i = 0; i < std::ssize(topic.partitions); ++i) {
      const int64_t replicas = topic.partitions[i].ReplicationFactor();
      if (replicas > 1 && replicas < usual) fewer.push_back(i);
    }
    if (fewer.empty()) return;
    v1::HealthFinding& note = *response.add_notes();
    note.set_subject(absl::StrCat("topic ", topic.name));
    note.set_message(absl::StrCat(
        PartitionShare(fewer, topic.partitions.size()),
        " with fewer than the default of ", usual,
        " replicas, perhaps because a broker was down at their creation"));
    note.set_hint(absl::StrCat("barnabas partition reassign --topic ",
                               topic.name, " --min-replicas ", usual));
  });
}

// Placement counts all brokers without a rack as one further rack, although
// they may fail together with any other one.
void AddRackNote(const image::ClusterImage& image,
                 v1::CheckHealthResponse& response) {
  std::vector<int32_t> without;
  bool any_rack = false;
  image.ForEachBroker([&](const image::BrokerState& broker) {
    if (broker.leaving) return;
    if (broker.rack.empty()) without.push_back(broker.id.value());
    any_rack = any_rack || !broker.rack.empty();
  });
  if (!any_rack || without.empty() || response.notes_size() == kItemsPerCallMax)
    return;
  std::sort(without.begin(), without.end());
  const bool one = without.size() == 1;
  v1::HealthFinding& note = *response.add_notes();
  note.set_subject((one ? "broker " : "brokers ") + ListedNumbers(without));
  note.set_message(absl::StrCat(
      one ? "it has" : "they have",
      " no rack although other brokers have one, so the loss of one rack or "
      "zone can stop partitions"));
  note.set_hint(
      "set node.rack on every broker, and restart those that lack it");
}

void AddPauseNotes(const image::ClusterImage& image,
                   v1::CheckHealthResponse& response) {
  const auto add = [&](image::ConfigScope scope, const std::string& name,
                       const std::string& subject, const std::string& hint) {
    const image::SettingMap& settings = image.Settings(scope, name);
    const auto found = settings.find("queue.paused");
    if (found == settings.end() || found->second != "true" ||
        response.notes_size() == kItemsPerCallMax)
      return;
    v1::HealthFinding& note = *response.add_notes();
    note.set_subject(subject);
    note.set_message("it is paused, but retention still removes its records");
    note.set_hint(hint);
  };
  add(image::ConfigScope::kCluster, "", "each queue",
      "barnabas config unset cluster queue.paused");
  image.ForEachConfiguredGroup([&](const std::string& name) {
    add(image::ConfigScope::kGroup, name, "queue " + name,
        "barnabas queue resume " + name);
  });
}

void AddLevels(const image::ClusterImage& image,
               const std::vector<VoterFeatures>& voters, Findings& findings) {
  if (voters.empty()) return;
  const v1::DescribeFeaturesResponse described =
      DescribeFeatures(image, voters);
  for (const v1::FeatureInfo& feature : described.features()) {
    const bool all_known = std::all_of(
        feature.nodes().begin(), feature.nodes().end(),
        [](const v1::NodeFeature& node) { return node.max_level() > 0; });
    if (!all_known || feature.max_level() <= feature.level()) continue;
    AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_FEATURE_LEVEL,
               absl::StrCat("feature ", feature.name()),
               absl::StrCat("the cluster uses level ", feature.level(),
                            ", all nodes support level ", feature.max_level()),
               absl::StrCat("barnabas cluster features upgrade ",
                            feature.name(), " ", feature.max_level()),
               findings);
  }
}

// Adds what keeps Kafka's clients from using the listener `name`.
void AddKafkaListener(const image::ClusterImage& image, const char* name,
                      Findings& findings) {
  std::set<int32_t> with;
  std::set<int32_t> without;
  std::map<std::string, std::set<int32_t>> by_address;
  image.ForEachBroker([&](const image::BrokerState& broker) {
    // A fenced broker has its own finding, and may return with other listeners.
    if (broker.fenced) return;
    const image::BrokerEndpoint* const endpoint = broker.FindEndpoint(name);
    (endpoint != nullptr ? with : without).insert(broker.id.value());
    if (endpoint != nullptr)
      by_address[absl::StrCat(endpoint->host, ":", endpoint->port)].insert(
          broker.id.value());
  });
  if (with.empty()) return;
  const std::string subject = absl::StrCat("listener ", name);
  if (!image::ServesKafka(image)) {
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_FEATURE_LEVEL, subject,
        absl::StrCat("closes all connections: it requires level ",
                     image::kKafkaLevel, ", and the cluster uses level ",
                     image::LevelOf(image, image::kMetadataFeature)),
        absl::StrCat("when all nodes are upgraded: barnabas cluster features "
                     "upgrade ",
                     image::kMetadataFeature, " ", image::kKafkaLevel),
        findings);
  } else if (!without.empty()) {
    // A new kind would crash earlier versions of the command line.
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_BROKER_ISOLATED, subject,
        absl::StrCat("is missing on ", BrokersText(without),
                     ": Kafka clients cannot reach the partitions and groups "
                     "that ",
                     without.size() == 1 ? "it leads" : "they lead"),
        absl::StrCat("add listeners.", name, " to the node file and restart ",
                     BrokersText(without)),
        findings);
  }
  for (const auto& [address, brokers] : by_address) {
    if (brokers.size() == 1) continue;
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_BROKER_ISOLATED, subject,
        absl::StrCat("has the address ", address, " on ", BrokersText(brokers),
                     ": Kafka clients must reach each broker separately"),
        absl::StrCat("give each broker its own listeners.", name,
                     ".advertised"),
        findings);
  }
}

void AddLeavingBroker(const image::BrokerState& broker, int64_t replicas,
                      Findings& findings) {
  AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_BROKER_DRAINING,
             "broker " + broker.id.ToString(),
             absl::StrCat("is leaving, and has ", replicas,
                          replicas == 1 ? " replica" : " replicas"),
             replicas > 0 ? "barnabas cluster balance"
                          : "stop it, or keep it: barnabas broker undrain " +
                                broker.id.ToString(),
             findings);
}

void AddBroker(const image::ClusterImage& image,
               const image::BrokerState& broker, bool awaited,
               Findings& findings) {
  const std::string id = broker.id.ToString();
  const std::string subject = absl::StrCat("broker ", id);
  const int64_t replicas = image.CountPartitionsOn(broker.id);
  // The controller is about to remove it.
  if (broker.leaving && broker.fenced && replicas == 0) return;
  if (broker.fenced) {
    AddFinding(
        awaited ? v1::HEALTH_LEVEL_CRITICAL : v1::HEALTH_LEVEL_WARNING,
        v1::HEALTH_KIND_BROKER_FENCED, subject,
        absl::StrCat(
            "is fenced: it is not running, is starting, or cannot reach the "
            "controllers",
            awaited ? "; partitions are unavailable until it returns" : ""),
        awaited ? std::string("start it with its data directory")
                : absl::StrCat(
                      "start it, or barnabas broker decommission ", id,
                      replicas > 0 && image::Balances(image) ? " --move" : "",
                      "; if it runs, check its log and its disk"),
        findings);
  } else if (broker.stopping) {
    AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_BROKER_STOPPING,
               subject, "is stopping", "barnabas broker list", findings);
  }
  if (broker.leaving) {
    AddLeavingBroker(broker, replicas, findings);
  } else if (broker.draining) {
    AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_BROKER_DRAINING,
               subject, "is draining: it gets no new replicas",
               absl::StrCat("barnabas broker undrain ", id), findings);
  }
}

void AddOffline(const image::ClusterImage& image, BrokerId broker,
                const internal::v1::OfflinePartitions& offline,
                Findings& findings) {
  const std::optional<Uuid> id = Uuid::Parse(offline.topic_id());
  const image::TopicState* topic = id ? image.FindTopic(*id) : nullptr;
  // The topic was deleted after the broker's last heartbeat.
  if (topic == nullptr) return;
  const std::vector<int32_t> partitions(offline.partitions().begin(),
                                        offline.partitions().end());
  AddFinding(v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_PARTITION_UNAVAILABLE,
             absl::StrCat("topic ", topic->name),
             absl::StrCat(PartitionShare(partitions, topic->partitions.size()),
                          " offline on broker ", broker.value(), " (",
                          ListedNumbers(partitions), "): ", offline.cause()),
             offline.hint(), findings);
}

void AddCertificate(const std::string& subject, const std::string& fault,
                    Findings& findings) {
  if (fault.empty()) return;
  AddFinding(v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_CERTIFICATE, subject,
             fault, "put valid files into its TLS folder; it needs no restart",
             findings);
}

// Returns for example "1h2m3s".
std::string SecondsText(int64_t milliseconds) {
  return absl::FormatDuration(absl::Trunc(
      absl::AbsDuration(absl::Milliseconds(milliseconds)), absl::Seconds(1)));
}

void AddClock(const image::ClusterImage& image, NodeId node,
              const internal::v1::ClockComparison& clock, Findings& findings) {
  const bool broker = image.FindBroker(BrokerId(node.value())) != nullptr;
  const bool majority =
      clock.result() == internal::v1::ClockComparison::RESULT_DIFFERS;
  // The comparison includes the delay of a message.
  const int64_t rounded_ms = std::abs(clock.ahead_ms()) + 500;
  AddFinding(
      v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_CLOCK_DIFFERS,
      absl::StrCat(broker ? "broker " : "controller ", node.value()),
      absl::StrCat(
          "its clock is ", SecondsText(rounded_ms),
          clock.ahead_ms() > 0 ? " ahead of " : " behind ",
          majority ? "most nodes" : "another node, and no majority agrees",
          broker ? ": it deletes and expires nothing by age" : ""),
      "correct the time synchronisation of the machine; it needs no restart",
      findings);
}

// Adds the live leaders that keep replicas of `broker` out of sync, because it
// cannot connect to them.
void AddUnreachable(const image::ClusterImage& image,
                    const BrokerHealth& broker, Findings& findings) {
  if (broker.unreachable.empty()) return;
  std::set<int32_t> leaders;
  for (const TopicPartition& key : image.PartitionsOn(broker.id)) {
    const image::PartitionState& state = *image.FindPartition(key);
    if (std::count(broker.unreachable.begin(), broker.unreachable.end(),
                   state.leader) > 0 &&
        std::count(state.isr.begin(), state.isr.end(), broker.id) == 0) {
      leaders.insert(state.leader.value());
    }
  }
  if (leaders.empty()) return;
  AddFinding(
      v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_BROKER_ISOLATED,
      absl::StrCat("broker ", broker.id.value()),
      absl::StrCat("cannot replicate from ", BrokersText(leaders),
                   ": the connection fails or is silent"),
      "check the network between their peer listeners, in both directions and "
      "with large packets",
      findings);
}

// Adds the problems that a broker reports.
void AddFaults(const image::ClusterImage& image, const BrokerHealth& broker,
               Findings& findings) {
  const internal::v1::BrokerFaults& faults = broker.faults;
  const std::string subject = absl::StrCat("broker ", broker.id.value());
  for (const internal::v1::OfflinePartitions& offline : faults.offline()) {
    AddOffline(image, broker.id, offline, findings);
  }
  if (faults.unlisted_topics() > 0) {
    AddFinding(v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_PARTITION_UNAVAILABLE,
               subject,
               absl::StrCat("partitions of ", faults.unlisted_topics(),
                            " more topics are offline"),
               "check the log of this broker", findings);
  }
  AddCertificate(subject, faults.certificate(), findings);
  for (const internal::v1::BrokerFinding& finding : faults.findings()) {
    AddFinding(static_cast<v1::HealthLevel>(finding.level()),
               static_cast<v1::HealthKind>(finding.kind()),
               finding.subject().empty() ? subject : finding.subject(),
               finding.message(), finding.hint(), findings);
  }
  AddUnreachable(image, broker, findings);
  if (faults.disk_stalled_ms() > 0) {
    AddFinding(
        v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_DISK_STALLED, subject,
        absl::StrCat("a write or sync has not ended for ",
                     SecondsText(faults.disk_stalled_ms()),
                     ": other in-sync replicas lead its partitions"),
        "check the disk and the kernel log; the broker rejoins when the disk "
        "answers",
        findings);
  }
  if (faults.disk_full()) {
    AddFinding(
        v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_DISK_FULL, subject,
        "the disk is full: produce requests are refused",
        "free space: barnabas topic trim, retention.bytes, a larger disk; see "
        "barnabas broker log-dirs, and the folder set-aside unless a log is "
        "damaged",
        findings);
  }
  if (faults.suspended_ms() > 0) {
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_CLOCK_CHANGED, subject,
        absl::StrCat(
            "the clock was set ", faults.clock_step_ms() > 0 ? "ahead" : "back",
            " by ", SecondsText(faults.clock_step_ms()),
            ": no records are deleted by age for another ",
            absl::FormatDuration(absl::Ceil(
                absl::Milliseconds(faults.suspended_ms()), absl::Minutes(1)))),
        "check the time synchronisation of this machine and correct the clock "
        "before you restart the broker, because the restarted broker deletes "
        "records by age again",
        findings);
  }
}

void AddAuthentication(const image::ClusterImage& image,
                       const std::vector<BrokerHealth>& brokers,
                       Findings& findings) {
  std::map<std::string, std::set<int32_t>> by_text;
  for (const BrokerHealth& broker : brokers) {
    const image::BrokerState* const state = image.FindBroker(broker.id);
    if (state != nullptr && !state->fenced &&
        !broker.faults.authentication().empty())
      by_text[broker.faults.authentication()].insert(broker.id.value());
  }
  if (by_text.size() < 2) return;
  for (const auto& [text, ids] : by_text) {
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_AUTHENTICATION_DIFFERS,
        BrokersText(ids),
        absl::StrCat(ids.size() == 1 ? "accepts " : "accept ", text),
        "give all brokers the same section `authentication` and the same key "
        "files",
        findings);
  }
}

void AddVoter(const VoterHealth& voter, Findings& findings) {
  const std::string subject = absl::StrCat("controller ", voter.id.value());
  const bool silent =
      !voter.silent_ms.has_value() || *voter.silent_ms > kVoterSilentMs;
  if (silent) {
    const std::string since =
        voter.silent_ms.has_value()
            ? absl::StrCat("has not sent a message for ",
                           *voter.silent_ms / 1000, " s")
            : std::string("has not sent any message to the leader");
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_CONTROLLER_SILENT, subject,
        since,
        absl::StrCat("start it, or barnabas quorum remove ", voter.id.value(),
                     "; with a new disk: barnabas quorum replace ",
                     voter.id.value()),
        findings);
  } else if (voter.lag.value_or(0) > kVoterLag) {
    AddFinding(
        v1::HEALTH_LEVEL_WARNING, v1::HEALTH_KIND_CONTROLLER_LAGGING, subject,
        absl::StrCat("lacks ", *voter.lag, " entries of the metadata log"),
        "barnabas quorum status", findings);
  }
}

}  // namespace

bool IsReported(const image::RecordLoss& loss, int64_t now_ms) {
  if (loss.report != internal::v1::RecordLoss::REPORT_UNSPECIFIED)
    return loss.report == internal::v1::RecordLoss::REPORT_OPEN;
  return loss != image::RecordLoss() && now_ms - loss.time_ms < kLossReportedMs;
}

v1::CheckHealthResponse CheckHealth(const image::ClusterImage& image,
                                    const HealthInputs& inputs) {
  Findings findings;
  std::set<int32_t> awaited;
  image.ForEachTopic([&](const image::TopicState& topic) {
    AddTopic(image, topic, inputs, awaited, findings);
  });
  image.ForEachBroker([&](const image::BrokerState& broker) {
    AddBroker(image, broker, awaited.count(broker.id.value()) > 0, findings);
  });
  for (const BrokerHealth& broker : inputs.brokers) {
    AddFaults(image, broker, findings);
  }
  for (const VoterHealth& voter : inputs.voters) AddVoter(voter, findings);
  for (const auto& [id, fault] : inputs.certificates) {
    AddCertificate(absl::StrCat("controller ", id.value()), fault, findings);
  }
  for (const auto& [id, clock] : inputs.clocks)
    AddClock(image, id, clock, findings);
  for (const LostRecords& loss : inputs.losses) AddLoss(image, loss, findings);
  for (const internal::v1::LossReportRecord& loss : image.reported_losses()) {
    AddFinding(v1::HEALTH_LEVEL_CRITICAL, v1::HEALTH_KIND_RECORDS_LOST,
               loss.subject(), loss.message(),
               WithConfirmation(image, loss.subject(), loss.hint()), findings);
  }
  findings.insert(findings.end(), inputs.findings.begin(),
                  inputs.findings.end());
  AddAuthentication(image, inputs.brokers, findings);
  AddRegistry(image, findings);
  AddLevels(image, inputs.features, findings);
  AddKafkaListener(image, image::kKafkaListener, findings);
  AddKafkaListener(image, image::kKafkaExternalListener, findings);
  std::stable_sort(findings.begin(), findings.end(),
                   [](const v1::HealthFinding& a, const v1::HealthFinding& b) {
                     return std::tuple(a.level(), a.kind()) <
                            std::tuple(b.level(), b.kind());
                   });
  v1::CheckHealthResponse response;
  response.set_healthy(findings.empty());
  for (const v1::HealthFinding& note : inputs.notes) {
    if (response.notes_size() < kItemsPerCallMax) *response.add_notes() = note;
  }
  AddRackNote(image, response);
  AddPauseNotes(image, response);
  AddReplicaNotes(image, response);
  for (v1::HealthFinding& finding : findings) {
    if (response.findings_size() == kItemsPerCallMax) {
      response.set_unlisted(response.unlisted() + 1);
      continue;
    }
    *response.add_findings() = std::move(finding);
  }
  response.set_metadata_version(image.version().value());
  return response;
}

}  // namespace barnabas::view
