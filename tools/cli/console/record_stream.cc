#include "tools/cli/console/record_stream.h"

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "proto/types/error.h"
#include "proto/types/json_string.h"
#include "proto/types/schema_names.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"
#include "proto/types/units.h"
#include "re2/re2.h"
#include "storage/env/system_clock.h"
#include "tools/cli/console/record_pager.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/formats/record_json.h"
#include "tools/cli/frame/exit_code.h"
#include "tools/cli/frame/values.h"
#include "tools/cli/output/json_reader.h"
#include "tools/cli/output/tree.h"
#include "tools/cli/queue/dead_letters.h"
#include "tools/cli/records/record_decoder.h"
#include "tools/cli/records/record_filter.h"
#include "tools/cli/records/schema_cache.h"

namespace barnabas::cli {
namespace {

constexpr int64_t kSearchBytesMax = 1024 * kMiB;
constexpr absl::Duration kSearchTimeMax = absl::Seconds(60);
constexpr int64_t kDownloadBytesMax = 100 * kMiB;
constexpr int kLiveRecordsPerSecond = 200;
// The page then asks again, which finds new partitions and checks the token.
constexpr absl::Duration kLiveTime = absl::Seconds(10);
constexpr absl::Duration kProgressGap = absl::Milliseconds(200);

Tree NumberText(int64_t number) { return Tree::Text(absl::StrCat(number)); }

Tree ShownTree(std::optional<std::string_view> bytes, size_t bytes_max,
               bool indent) {
  if (!bytes.has_value()) return {};
  const ShownBytes shown = ShowBytes(*bytes, bytes_max, indent);
  Tree tree = Tree::Object();
  tree.Add("format", Tree::Text(shown.format))
      .Add("text", Tree::Text(shown.text))
      .Add("size", NumberText(std::ssize(*bytes)))
      .Add("cut", Tree::Bool(shown.cut));
  // The page needs the stored bytes to show them in another format.
  if (std::string_view(shown.format) != "hex" &&
      (shown.cut ? !bytes->starts_with(shown.text) : *bytes != shown.text))
    tree.Add("hex", Tree::Text(HexText(bytes->substr(0, bytes_max))));
  return tree;
}

// Shows a key or value as JSON if it has a schema. "hex" has the stored bytes.
Tree DecodedTree(SchemaCache& schemas, const std::string& topic,
                 const record::RecordView& record, SchemaCache::Part part,
                 size_t bytes_max, bool indent) {
  const bool key = part == SchemaCache::Part::kKey;
  const std::optional<std::string_view> stored =
      key ? record.key : record.value;
  std::string buffer;
  const auto opened = key ? schemas.DecodeKey(topic, record, &buffer)
                          : schemas.Decode(record, part, &buffer);
  if (!opened.ok() || !opened->framed) {
    Tree tree = ShownTree(stored, bytes_max, indent);
    if (!opened.ok())
      tree.Add("undecodable",
               Tree::Text(ToUtf8(AsStd(opened.status().message()))));
    return tree;
  }
  const ShownBytes shown = ShowBytes(opened->payload, bytes_max, indent);
  Tree about = Tree::Object();
  if (opened->schema != nullptr) {
    const v1::SchemaVersion& version = opened->schema->version;
    about.Add("id", Tree::Number(version.id()))
        .Add("type", Tree::Text(schema::TextOf(version.schema().type())));
  }
  return Tree::Object()
      .Add("format", Tree::Text(shown.format))
      .Add("text", Tree::Text(shown.text))
      .Add("size", NumberText(std::ssize(*stored)))
      .Add("cut", Tree::Bool(shown.cut || stored->size() > bytes_max))
      .Add("hex", Tree::Text(HexText(stored->substr(0, bytes_max))))
      .Add("schema", std::move(about));
}

// Whoever may write to a dead-letter topic chooses these texts.
Tree LetterTree(const DeadLetter& letter) {
  const auto text = [](std::string_view bytes) {
    return Tree::Text(ToUtf8(bytes.substr(0, kKiB)));
  };
  Tree tree = Tree::Object();
  tree.Add("topic", text(letter.topic))
      .Add("topicId", text(letter.topic_id))
      .Add("partition", Tree::Number(letter.partition))
      .Add("offset", NumberText(letter.offset))
      .Add("cause", text(letter.cause))
      .Add("reason", text(letter.message))
      .Add("deliveryCount", Tree::Number(letter.delivery_count));
  if (letter.omitted.has_value()) tree.Add("omitted", text(*letter.omitted));
  return tree;
}

// `queue` is empty unless the request is for dead letters.
std::string RecordLine(SchemaCache& schemas, const ReadChunk& chunk,
                       const record::RecordView& record, bool detail,
                       const std::string& queue) {
  Tree headers = Tree::List();
  for (const record::HeaderView& header :
       record.headers.subspan(0, detail ? 200 : 0)) {
    headers.items.push_back(
        Tree::Object()
            .Add("name", ShownTree(header.name, kKiB, false))
            .Add("value", ShownTree(header.value, 16 * kKiB, false)));
  }
  const std::string& topic = chunk.partition.topic;
  Tree tree = Tree::Object();
  tree.Add("partition", Tree::Number(chunk.partition.partition))
      .Add("offset", NumberText(record.offset.value()))
      .Add("timestampMs", NumberText(record.timestamp_ms))
      .Add("key", DecodedTree(schemas, topic, record, SchemaCache::Part::kKey,
                              detail ? kMiB : 256, detail))
      .Add("value",
           DecodedTree(schemas, topic, record, SchemaCache::Part::kValue,
                       detail ? kMiB : kKiB, detail))
      .Add("headers", std::move(headers))
      .Add("headerCount", Tree::Number(std::ssize(record.headers)))
      .Add("malformed", Tree::Text(ToUtf8(chunk.malformed)));
  if (!queue.empty()) {
    const auto parsed = ParseDeadLetter(record, queue);
    const std::optional<DeadLetter> letter = parsed.value_or(std::nullopt);
    if (letter.has_value()) tree.Add("letter", LetterTree(*letter));
  }
  return absl::StrCat("{\"record\":", ToJson(tree, false), "}\n");
}

class RecordStream {
 public:
  explicit RecordStream(const ApiCall* call)
      : call_(*call),
        topic_(call->Field("topic")),
        mode_(call->Field("mode")),
        queue_(call->Field("queue")),
        // A download waits for the browser, and meanwhile holds what it has
        // fetched.
        reader_({call->options,
                 call->Field("search").empty() || mode_ == "download"
                     ? kMiB
                     : 4 * kMiB,
                 [this](const std::string& text) { Notice(text); }}) {}

