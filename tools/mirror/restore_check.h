// Protects a copy from a source that was restored from a backup (M8).
//
// A restored log can begin at its former end, which looks like a trim. But a
// restore also raises all leader epochs by kRecoveryEpochMargin. The check
// compares the epochs with the accepted epoch of the topic. Without one, as
// below level 18, it uses the epoch of each partition's last batch.
//
//   epochs    the copy has offsets that the source lacks    result
//   similar   not compared                                  trusted
//   far off   no                                            epoch accepted
//   far off   yes                                           topic stopped
//   far off   unknown                                       error; try again
//
// The functions block, and any thread may call them.
#ifndef BARNABAS_TOOLS_MIRROR_RESTORE_CHECK_H_
#define BARNABAS_TOOLS_MIRROR_RESTORE_CHECK_H_

#include <cstdint>
#include <map>
#include <string>

#include "absl/status/status.h"
#include "tools/mirror/link.h"

namespace barnabas::mirror {

// Returns -1 if the source reports no leader epochs.
int32_t HighestEpochOf(const SourceTopic& topic);
// Whether only a restore explains the difference of two leader epochs.
bool IsRestoreBetween(int32_t earlier, int32_t later);

// Applies the table above to the topics whose original is in `found`. Returns
// an error for each topic that is not trusted. The result holds only for
// answers of the leaders and epochs in `found`.
std::map<std::string, absl::Status> CheckRestores(const Link& link,
                                                  const CopiedTopics& topics,
                                                  const SourceTopics& found);

// Works like SourceEnds, but fails for a topic that is not trusted.
TopicEnds TrustedEnds(const Link& link, const CopiedTopics& topics,
                      Bound bound);

// Fails while a restore has stopped a topic, until the operator decides.
absl::Status CheckNoStopByRestore(const v1::DescribedMirror& mirror);
// Fails unless all topics of the mirror are trusted. Call it after reading
// settings, rules or offsets from the source, and before storing them.
absl::Status CheckSourceTrusted(const Link& link);

// Resumes stopped topics, and lets runners delete the records that the restored
// source lacks. It reports these offsets to the host. A topic that has diverged
// stays stopped, and gives LOG_TRUNCATED after the others have resumed.
absl::Status AcceptRecordLoss(const Link& link, const CopiedTopics& topics,
                              bool dry_run);

}  // namespace barnabas::mirror

#endif  // BARNABAS_TOOLS_MIRROR_RESTORE_CHECK_H_
