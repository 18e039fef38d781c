// Reads the entries of a journal file, in the order in which they were added.
//
// A round is written only after the one before it is durable. An invalid round
// is therefore the torn end, unless a later round follows: then it is damaged,
// and reading continues there. The search covers twice the largest round.
//
// Errors: those of env::File.
#ifndef BARNABAS_STORAGE_LOG_JOURNAL_READER_H_
#define BARNABAS_STORAGE_LOG_JOURNAL_READER_H_

#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "storage/env/file.h"
#include "storage/log/journal_format.h"
#include "storage/record/batch_header.h"

namespace barnabas::log {

// Returns nullopt if neither header is valid.
absl::StatusOr<std::optional<JournalHeader>> ReadJournalHeader(
    const env::File& file);

using JournalVisitor = absl::FunctionRef<void(
    const JournalEntry&, const record::BatchHeader&, std::string_view batch)>;

// Returns a description of the first damage, or an empty text.
absl::StatusOr<std::string> ReadJournal(const env::File& file,
                                        JournalVisitor visit);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_JOURNAL_READER_H_