  absl::Status Run() {
    RETURN_IF_ERROR(ParseFilter());
    ASSIGN_OR_RETURN(const ReadRanges ranges, FindRanges());
    if (mode_ == "live") return Follow(ranges);
    if (mode_ == "download") return Download(ranges);
    if (mode_ == "newest" || mode_ == "oldest" || mode_ == "record" ||
        mode_.empty())
      return ReadPage(ranges);
    return UsageError("unknown mode: " + mode_);
  }

 private:
  absl::StatusOr<int64_t> Integer(const char* name, int64_t otherwise,
                                  int64_t min = 0,
                                  int64_t max = INT64_MAX) const {
    return call_.Field(name).empty()
               ? otherwise
               : ParseInteger(call_.Field(name), min, max);
  }

  absl::StatusOr<int64_t> Time(const char* name, int64_t otherwise) const {
    return call_.Field(name).empty()
               ? otherwise
               : ParseTimePoint(call_.Field(name), clock_.Wall());
  }

  absl::Status ParseFilter() {
    using Kind = RecordFilter::Kind;
    ASSIGN_OR_RETURN(since_ms_, Time("since", INT64_MIN));
    ASSIGN_OR_RETURN(until_ms_, Time("until", INT64_MAX));
    if (since_ms_ > until_ms_)
      return UsageError("the start is later than the end",
                        "change one of the two times");
    if (call_.Field("search").empty()) return absl::OkStatus();
    const std::string match = call_.Field("match");
    if (match == "key-hex") {
      for (const auto hex : absl::StrSplit(call_.Field("search"), ',')) {
        ASSIGN_OR_RETURN(std::string key, HexBytes(AsStd(hex)));
        keys_.insert(std::move(key));
      }
      return absl::OkStatus();
    }
    ASSIGN_OR_RETURN(
        filter_, RecordFilter::Make(match == "regex"           ? Kind::kPattern
                                    : match.starts_with("key") ? Kind::kKey
                                                               : Kind::kText,
                                    call_.Field("search")));
    return absl::OkStatus();
  }

