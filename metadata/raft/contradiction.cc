#include "metadata/raft/contradiction.h"

#include <variant>
#include <vector>

namespace barnabas::raft {
namespace {

bool CommittedWithOtherTerm(const Replica& replica, const EntryId& id) {
  if (id.index == kNoIndex || id.index > replica.commit) return false;
  return replica.log.TermAt(id.index).value_or(id.term) != id.term;
}

// Restored controllers use terms again, so equal terms prove nothing.
bool CommittedWithOtherPayload(const Replica& replica, const Entry& entry) {
  if (entry.payload == nullptr || entry.index < replica.log.first()) {
    return false;
  }
  const std::vector<Entry> own = replica.log.Read(entry.index, 1);
  return !own.empty() && own.front().payload != nullptr &&
         *own.front().payload != *entry.payload;
}

}  // namespace

std::optional<LogIndex> FindContradiction(const Replica& replica,
                                          const Message& message) {
  const auto* const request = std::get_if<AppendRequest>(&message.body);
  // The leader of an earlier term may lack entries that were committed later.
  if (request == nullptr || message.term < replica.hard.term) {
    return std::nullopt;
  }
  if (CommittedWithOtherTerm(replica, request->previous)) {
    return request->previous.index;
  }
  for (const Entry& entry : request->entries) {
    if (entry.index > replica.commit) break;
    if (CommittedWithOtherTerm(replica, {entry.term, entry.index}) ||
        CommittedWithOtherPayload(replica, entry)) {
      return entry.index;
    }
  }
  return std::nullopt;
}

}  // namespace barnabas::raft
