#include "broker/partition/core/repair_answers.h"

#include <algorithm>

namespace barnabas::replica {

void RepairAnswers::OnBlocked(BrokerId follower, const BlockedLog& log) {
  followers_[follower].log = log;
}

void RepairAnswers::OnNothing(BrokerId follower, Offset begin, Offset resume) {
  followers_[follower].answers[begin].resume = resume;
}

void RepairAnswers::OnMisfit(BrokerId follower, Offset begin) {
  Answer& answer = followers_[follower].answers[begin];
  answer.resume.reset();
  ++answer.misfits;
}

const RepairAnswers::Answer* RepairAnswers::Follower::AnswerAt(
    Offset begin) const {
  const auto found = answers.find(begin);
  if (found == answers.end()) return nullptr;
  const Answer& answer = found->second;
  return answer.resume.has_value() || answer.misfits >= kMisfitsMax ? &answer
                                                                    : nullptr;
}

BlockedLog RepairAnswers::LongestLog() const {
  BlockedLog longest;
  for (const auto& [id, follower] : followers_) {
    if (follower.log.end > longest.end) longest = follower.log;
  }
  return longest;
}

std::vector<OffsetRange> RepairAnswers::Questions(
    const std::vector<DamagedRange>& damage) const {
  const Offset longest = LongestLog().end;
  std::vector<OffsetRange> questions;
  for (const auto& [offsets, claimed_begin] : damage) {
    if (offsets.Empty()) continue;
    // A follower that is less compacted may have many batches in the gap.
    Offset begins[] = {offsets.begin, claimed_begin.value_or(offsets.begin),
                       offsets.Contains(longest) ? longest : offsets.begin};
    std::sort(std::begin(begins), std::end(begins));
    for (const Offset begin : begins) {
      if (questions.empty() || questions.back().begin != begin)
        questions.push_back({begin, offsets.end});
    }
  }
  return questions;
}

OffsetRange RepairAnswers::LostPart(OffsetRange range, Offset longest) const {
  OffsetRange lost{std::clamp(longest, range.begin, range.end), range.end};
  for (const auto& [id, follower] : followers_) {
    const Answer* const answer = follower.AnswerAt(lost.begin);
    if (answer == nullptr) return {lost.begin, lost.begin};
    if (answer->resume > lost.begin) {
      lost.end = std::min(lost.end, *answer->resume);
    } else if (!answer->resume.has_value() && follower.log.end < lost.begin) {
      // The follower may append its copy when it gets here.
      return {lost.begin, lost.begin};
    }
  }
  return lost;
}

std::vector<BrokerId> RepairAnswers::Holders(Offset longest) const {
  std::vector<BrokerId> holders;
  for (const auto& [id, follower] : followers_) {
    const Answer* const answer = follower.AnswerAt(longest);
    if (answer != nullptr && !answer->resume.has_value()) {
      holders.insert(holders.begin(), id);
    } else if (follower.log.end == longest) {
      holders.push_back(id);
    }
  }
  return holders;
}

RepairAnswers::Verdict RepairAnswers::Judge(
    const std::vector<DamagedRange>& damage) const {
  Verdict verdict;
  verdict.longest = LongestLog();
  const Offset longest = verdict.longest.end;
  for (const DamagedRange& range : damage) {
    // Only a follower knows which transactions are open after its batches, so
    // later offsets wait until it is blocked there.
    const bool waits =
        !verdict.kept.empty() && verdict.kept.back().end > longest;
    const OffsetRange lost =
        waits ? OffsetRange{range.offsets.end, range.offsets.end}
              : LostPart(range.offsets, longest);
    if (!lost.Empty()) verdict.lost.push_back(lost);
    for (const OffsetRange kept : {OffsetRange{range.offsets.begin, lost.begin},
                                   OffsetRange{lost.end, range.offsets.end}}) {
      if (!kept.Empty()) verdict.kept.push_back(kept);
    }
  }
  const std::vector<OffsetRange> questions = Questions(damage);
  for (const auto& entry : followers_) {
    const auto is_open = [&entry](OffsetRange question) {
      return entry.second.AnswerAt(question.begin) == nullptr;
    };
    if (std::any_of(questions.begin(), questions.end(), is_open))
      verdict.awaited.push_back(entry.first);
  }
  if (verdict.awaited.empty() && verdict.lost.empty() && !verdict.kept.empty())
    verdict.awaited = Holders(longest);
  return verdict;
}

}  // namespace barnabas::replica