  // An empty result means all. A key does not narrow the choice, because its
  // partition depends on the producer and on the size of the topic at the time.
  absl::StatusOr<std::set<int32_t>> ChoosePartitions(int32_t count) const {
    if (call_.Field("partitions").empty()) return std::set<int32_t>();
    ASSIGN_OR_RETURN(const auto list,
                     ParseIntegerList(call_.Field("partitions")));
    if (std::ranges::any_of(list, [&](int32_t each) { return each >= count; }))
      return MakeError(
          ErrorCode::kUnknownPartition,
          absl::StrCat("the topic has only the partitions 0 to ", count - 1),
          "name some of these, or none for all");
    return std::set(list.begin(), list.end());
  }

  // A cursor is "TOPIC-ID PARTITION:BEGIN:END ...". If a live view has not
  // found the start of a partition yet, BEGIN is endless and END is the time at
  // which it began.
  absl::StatusOr<ReadRanges> ParseCursor(const std::string& cursor) const {
    const std::vector<std::string> words = absl::StrSplit(cursor, ' ');
    if (words[0] != topic_id_)
      return MakeError(ErrorCode::kInconsistentTopicId,
                       "the topic was deleted and created again",
                       "load the page again");
    const RE2 form(R"((\d+):(\d+):(\d+))");
    ReadRanges ranges;
    for (size_t i = 1; i < words.size(); ++i) {
      int32_t partition = 0;
      ReadRange range;
      if (!RE2::FullMatch(words[i], form, &partition, &range.begin, &range.end))
        return UsageError("the cursor is invalid", "load the page again");
      ranges[{topic_, partition}] = range;
    }
    return ranges;
  }

  absl::StatusOr<TopicExtent> FindExtent() const {
    if (call_.Field("waiting") != "true") return ExtentOf(call_.admin, topic_);
    ASSIGN_OR_RETURN(DeadLetterSource source,
                     FindDeadLetters(call_.options, queue_));
    if (source.topic != topic_)
      return UsageError("the queue has another dead-letter topic",
                        "load the page again");
    source.extent.ranges = std::move(source.waiting);
    return std::move(source.extent);
  }

  absl::StatusOr<ReadRanges> FindRanges() {
    ASSIGN_OR_RETURN(const TopicExtent extent, FindExtent());
    topic_id_ = extent.id;
    if (!call_.Field("topicId").empty() && call_.Field("topicId") != topic_id_)
      return MakeError(ErrorCode::kInconsistentTopicId,
                       "the topic was deleted and created again, so it no "
                       "longer has this record");
    ASSIGN_OR_RETURN(const auto chosen,
                     ChoosePartitions(static_cast<int32_t>(
                         extent.ranges.size() + extent.failures.size())));
    const bool continues = !call_.Field("cursor").empty();
    const bool live = mode_ == "live";
    if (!live && !extent.held_back.empty()) Notice(extent.held_back);
    ASSIGN_OR_RETURN(
        const ReadRanges cursor,
        ParseCursor(continues ? call_.Field("cursor") : topic_id_));
    ASSIGN_OR_RETURN(
        const int64_t begin,
        Integer("begin", live && !continues ? ReadRange::kEndless : 0));
    ASSIGN_OR_RETURN(const int64_t end, Integer("end", ReadRange::kEndless));
    const auto wanted = [&](const client::ConsumerPartition& partition)
        -> std::optional<ReadRange> {
      if (cursor.contains(partition)) return cursor.at(partition);
      if ((continues && !live) ||
          (!chosen.empty() && !chosen.contains(partition.partition)))
        return std::nullopt;
      return ReadRange{begin, end};
    };
    for (const auto& [partition, status] : extent.failures) {
      const std::optional<ReadRange> range = wanted(partition);
      if (!range.has_value()) continue;
      out_ += StatusLine("problem", status);
      postponed_[partition] = *range;
      if (live && !continues) postponed_[partition].end = clock_.WallMs();
    }
    ReadRanges ranges;
    for (const auto& [partition, stored] : extent.ranges) {
      std::optional<ReadRange> range = wanted(partition);
      if (!range.has_value()) continue;
      if (live && continues && range->begin == ReadRange::kEndless) {
        Notice(PartitionLabel(partition) +
               " was unreadable at first; its records are shown from the first "
               "timestamp after the start of this view");
        ASSIGN_OR_RETURN(
            const ReadRanges since,
            RangesSince(call_.admin, {{partition, stored}}, range->end));
        range = since.at(partition);
      }
      ranges[partition] = {
          std::max(stored.begin, std::min(range->begin, stored.end)),
          live ? ReadRange::kEndless : std::min(range->end, stored.end)};
    }
    return RangesSince(call_.admin, ranges, live ? 0 : since_ms_);
  }

