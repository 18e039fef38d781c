#include "broker/group/staged_offsets.h"

#include <algorithm>
#include <string_view>

#include "absl/status/statusor.h"
#include "proto/types/error.h"

namespace barnabas::group {
namespace {

RecordKey StagedKey(const std::string& group, ProducerId producer) {
  return {RecordType::kStaged, group, producer.ToString(), {}};
}

absl::StatusOr<internal::v1::StagedOffsetsValue> ParseStaged(
    std::string_view bytes) {
  internal::v1::StagedOffsetsValue value;
  if (value.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return value;
  return MakeError(ErrorCode::kCorruptRecord,
                   "a record with staged offsets is malformed",
                   "barnabas partition verify");
}

}  // namespace

void StagedOffsets::Load() {
  table_->Scan(
      KeyPrefix(RecordType::kStaged), "",
      [&](std::string_view key, std::string_view bytes) {
        const auto decoded = table_->Checked(DecodeKey(key));
        const auto value = table_->Checked(ParseStaged(bytes));
        if (!decoded.has_value() || !value.has_value()) return false;
        Staged& staged =
            groups_[decoded->group][ProducerId(value->producer_id())];
        staged.number = TransactionNumber(value->number());
        for (const auto& entry : value->entries()) {
          staged.entries[{entry.offset().topic(), entry.offset().partition()}] =
              entry;
          last_order_ = std::max(last_order_, entry.order());
        }
        return true;
      });
}

void StagedOffsets::Store(const std::string& group, ProducerId producer,
                          const Staged& staged) {
  internal::v1::StagedOffsetsValue value;
  value.set_producer_id(producer.value());
  value.set_number(staged.number.value());
  for (const auto& [place, entry] : staged.entries)
    *value.add_entries() = entry;
  table_->Add(
      {EncodeKey(StagedKey(group, producer)), value.SerializeAsString()});
}

void StagedOffsets::Stage(const std::string& group, ProducerId producer,
                          TransactionNumber number, const Origin& origin,
                          const std::vector<v1::GroupOffset>& offsets) {
  Staged& staged = groups_[group][producer];
  // The marker of another transaction was lost.
  if (staged.number != number) staged.entries.clear();
  staged.number = number;
  staged.origin = origin;
  ++last_order_;
  for (const v1::GroupOffset& offset : offsets) {
    auto& entry = staged.entries[{offset.topic(), offset.partition()}];
    *entry.mutable_offset() = offset;
    entry.set_order(last_order_);
  }
  Store(group, producer, staged);
}

std::vector<v1::GroupOffset> StagedOffsets::End(const std::string& group,
                                                ProducerId producer,
                                                TransactionNumber number,
                                                bool commit) {
  const Staged* const found = Find(group, producer);
  if (found == nullptr || IsLater(found->number, number)) return {};
  const Staged staged = std::move(groups_.at(group).extract(producer).mapped());
  if (groups_.at(group).empty()) groups_.erase(group);
  table_->Delete(StagedKey(group, producer));
  if (!commit || staged.number != number) return {};
  std::vector<v1::GroupOffset> offsets;
  std::map<Place, int64_t> orders;
  for (const auto& [place, entry] : staged.entries) {
    offsets.push_back(entry.offset());
    orders[place] = entry.order();
    committing_[group].insert(place);
  }
  Supersede(group, orders);
  return offsets;
}

void StagedOffsets::OnCommitted(const std::string& group,
                                const std::set<Place>& places) {
  std::map<Place, int64_t> orders;
  for (const Place& place : places) orders[place] = INT64_MAX;
  committing_[group].insert(places.begin(), places.end());
  Supersede(group, orders);
}

void StagedOffsets::Supersede(const std::string& group,
                              const std::map<Place, int64_t>& places) {
  const auto found = groups_.find(group);
  if (found == groups_.end()) return;
  for (auto& [producer, staged] : found->second) {
    const size_t removed =
        std::erase_if(staged.entries, [&](const auto& entry) {
          const auto later = places.find(entry.first);
          return later != places.end() && later->second > entry.second.order();
        });
    if (removed > 0) Store(group, producer, staged);
  }
}

const StagedOffsets::Staged* StagedOffsets::Find(const std::string& group,
                                                 ProducerId producer) const {
  const auto producers = groups_.find(group);
  if (producers == groups_.end()) return nullptr;
  const auto found = producers->second.find(producer);
  return found == producers->second.end() ? nullptr : &found->second;
}

std::set<StagedOffsets::Place> StagedOffsets::Unstable(
    const std::string& group, uint64_t own_session) const {
  std::set<Place> places;
  if (const auto found = committing_.find(group); found != committing_.end())
    places = found->second;
  const auto found = groups_.find(group);
  if (found == groups_.end()) return places;
  for (const auto& [producer, staged] : found->second) {
    if (own_session != 0 && staged.origin.session == own_session) continue;
    for (const auto& [place, entry] : staged.entries) places.insert(place);
  }
  return places;
}

}  // namespace barnabas::group
