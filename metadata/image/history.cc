#include "metadata/image/history.h"

#include <algorithm>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

namespace barnabas::image {
namespace {

using internal::v1::HistorySpan;
using internal::v1::MetadataHistory;

MetadataHistory WriteHistory(const ClusterImage& image, bool with_earlier) {
  const History& history = image.parts()->history;
  MetadataHistory written;
  written.set_version(image.version().value());
  written.set_recovered_at(history.recovered_at.value());
  const auto add = [&written](const Span& span) {
    HistorySpan* const added = written.add_spans();
    added->set_begin(span.begin.value());
    added->set_last(span.last.value());
    added->set_id(span.id);
  };
  if (with_earlier && history.earlier != nullptr) {
    for (const Span& span : *history.earlier) add(span);
  }
  if (history.current.has_value()) add(*history.current);
  return written;
}

}  // namespace

MetadataHistory HistoryOf(const ClusterImage& image) {
  return WriteHistory(image, /*with_earlier=*/true);
}

MetadataHistory PositionOf(const ClusterImage& image) {
  return WriteHistory(image, /*with_earlier=*/false);
}

LogIndex RecoveredAt(const ClusterImage& image) {
  return image.parts()->history.recovered_at;
}

bool Includes(const MetadataHistory& history, const MetadataHistory& position) {
  if (position.version() > history.version() ||
      position.recovered_at() > history.recovered_at()) {
    return false;
  }
  if (position.spans().empty()) return true;
  const HistorySpan& wanted = *position.spans().rbegin();
  const auto& spans = history.spans();
  const auto next = std::find_if(
      spans.begin(), spans.end(),
      [&](const HistorySpan& span) { return span.begin() > wanted.begin(); });
  // The history does not reach back to the position.
  if (next == spans.begin()) {
    return next == spans.end() || wanted.last() < next->begin();
  }
  const HistorySpan& found = *std::prev(next);
  if (found.begin() != wanted.begin() || found.id() != wanted.id()) {
    return false;
  }
  // An entry without a change begins a term, so the span has ended before it.
  const bool ended = position.version() > wanted.last();
  return ended ? wanted.last() == found.last() : wanted.last() <= found.last();
}

bool Continues(const MetadataHistory& history,
               const MetadataHistory& position) {
  return position.version() < history.recovered_at() ||
         Includes(history, position);
}

bool Contradicts(const ClusterImage& image, const MetadataHistory& position) {
  const auto reached =
      std::find_if(position.spans().rbegin(), position.spans().rend(),
                   [&](const HistorySpan& each) {
                     return each.begin() <= image.version().value();
                   });
  const std::optional<Span>& own = image.parts()->history.current;
  if (reached == position.spans().rend() || !own.has_value()) return false;
  const HistorySpan& span = *reached;
  if (own->begin.value() == span.begin() && own->id == span.id()) return false;
  MetadataHistory first_entry;
  first_entry.set_version(span.begin());
  *first_entry.add_spans() = span;
  first_entry.mutable_spans(0)->set_last(span.begin());
  return !Includes(HistoryOf(image), first_entry);
}

bool ForkedBeforeRecovery(const MetadataHistory& history,
                          const MetadataHistory& recovered) {
  MetadataHistory source;
  for (const HistorySpan& span : recovered.spans()) {
    if (span.begin() >= recovered.recovered_at()) break;
    *source.add_spans() = span;
    source.set_version(span.last());
  }
  MetadataHistory own = history;
  own.clear_recovered_at();
  // Entries without a change do not count.
  if (!own.spans().empty()) own.set_version(own.spans().rbegin()->last());
  return !Includes(source, own) && !Includes(own, source);
}

History ReadHistory(const MetadataHistory& history) {
  std::vector<Span> spans;
  for (const HistorySpan& span : history.spans()) {
    spans.push_back({LogIndex(span.begin()), LogIndex(span.last()), span.id()});
  }
  History read;
  read.recovered_at = LogIndex(history.recovered_at());
  if (spans.empty()) return read;
  read.current = spans.back();
  spans.pop_back();
  read.earlier = std::make_shared<const std::vector<Span>>(std::move(spans));
  return read;
}

History WithNewSpan(const History& history, LogIndex begin, uint64_t id) {
  std::vector<Span> earlier;
  if (history.earlier != nullptr) earlier = *history.earlier;
  if (history.current.has_value()) earlier.push_back(*history.current);
  if (earlier.size() >= kSpansMax) earlier.erase(earlier.begin());
  return {std::make_shared<const std::vector<Span>>(std::move(earlier)),
          Span{begin, begin, id}, history.recovered_at};
}

History WithEntry(History history, const internal::v1::MetadataEntry& entry,
                  LogIndex offset) {
  if (entry.records().empty()) return history;
  // These records are the first of their entries.
  const internal::v1::ClusterRecord& first = entry.records(0);
  if (first.has_bootstrap()) return WithNewSpan(history, offset, 0);
  if (first.has_leader()) {
    const uint64_t id = first.leader().span_id();
    return WithNewSpan(history, offset,
                       id != 0 ? id : static_cast<uint64_t>(entry.time_ms()));
  }
  if (!first.has_no_op() && history.current.has_value()) {
    history.current->last = offset;
  }
  return history;
}

}  // namespace barnabas::image