  void Notice(const std::string& text) {
    absl::StrAppend(&out_, "{\"notice\":", JsonQuoted(text), "}\n");
  }

  // A malformed batch may contain matches, so it is always shown.
  bool Matches(const ReadChunk& chunk, const record::RecordView& record) {
    return !chunk.malformed.empty() ||
           (IsOfQueue(record) && record.timestamp_ms >= since_ms_ &&
            (record.timestamp_ms < until_ms_ || until_ms_ == INT64_MAX) &&
            (keys_.empty()
                 ? filter_.Matches(record) || MatchesDecoded(record)
                 : record.key.has_value() && keys_.contains(*record.key)));
  }

  // A letter with invalid headers stops a redrive, so it is shown too.
  bool IsOfQueue(const record::RecordView& record) const {
    if (queue_.empty()) return true;
    const auto letter = ParseDeadLetter(record, queue_);
    return !letter.ok() || letter->has_value();
  }

  bool MatchesDecoded(const record::RecordView& stored) {
    const auto key = schemas_.DecodeKey(topic_, stored, &key_json_);
    const auto value =
        schemas_.Decode(stored, SchemaCache::Part::kValue, &value_json_);
    record::RecordView decoded;
    // A user types a key that is a string without its quotes.
    if (key.ok() && key->framed)
      decoded.key = key_json_ = PlainJson(key->payload);
    if (value.ok() && value->framed) decoded.value = value->payload;
    return (decoded.key.has_value() || decoded.value.has_value()) &&
           filter_.Matches(decoded);
  }

  absl::StatusOr<RangeReader::Polled> Poll() {
    ASSIGN_OR_RETURN(RangeReader::Polled polled,
                     reader_.Poll(kProgressGap / 2));
    for (const ReadChunk& chunk : polled.chunks) {
      read_ += std::ssize(chunk.records);
      read_bytes_ += chunk.bytes();
      absl::Status fetched =
          schemas_.Fetch(chunk.records, SchemaCache::Part::kValue);
      fetched.Update(schemas_.FetchKeys(topic_, chunk.records));
      if (!fetched.ok() && !std::exchange(lacks_schemas_, true))
        Notice(ToUtf8(AsStd(fetched.message())));
    }
    for (const auto& failure : polled.failures)
      out_ += StatusLine("problem", failure.status);
    return polled;
  }

  bool IsProgressDue() const { return clock_.Monotonic() >= progress_at_; }

  absl::Status SendProgress(ReadRanges remaining, bool done) {
    progress_at_ = clock_.Monotonic() + kProgressGap;
    remaining.insert(postponed_.begin(), postponed_.end());
    std::string cursor = remaining.empty() ? "" : topic_id_;
    for (const auto& [partition, range] : remaining)
      absl::StrAppend(&cursor, " ", partition.partition, ":", range.begin, ":",
                      range.end);
    Tree progress = Tree::Object();
    progress.Add("read", NumberText(read_))
        .Add("skipped", NumberText(skipped_))
        .Add("cursor", Tree::Text(cursor))
        .Add("done", Tree::Bool(done));
    absl::StrAppend(&out_, "{\"progress\":", ToJson(progress, false), "}\n");
    return call_.reply.Write(std::exchange(out_, ""));
  }

  absl::Status ReadRound(RecordPager& pager, ReadRanges open) {
    const ReadRanges before = pager.remaining();
    RETURN_IF_ERROR(reader_.Begin(open));
    while (!reader_.done() && clock_.Monotonic() < kSearchTimeMax) {
      ASSIGN_OR_RETURN(const auto polled, Poll());
      for (const ReadChunk& chunk : polled.chunks) {
        if (pager.Add(
                chunk,
                [&](const auto& record) { return Matches(chunk, record); },
                [&](const auto& record) {
                  return RecordLine(schemas_, chunk, record, mode_ == "record",
                                    queue_);
                }))
          continue;
        open.erase(chunk.partition);
        RETURN_IF_ERROR(reader_.Drop(chunk.partition));
      }
      if (IsProgressDue()) RETURN_IF_ERROR(SendProgress(before, false));
    }
    for (const auto& [partition, range] : reader_.unread()) {
      if (!range.empty() && open.contains(partition)) pager.Abandon(partition);
    }
    return absl::OkStatus();
  }

