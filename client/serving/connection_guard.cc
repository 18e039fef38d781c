#include "client/serving/connection_guard.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace barnabas::rpc {
namespace {

// Limit for the time that counts between two updates.
constexpr absl::Duration kSeenMax = absl::Milliseconds(500);
// Limit for the time in which reset streams are added up.
constexpr absl::Duration kBehindMax = absl::Seconds(30);

}  // namespace

int64_t ConnectionGuard::Note(uint64_t id, absl::Duration now,
                              const Traffic& traffic) {
  Entry& entry = entries_[id];
  const int64_t came = traffic.received_bytes - entry.received;
  entry.received = traffic.received_bytes;
  entry.caught_up |= traffic.unread_bytes == 0;
  SetUnproductiveBytes(entry.unproductive + came, &entry);
  if (traffic.sent_bytes > entry.sent) {
    entry.sent = traffic.sent_bytes;
    entry.unanswered = {};
    entry.last_received = now;
  } else if (came > 0) {
    entry.unanswered.bytes += came;
    if (traffic.unread_bytes > 0) {
      entry.unanswered.lasted +=
          std::clamp(now - entry.last_received, absl::ZeroDuration(), kSeenMax);
    }
    entry.last_received = now;
  }
  return entry.received - entry.judged;
}

bool ConnectionGuard::IsUnanswered(uint64_t id) const {
  const auto found = entries_.find(id);
  return found != entries_.end() && IsTooLong(found->second.unanswered);
}

std::string ConnectionGuard::Judge(uint64_t id, absl::Duration now,
                                   const StreamCounts& counts) {
  Entry& entry = entries_[id];
  entry.judged = entry.received;
  if (counts.messages > entry.counts.messages ||
      counts.answered > entry.counts.answered) {
    SetUnproductiveBytes(0, &entry);
  }
  if (counts.messages > entry.counts.messages ||
      counts.started > entry.counts.started) {
    entry.unanswered = {};
  }
  entry.counts = counts;
  entry.open_streams =
      std::max<int64_t>(0, counts.started - counts.answered - counts.broken);
  // A server on a busy machine may read fewer resets in a second than the
  // limit. The count therefore continues while the server is behind.
  if (now - entry.second >= (entry.caught_up ? absl::Seconds(1) : kBehindMax)) {
    entry.caught_up = false;
    entry.second = now;
    entry.at_second = counts;
  }
  const int64_t broken = counts.broken - entry.at_second.broken;
  const int64_t answered = counts.answered - entry.at_second.answered;
  if (broken > options_.broken_streams_max && broken > answered) {
    return absl::StrCat("reset ", broken, " streams in a burst");
  }
  if (entry.open_streams > options_.open_streams_max) {
    return absl::StrCat("opened streams faster than they end and has ",
                        entry.open_streams, " open ones");
  }
  if (counts.started == 0 && entry.received > options_.opening_bytes_max) {
    return absl::StrCat("sent ", entry.received,
                        " bytes without opening a stream");
  }
  if (entry.unproductive > options_.unproductive_bytes_max) {
    return absl::StrCat("sent ", entry.unproductive,
                        " bytes without completing a message");
  }
  if (IsTooLong(entry.unanswered)) {
    return absl::StrCat("sent ", entry.unanswered.bytes,
                        " bytes of headers without completing them");
  }
  return "";
}

void ConnectionGuard::Forget(uint64_t id) {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return;
  SetUnproductiveBytes(0, &found->second);
  entries_.erase(found);
}

std::optional<ConnectionGuard::Weight> ConnectionGuard::Heaviest(
    Burden burden) const {
  std::optional<Weight> heaviest;
  for (const auto& [id, entry] : entries_) {
    const int64_t bytes = BytesOf(entry, burden);
    if (!heaviest.has_value() || bytes > heaviest->bytes)
      heaviest = {id, bytes};
  }
  return heaviest;
}

ConnectionGuard::Weight ConnectionGuard::WeightOf(uint64_t id,
                                                  Burden burden) const {
  const auto found = entries_.find(id);
  if (found == entries_.end()) return {id, 0};
  return {id, BytesOf(found->second, burden)};
}

int64_t ConnectionGuard::BytesOf(const Entry& entry, Burden burden) const {
  switch (burden) {
    case Burden::kUnproductive:
      return entry.unproductive;
    case Burden::kMemory:
      break;
  }
  return entry.unproductive + entry.counts.held_bytes +
         entry.open_streams * options_.stream_bytes;
}

void ConnectionGuard::SetUnproductiveBytes(int64_t bytes, Entry* entry) {
  unproductive_total_ += bytes - entry->unproductive;
  entry->unproductive = bytes;
}

}  // namespace barnabas::rpc
