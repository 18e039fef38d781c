// Fuzzes input at the command line: record formats, offsets, headers, JSON, and
// the files that `produce` reads. Printed text can be read again where the
// format guarantees it.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "tests/fuzz/fuzz_input.h"
#include "tools/cli/formats/field_text.h"
#include "tools/cli/formats/offset_spec.h"
#include "tools/cli/formats/record_format.h"
#include "tools/cli/formats/record_input.h"
#include "tools/cli/formats/record_json.h"
#include "tools/cli/output/tree.h"

namespace barnabas::fuzz {
namespace {

// Few enough for fast parsing.
constexpr int kRecordsMax = 100;

void TryFormat(FuzzInput* input) {
  auto format = cli::RecordFormat::Compile(input->Text(200));
  if (!format.ok()) return;
  cli::FormatRecord record;
  record.topic = std::string(input->Text(20));
  record.partition = input->Number<int32_t>();
  record.offset = input->Number<int64_t>();
  record.timestamp_ms = input->Number<int32_t>();
  if (input->Below(3) != 0) record.key = std::string(input->Text(40));
  if (input->Below(3) != 0) record.value = std::string(input->Text(40));
  std::string printed;
  format->Print(record, &printed);
  if (!format->PrepareForParsing("\n").ok()) return;
  std::string text(input->Rest());
  std::string_view rest = text;
  for (int i = 0; i < kRecordsMax && !rest.empty(); ++i) {
    const size_t before = rest.size();
    const auto parsed = format->Parse(&rest, /*at_end=*/true);
    if (!parsed.ok() || !parsed->has_value()) break;
    if (rest.size() >= before) Die("a record takes some input");
    std::string again;
    format->Print(**parsed, &again);
  }
}

void TryOffsets(FuzzInput* input) {
  const absl::Time now = absl::FromUnixMillis(1704067200000);
  const std::string text(input->Rest());
  cli::OffsetSpec spec;
  cli::AddOffsetSpec(text, now, &spec).IgnoreError();
  cli::ParseOffsetPoint(text, now).status().IgnoreError();
  cli::ParseTimePoint(text, now).status().IgnoreError();
}

void TryTexts(FuzzInput* input) {
  const std::string text(input->Rest());
  const auto bytes = cli::HexBytes(cli::HexText(text));
  if (!bytes.ok() || *bytes != text) Die("hexadecimal bytes are read back");
  cli::HexBytes(text).status().IgnoreError();
  cli::Base64Bytes(text).status().IgnoreError();
  const auto tree_bytes =
      cli::BytesOfJson(cli::ToJson(cli::BytesTree(text), false));
  if (!tree_bytes.ok() || *tree_bytes != text) {
    Die("bytes in a document are read back");
  }
  const auto headers = cli::HeadersOf(text);
  if (headers.ok()) {
    const auto again =
        cli::HeadersOfJson(cli::ToJson(cli::HeadersTree(*headers), false));
    if (!again.ok() || *again != *headers) Die("headers are read back");
  }
}

void TryJson(FuzzInput* input) {
  const std::string text(input->Rest());
  const auto tree = cli::ParseJson(text);
  if (!tree.ok()) return;
  cli::ToYaml(*tree);
  for (const bool pretty : {false, true}) {
    const auto again = cli::ParseJson(cli::ToJson(*tree, pretty));
    if (!again.ok() || !(*again == *tree)) Die("JSON is read back");
  }
}

// Returns records, errors and their positions, with the input in two parts.
std::vector<std::string> ReadInput(const cli::InputShape& shape,
                                   std::string_view bytes, size_t cut) {
  cli::RecordInput input(shape);
  std::vector<std::string> found;
  const auto take = [&] {
    for (;;) {
      const auto record = input.Next();
      if (record.ok() && !record->has_value()) return;
      std::string text = std::to_string(input.place());
      if (record.ok()) cli::AppendRecordJson(**record, false, &text);
      found.push_back(std::move(text));
    }
  };
  input.Add(bytes.substr(0, cut));
  take();
  input.Add(bytes.substr(cut));
  take();
  input.End();
  take();
  return found;
}

void TryInput(FuzzInput* input) {
  cli::InputShape shape;
  if (input->Below(2) == 0) {
    shape.delimiter = std::string(input->Text(3)) + ";";
  }
  switch (input->Below(4)) {
    case 0:
      shape.key_delimiter = ":";
      break;
    case 1:
      shape.json = true;
      break;
    case 2: {
      auto format = cli::RecordFormat::Compile(input->Text(20));
      if (!format.ok() ||
          !format
               ->PrepareForParsing(shape.delimiter.value_or("\n"),
                                   !shape.delimiter.has_value())
               .ok()) {
        return;
      }
      shape.format = *std::move(format);
      break;
    }
    default:
      shape.documents = !shape.delimiter.has_value() && input->Below(2) == 0;
      if (input->Below(2) == 0) shape.encoding = cli::TextEncoding::kLatin1;
      break;
  }
  const size_t cut = input->Below(100);
  const std::string_view bytes = input->Rest();
  if (ReadInput(shape, bytes, std::min(cut, bytes.size())) !=
      ReadInput(shape, bytes, bytes.size())) {
    Die("records do not depend on how the input arrives");
  }
}

void TryRecordJson(FuzzInput* input) {
  cli::FormatRecord record;
  record.timestamp_ms = input->Number<int32_t>();
  if (record.timestamp_ms == -1) record.timestamp_ms.reset();
  if (input->Below(3) != 0) record.key = std::string(input->Text(40));
  if (input->Below(3) != 0) record.value = std::string(input->Text(40));
  while (!input->Empty()) {
    record.headers.emplace_back(input->Text(10), std::nullopt);
    if (input->Below(3) != 0) {
      record.headers.back().second = std::string(input->Text(10));
    }
  }
  std::string line;
  cli::AppendRecordJson(record, false, &line);
  const auto again = cli::ParseRecordJson(line);
  if (!again.ok() || !(*again == record)) Die("a record in JSON is read back");
}

}  // namespace
}  // namespace barnabas::fuzz

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  barnabas::fuzz::FuzzInput input(data, size);
  switch (input.Below(6)) {
    case 0:
      barnabas::fuzz::TryFormat(&input);
      break;
    case 1:
      barnabas::fuzz::TryOffsets(&input);
      break;
    case 2:
      barnabas::fuzz::TryTexts(&input);
      break;
    case 3:
      barnabas::fuzz::TryInput(&input);
      break;
    case 4:
      barnabas::fuzz::TryRecordJson(&input);
      break;
    default:
      barnabas::fuzz::TryJson(&input);
  }
  return 0;
}