  absl::Status ReadPage(const ReadRanges& ranges) {
    ASSIGN_OR_RETURN(const int64_t limit, Integer("limit", 50, 1, 500));
    if (mode_ == "record" && ranges.size() > 1)
      return UsageError("a record belongs to one partition");
    RecordPager pager(ranges, mode_ == "newest" || mode_.empty(),
                      mode_ == "record" ? 1 : limit);
    for (ReadRanges windows; !(windows = pager.PlanRound()).empty();) {
      RETURN_IF_ERROR(ReadRound(pager, windows));
      for (const std::string& line :
           pager.FinishRound(read_bytes_ >= kSearchBytesMax ||
                             clock_.Monotonic() >= kSearchTimeMax))
        out_ += line;
    }
    return SendProgress(pager.remaining(), true);
  }

  absl::Status Follow(const ReadRanges& ranges) {
    RETURN_IF_ERROR(reader_.Begin(ranges));
    RETURN_IF_ERROR(SendProgress(ranges, false));
    int allowance = 0;
    absl::Duration refill_at;
    while (!reader_.done() &&
           clock_.Monotonic() <
               (postponed_.empty() ? kLiveTime : absl::Seconds(1))) {
      ASSIGN_OR_RETURN(const auto polled, Poll());
      if (clock_.Monotonic() >= refill_at) {
        allowance = kLiveRecordsPerSecond;
        refill_at = clock_.Monotonic() + absl::Seconds(1);
      }
      for (const ReadChunk& chunk : polled.chunks) {
        for (const record::RecordView& record : chunk.records) {
          if (!Matches(chunk, record)) continue;
          if (allowance-- > 0) {
            out_ += RecordLine(schemas_, chunk, record, false, queue_);
          } else {
            ++skipped_;
          }
        }
      }
      if (IsProgressDue())
        RETURN_IF_ERROR(SendProgress(reader_.unread(), false));
    }
    return SendProgress(reader_.unread(), true);
  }

  absl::Status Download(const ReadRanges& ranges) {
    RETURN_IF_ERROR(reader_.Begin(ranges));
    // One record may always be downloaded, whatever its escapes need.
    int64_t records = 0;
    for (int64_t sent = 0; !reader_.done();) {
      ASSIGN_OR_RETURN(const auto polled, Poll());
      for (const ReadChunk& chunk : polled.chunks) {
        if (!chunk.malformed.empty())
          return MakeError(ErrorCode::kCorruptRecord,
                           absl::StrCat(PartitionLabel(chunk.partition), ": ",
                                        chunk.malformed),
                           "the command below skips this batch");
        for (const record::RecordView& record : chunk.records) {
          if (!Matches(chunk, record)) continue;
          FormatRecord copy = CopyRecord(record);
          copy.topic = topic_;
          copy.partition = chunk.partition.partition;
          copy.leader_epoch = chunk.leader_epoch;
          AppendRecordJson(copy, false, &out_);
          ++records;
        }
        sent += std::ssize(out_);
        if (sent > kDownloadBytesMax && records > 1)
          return MakeError(ErrorCode::kLimitExceeded,
                           "the download has more than 100 MiB",
                           "select fewer records, or use the command below");
        RETURN_IF_ERROR(call_.reply.Write(std::exchange(out_, "")));
      }
      if (IsProgressDue()) RETURN_IF_ERROR(SendProgress({}, false));
    }
    return SendProgress({}, true);
  }

  const ApiCall& call_;
  const std::string topic_;
  const std::string mode_;
  const std::string queue_;
  // Its monotonic time begins with the request.
  const env::SystemClock clock_;

  // What is wanted.
  std::string topic_id_;
  RecordFilter filter_;
  // If there are any, they replace the filter.
  std::set<std::string, std::less<>> keys_;
  int64_t since_ms_ = 0;
  int64_t until_ms_ = 0;
  // The partitions whose leaders have not answered.
  ReadRanges postponed_;

  SchemaCache schemas_{call_.options};
  bool lacks_schemas_ = false;
  std::string key_json_;
  std::string value_json_;

  // The progress.
  RangeReader reader_;
  std::string out_;
  int64_t read_ = 0;
  int64_t read_bytes_ = 0;
  int64_t skipped_ = 0;
  absl::Duration progress_at_ = kProgressGap;
};

}  // namespace

absl::Status StreamRecords(const ApiCall& call) {
  return RecordStream(&call).Run();
}

}  // namespace barnabas::cli
