#include "broker/queue/dead_letter.h"

#include <cstdint>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"

namespace barnabas::queue {
namespace {

struct CauseText {
  const char* name;
  // For a letter without a reason.
  const char* message;
};

CauseText TextOf(Cause cause) {
  switch (cause) {
    case Cause::kRejected:
      return {"rejected", "a worker rejected the record"};
    case Cause::kExpired:
      return {"expired", "the last delivery was not settled in time"};
    case Cause::kCorrupt:
      return {"corrupt", "the record cannot be decoded"};
    case Cause::kRemoved:
      return {"removed", "the record was deleted after its redrive"};
    case Cause::kReleased:
    case Cause::kReturned:
    case Cause::kNone:
      break;
  }
  return {"released", "the record has no deliveries left"};
}

}  // namespace

v1::Record MakeDeadLetter(const LetterSource& source, Offset offset,
                          const Unfinished& dead, v1::Record original,
                          const std::string& omitted) {
  std::optional<int64_t> timestamp_ms;
  if (original.has_timestamp_ms()) timestamp_ms = original.timestamp_ms();
  v1::Record letter = omitted.empty() ? std::move(original) : v1::Record();
  letter.clear_timestamp_ms();
  letter.clear_offset();
  const auto add = [&](const char* name, const auto& value) {
    v1::Header* const header = letter.add_headers();
    header->set_name(name);
    header->set_value(absl::StrCat(value));
  };
  const CauseText cause = TextOf(dead.cause);
  add("__dlq.errors.topic", source.topic);
  add("__dlq.errors.partition", source.partition.partition.value());
  add("__dlq.errors.offset", offset.value());
  add("__dlq.errors.group", source.queue);
  add("__dlq.errors.delivery.count", dead.deliveries);
  add("__dlq.errors.message",
      dead.note == nullptr ? std::string(cause.message) : *dead.note);
  add("barnabas.dlq.cause", cause.name);
  add("barnabas.dlq.topic.id", source.partition.topic.ToString());
  if (timestamp_ms.has_value()) add("barnabas.dlq.timestamp", *timestamp_ms);
  if (!omitted.empty()) add("barnabas.dlq.omitted", omitted);
  return letter;
}

}  // namespace barnabas::queue
