#include "metadata/image/schema_state.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"

namespace barnabas::image {
namespace {

template <typename Key>
std::vector<int32_t> IdsAt(
    const PersistentMap<std::pair<Key, int32_t>, bool>& index, const Key& key) {
  std::vector<int32_t> ids;
  index.ForEachFrom(std::pair(key, 0), [&](const auto& entry, bool) {
    if (entry.first == key) ids.push_back(entry.second);
    return entry.first == key;
  });
  return ids;
}

absl::Status SchemaContradiction(
    const internal::v1::SchemaVersionRecord& record) {
  return MakeError(ErrorCode::kCorruptLog,
                   absl::StrCat("version ", record.version(), " of subject ",
                                record.subject(), " with id ", record.id(),
                                " contradicts the earlier entries"),
                   "keep the data directory and report this log");
}

}  // namespace

absl::Status SchemaState::Apply(const internal::v1::SchemaRecord& record) {
  using Record = internal::v1::SchemaRecord;
  switch (record.kind_case()) {
    case Record::kAdded:
      return Add(record.added());
    case Record::kDeleted:
    case Record::kRemoved: {
      const auto& named =
          record.has_deleted() ? record.deleted() : record.removed();
      const SubjectVersion* const found =
          Find(named.subject(), named.version());
      if (found == nullptr) return SchemaContradiction(named);
      SubjectVersion version = *found;
      version.deleted = true;
      if (record.has_removed()) {
        Remove(version);
      } else {
        versions_ = versions_.Set({version.subject, version.version}, version);
      }
      LowerEnds(version);
      return absl::OkStatus();
    }
    case Record::kSettings: {
      const v1::SchemaSettings& own = record.settings();
      settings_ = own.level() == 0 && own.mode() == 0
                      ? settings_.Erase(own.subject())
                      : settings_.Set(own.subject(), own);
      return absl::OkStatus();
    }
    case Record::kNextId:
      next_id_ = std::max(next_id_, record.next_id());
      return absl::OkStatus();
    case Record::KIND_NOT_SET:
      break;
  }
  return MakeError(ErrorCode::kUnsupportedFormat,
                   "this version does not support a record of schemas",
                   "start the version that wrote this log, or a newer one");
}

absl::Status SchemaState::Add(const internal::v1::SchemaVersionRecord& record) {
  const NameAndNumber key(record.subject(), record.version());
  if (record.id() < 1 || record.version() < 1 ||
      versions_.Find(key) != nullptr ||
      record.has_schema() != (FindSchema(record.id()) == nullptr)) {
    return SchemaContradiction(record);
  }
  if (record.has_schema()) {
    const auto stored = std::make_shared<StoredSchema>(
        StoredSchema{record.schema(), record.fingerprint(), record.guid()});
    schemas_ = schemas_.Set(record.id(), stored);
    Index(record.id(), *stored, /*add=*/true);
  }
  versions_ = versions_.Set(
      key, {record.subject(), record.version(), record.id(), record.deleted()});
  uses_ = uses_.Set({record.id(), key}, true);
  bytes_ += std::ssize(record.subject());
  next_id_ = std::max(next_id_, int64_t{record.id()} + 1);
  const Ends* const known = ends_.Find(record.subject());
  Ends ends = known == nullptr ? Ends() : *known;
  ends.any = std::max(ends.any, record.version());
  if (!record.deleted()) ends.live = std::max(ends.live, record.version());
  ends_ = ends_.Set(record.subject(), ends);
  return absl::OkStatus();
}

void SchemaState::Remove(const SubjectVersion& version) {
  const NameAndNumber key(version.subject, version.version);
  versions_ = versions_.Erase(key);
  uses_ = uses_.Erase(std::pair(version.id, key));
  bytes_ -= std::ssize(version.subject);
  bool used = false;
  ForEachUse(version.id, [&](const SubjectVersion&) {
    used = true;
    return false;
  });
  if (used) return;
  Index(version.id, *FindSchema(version.id), /*add=*/false);
  schemas_ = schemas_.Erase(version.id);
}

void SchemaState::Index(int32_t id, const StoredSchema& stored, bool add) {
  const auto update = [&](auto& index, const auto& key) {
    index = add ? index.Set({key, id}, true) : index.Erase(std::pair(key, id));
  };
  update(fingerprints_, stored.fingerprint);
  update(guids_, stored.guid);
  for (const v1::SchemaReference& each : stored.schema.references())
    update(referrers_, NameAndNumber(each.subject(), each.version()));
  bytes_ += (add ? 1 : -1) * static_cast<int64_t>(stored.schema.ByteSizeLong());
}

// A subject is deleted in ascending order, so only its last record scans it.
void SchemaState::LowerEnds(const SubjectVersion& changed) {
  const Ends before = *ends_.Find(changed.subject);
  if (changed.version != before.any && changed.version != before.live) return;
  Ends ends;
  ForEachOf(changed.subject, [&](const SubjectVersion& each) {
    ends.any = each.version;
    if (!each.deleted) ends.live = each.version;
    return true;
  });
  ends_ = ends.any == 0 ? ends_.Erase(changed.subject)
                        : ends_.Set(changed.subject, ends);
}

void SchemaState::WriteRecords(
    absl::FunctionRef<internal::v1::SchemaRecord*()> add) const {
  int32_t last_id = 0;
  uses_.ForEach([&](const auto& use, bool) {
    const SubjectVersion& version = *versions_.Find(use.second);
    internal::v1::SchemaVersionRecord& record = *add()->mutable_added();
    record.set_subject(version.subject);
    record.set_version(version.version);
    record.set_id(version.id);
    record.set_deleted(version.deleted);
    if (std::exchange(last_id, version.id) == version.id) return;
    const StoredSchema& stored = *FindSchema(version.id);
    *record.mutable_schema() = stored.schema;
    record.set_fingerprint(stored.fingerprint);
    record.set_guid(stored.guid);
  });
  settings_.ForEach([&](const std::string&, const v1::SchemaSettings& own) {
    *add()->mutable_settings() = own;
  });
  if (next_id_ > 1) add()->set_next_id(next_id_);
}

const StoredSchema* SchemaState::FindSchema(int32_t id) const {
  const auto* const found = schemas_.Find(id);
  return found == nullptr ? nullptr : found->get();
}

const SubjectVersion* SchemaState::Find(const std::string& subject,
                                        int32_t version) const {
  return versions_.Find(NameAndNumber(subject, version));
}

const SubjectVersion* SchemaState::Latest(const std::string& subject,
                                          bool include_deleted) const {
  const Ends* const ends = ends_.Find(subject);
  if (ends == nullptr) return nullptr;
  return Find(subject, include_deleted ? ends->any : ends->live);
}

std::vector<int32_t> SchemaState::IdsOfFingerprint(
    const std::string& fingerprint) const {
  return IdsAt(fingerprints_, fingerprint);
}

std::vector<int32_t> SchemaState::IdsOfGuid(const std::string& guid) const {
  return IdsAt(guids_, guid);
}

std::vector<int32_t> SchemaState::Referrers(
    const SubjectVersion& version) const {
  return IdsAt(referrers_, NameAndNumber(version.subject, version.version));
}

const SubjectVersion* SchemaState::FindUse(int32_t id,
                                           const std::string& subject,
                                           bool include_deleted) const {
  const SubjectVersion* found = nullptr;
  uses_.ForEachFrom(
      std::pair(id, NameAndNumber(subject, 0)), [&](const auto& use, bool) {
        if (use.first != id || use.second.first != subject) return false;
        const SubjectVersion* const version = versions_.Find(use.second);
        if (include_deleted || !version->deleted) found = version;
        return true;
      });
  return found;
}

void SchemaState::ForEachFrom(const std::string& subject, int32_t version,
                              Visit visit) const {
  versions_.ForEachFrom(
      NameAndNumber(subject, version),
      [&](const auto&, const SubjectVersion& each) { return visit(each); });
}

void SchemaState::ForEachOf(const std::string& subject, Visit visit) const {
  ForEachFrom(subject, 0, [&](const SubjectVersion& each) {
    return each.subject == subject && visit(each);
  });
}

void SchemaState::ForEachUse(int32_t id, Visit visit) const {
  uses_.ForEachFrom(std::pair(id, NameAndNumber()), [&](const auto& use, bool) {
    return use.first == id && visit(*versions_.Find(use.second));
  });
}

v1::SchemaSettings SchemaState::OwnSettings(const std::string& subject) const {
  const v1::SchemaSettings* const found = settings_.Find(subject);
  v1::SchemaSettings own = found == nullptr ? v1::SchemaSettings() : *found;
  own.set_subject(subject);
  return own;
}

v1::SchemaSettings SchemaState::EffectiveSettings(
    const std::string& subject) const {
  v1::SchemaSettings settings;
  settings.set_level(v1::COMPATIBILITY_LEVEL_BACKWARD);
  settings.set_mode(v1::SCHEMA_MODE_READWRITE);
  settings.MergeFrom(OwnSettings(""));
  settings.MergeFrom(OwnSettings(subject));
  return settings;
}

}  // namespace barnabas::image
