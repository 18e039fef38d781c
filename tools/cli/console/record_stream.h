// The requests /api/records, /api/produce and /api/encode.
//
// Fields of /api/records; all but the first are optional:
//   topic
//   topicId: refuses a later topic with the same name
//   partitions: for example "0,4-7"
//   begin, end: offsets
//   since, until: times
//   search, match: what to find, as text, regex, key, or key-hex (any of
//       several keys in hex, with commas between them)
//   queue: finds only the dead letters of this queue, and adds "letter" to them
//   waiting: if true, leaves out the dead letters that a redrive has passed
//   mode: newest or oldest (a page of `limit` records), record (one, in
//       detail), live, or download (the lines of `consume -f json`)
//   cursor: continues an earlier request
//
// The lines of the reply have "record", "problem" (a partition that cannot be
// read), "notice" or "progress". The cursor of "progress" covers all earlier
// lines, and the last one has `done`.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_RECORD_STREAM_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_RECORD_STREAM_H_

#include "absl/status/status.h"
#include "tools/cli/console/api_call.h"

namespace barnabas::cli {

absl::Status StreamRecords(const ApiCall& call);

// Sends a record to `topic`, and to `partition` if that is given. It is
// `record`, a line of `produce -f json`, or a copy of the stored one at
// `fromTopic`, `fromPartition` and `fromOffset`, with the present time.
// A copy within one topic keeps its partition, unless `partitioner` names a
// hash: murmur2, which is the default for other records, or crc32.
// `validateOnly` sends nothing.
absl::Status ProduceRecord(const ApiCall& call);

// Puts the JSON of `keyJson` and `valueJson`, where given, into `record`, which
// is a line of `produce -f json`. If the record has that part, the JSON is an
// edit of it (value_edit.h). Otherwise, the JSON is encoded with the latest
// version of the subject of `topic`, and `keyMessage` and `valueMessage` may
// name a Protobuf message. The reply has the new "record", and "remarks" for
// the preview.
absl::Status EncodeRecord(const ApiCall& call);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_RECORD_STREAM_H_
