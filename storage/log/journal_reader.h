// Reads the entries of a journal file, in the order in which they were added.
//
// A round is written only after the one before it is durable. An invalid round
// is therefore the torn end, unless a later round follows: then it is damaged,
// and reading continues there. The search covers twice the largest round.
//
// Errors: those of env::FileSystem.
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

// The file "journal-salt". Returns nullopt if it is missing or damaged.
absl::StatusOr<std::optional<uint64_t>> ReadJournalSalt(
    env::FileSystem* files, const std::string& directory);
absl::Status WriteJournalSalt(env::FileSystem* files,
                              const std::string& directory, uint64_t salt);

using JournalVisitor = absl::FunctionRef<void(
    const JournalEntry&, const record::BatchHeader&, std::string_view batch)>;

// Reads the journal of a data directory. Returns a description of the first
// damage, or an empty text. A missing file is damage. So is a file of another
// broker or of another start, whose entries are not visited.
absl::StatusOr<std::string> ReadJournal(env::FileSystem* files,
                                        const std::string& directory,
                                        JournalVisitor visit);

}  // namespace barnabas::log

#endif  // BARNABAS_STORAGE_LOG_JOURNAL_READER_H_
