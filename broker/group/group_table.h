// GroupTable: the table of one partition of __consumer_offsets, with the keys
// and values of groups.
#ifndef BARNABAS_BROKER_GROUP_GROUP_TABLE_H_
#define BARNABAS_BROKER_GROUP_GROUP_TABLE_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "broker/group/group_records.h"
#include "broker/table/round_table.h"

namespace barnabas::group {

using table::Batch;
using table::Instant;
using table::Record;
using table::StoredRecords;

class GroupTable : public table::RoundTable {
 public:
  using RoundTable::RoundTable;

  template <typename Value>
  std::optional<Value> Get(const RecordKey& key) {
    const std::optional<std::string> bytes = Read(EncodeKey(key));
    if (!bytes.has_value()) return std::nullopt;
    return Checked(DecodeValue<Value>(*bytes));
  }

  template <typename Value>
  void ForEach(std::string_view prefix,
               absl::FunctionRef<void(const RecordKey&, Value&)> visit) {
    Scan(prefix, "", [&](std::string_view key, std::string_view bytes) {
      const auto decoded = Checked(DecodeKey(key));
      auto value = Checked(DecodeValue<Value>(bytes));
      if (decoded.has_value() && value.has_value()) visit(*decoded, *value);
      return status().ok();
    });
  }

  // Visits the names of groups in the order of their keys, beginning after
  // `after`, until `visit` returns false.
  void ForEachGroup(const std::string& after,
                    absl::FunctionRef<bool(const std::string&)> visit) {
    const std::string from = KeyPrefix(RecordType::kGroup, after) + '\0';
    Scan(KeyPrefix(RecordType::kGroup), from,
         [&](std::string_view key, std::string_view) {
           const auto decoded = Checked(DecodeKey(key));
           return decoded.has_value() && visit(decoded->group);
         });
  }

  template <typename Value>
  void Put(const RecordKey& key, const Value& value) {
    Add({EncodeKey(key), EncodeValue(value)});
  }
  void Delete(const RecordKey& key) { Add({EncodeKey(key), std::nullopt}); }
};

}  // namespace barnabas::group

#endif  // BARNABAS_BROKER_GROUP_GROUP_TABLE_H_
