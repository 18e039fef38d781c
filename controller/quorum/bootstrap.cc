#include "controller/quorum/bootstrap.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::quorum {
namespace {

absl::Status BadVoter(const std::string& what) {
  return MakeError(ErrorCode::kInvalidRequest,
                   absl::StrCat("the initial voters are not valid: ", what),
                   "give each as ID@HOST:PORT:DIRECTORY_ID");
}

absl::Status Foreign(const std::string& what) {
  return MakeError(ErrorCode::kWrongIdentity, what,
                   "start the node to which this directory belongs, or format "
                   "a new directory");
}

}  // namespace

absl::Status CheckVoters(const std::vector<Voter>& voters) {
  if (voters.empty()) return BadVoter("there are none");
  if (voters.size() > kVotersMax) {
    return BadVoter(absl::StrCat(voters.size(), " are more than ", kVotersMax));
  }
  std::set<int32_t> ids;
  std::set<Uuid> directories;
  for (const Voter& voter : voters) {
    const std::string who = absl::StrCat("voter ", voter.id.value());
    if (voter.id.value() < 0) return BadVoter(who + " has a negative id");
    if (!ids.insert(voter.id.value()).second) return BadVoter(who + " twice");
    if (voter.directory.IsNil()) return BadVoter(who + " has no directory id");
    if (!directories.insert(voter.directory).second) {
      return BadVoter(who + " has the same directory id as another voter");
    }
    if (voter.host.empty()) return BadVoter(who + " has no host");
    if (voter.port < 1 || voter.port > 65535) {
      return BadVoter(who + " has no port of 1 to 65535");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckMayBegin(const raft::ReplicaKey& self,
                           const std::set<NodeId>& configured,
                           const std::vector<Voter>& voters) {
  RETURN_IF_ERROR(CheckVoters(voters));
  const std::string who = absl::StrCat("controller ", self.id.value());
  std::set<NodeId> ids;
  for (const Voter& voter : voters) {
    ids.insert(voter.id);
    if (voter.id != self.id || voter.directory == self.directory) continue;
    return MakeError(
        ErrorCode::kWrongIdentity,
        absl::StrCat(who, " has directory ", self.directory.ToString(),
                     ", not ", voter.directory.ToString()),
        "run barnabas quorum begin again");
  }
  if (!configured.empty() && ids != configured) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("the first voters would be ",
                     absl::StrJoin(ids, ", ", absl::StreamFormatter()),
                     ", but cluster.controllers of ", who, " names ",
                     absl::StrJoin(configured, ", ", absl::StreamFormatter())),
        "name all controllers: barnabas quorum begin --config FILE");
  }
  if (*ids.begin() != self.id) {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat(who, " is not the first voter with the lowest id"),
        absl::StrCat("call controller ", ids.begin()->value()));
  }
  return absl::OkStatus();
}

std::string BootstrapEntry(const Uuid& cluster_id,
                           const std::vector<Voter>& voters,
                           int32_t metadata_level, const Uuid& first_start_id,
                           const std::vector<std::string>& administrators) {
  internal::v1::MetadataEntry entry;
  // The entry has no time, so that its bytes are equal on all initial voters.
  internal::v1::BootstrapRecord* record =
      entry.add_records()->mutable_bootstrap();
  record->set_cluster_id(cluster_id.ToString());
  if (!first_start_id.IsNil()) {
    record->set_first_start_id(first_start_id.ToString());
  }
  record->set_format_version(kMetadataFormatVersion);
  for (const Voter& voter : voters) {
    internal::v1::Voter* each = record->add_voters();
    each->set_node_id(voter.id.value());
    each->set_directory_id(voter.directory.ToString());
    each->set_host(voter.host);
    each->set_port(voter.port);
  }
  internal::v1::FeatureLevelRecord* feature = record->add_features();
  feature->set_name(image::kMetadataFeature);
  feature->set_level(metadata_level);
  for (const std::string& member : administrators)
    record->add_administrators(member);
  return entry.SerializeAsString();
}

absl::StatusOr<internal::v1::BootstrapRecord> ReadBootstrap(
    const DurableLog& log, const std::string& path) {
  if (log.end() == LogIndex(0)) {
    return MakeError(ErrorCode::kNotFormatted,
                     absl::StrCat("the metadata log in ", path, " is empty"),
                     "run `barnabas storage format` again to complete it");
  }
  ASSIGN_OR_RETURN(const std::vector<QuorumEntry> entries,
                   log.Read(LogIndex(0), LogIndex(1), kEntryBytesMax));
  internal::v1::MetadataEntry entry;
  if (entries.empty() || !entry.ParseFromString(entries[0].value) ||
      entry.records_size() != 1 || !entry.records(0).has_bootstrap()) {
    return MakeError(ErrorCode::kCorruptLog,
                     absl::StrCat("the metadata log in ", path,
                                  " does not begin with a bootstrap record"),
                     "keep the directory, and format a new one to start again");
  }
  const internal::v1::BootstrapRecord& record = entry.records(0).bootstrap();
  if (record.format_version() != kMetadataFormatVersion) {
    return MakeError(
        ErrorCode::kUnsupportedFormat,
        absl::StrCat("the metadata log in ", path, " has format version ",
                     record.format_version(), ", this program supports ",
                     kMetadataFormatVersion),
        "start the version that wrote it");
  }
  return record;
}

absl::Status CheckClusterId(const internal::v1::BootstrapRecord& bootstrap,
                            const log::Identity& identity) {
  if (bootstrap.cluster_id() != identity.cluster_id.ToString()) {
    return Foreign(absl::StrCat(
        "the metadata log belongs to cluster ", bootstrap.cluster_id(),
        ", the data directory to cluster ", identity.cluster_id.ToString()));
  }
  return absl::OkStatus();
}

}  // namespace barnabas::quorum
