#include "tests/sim/balance_operator.h"

#include <glog/logging.h>

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace barnabas::sim {
namespace {

// One new broker may be too small for all replicas that wait.
constexpr int kRepetitionsMax = 3;
constexpr int kHintsMax = 100;
// The largest copies need this time.
constexpr int kMinutesPerHintMax = 180;

// Returns the word that follows `prefix`, or an empty text.
std::string WordAfter(const std::string& prefix, const std::string& text) {
  const size_t found = text.find(prefix);
  if (found == std::string::npos) return "";
  const size_t begin = found + prefix.size();
  return text.substr(begin, text.find_first_of(" ,", begin) - begin);
}

TopicPartition PartitionNamed(const std::string& name,
                              const image::ClusterImage& image) {
  const size_t colon = name.find(':');
  return {image.FindTopic(name.substr(0, colon))->id,
          PartitionIndex(std::stoi(name.substr(colon + 1)))};
}

std::string TextOfAdvice(const v1::HealthFinding& advice) {
  return absl::StrCat(advice.subject(), ": ", advice.message(),
                      "; try: ", advice.hint());
}

}  // namespace

std::vector<v1::HealthFinding> BalanceOperator::ListAdvice() const {
  const v1::CheckHealthResponse health = world_.CheckHealth();
  std::vector<v1::HealthFinding> all;
  for (const v1::HealthFinding& finding : health.findings()) {
    if (finding.kind() == v1::HEALTH_KIND_REPAIR_BLOCKED)
      all.push_back(finding);
  }
  for (const v1::HealthFinding& note : health.notes()) {
    if (!note.subject().starts_with("topic ")) all.push_back(note);
  }
  // The model has neither unclean elections nor keys that spread the load.
  std::erase_if(all, [](const v1::HealthFinding& each) {
    return absl::StrContains(each.message(), "has no leader") ||
           absl::StrContains(each.message(), "the broker is leaving") ||
           absl::StrContains(each.hint(), "more partitions");
  });
  return all;
}

bool BalanceOperator::IsListed(const v1::HealthFinding& advice) const {
  const std::vector<v1::HealthFinding> all = ListAdvice();
  return std::any_of(all.begin(), all.end(), [&](const auto& each) {
    return TextOfAdvice(each) == TextOfAdvice(advice);
  });
}

void BalanceOperator::AddBroker(const std::string& hint) {
  const std::string rack = WordAfter("in rack ", hint);
  world_.AddBroker(rack.empty() ? "rack0" : rack, disk_bytes_);
}

void BalanceOperator::Follow(const v1::HealthFinding& advice) {
  const std::string& hint = advice.hint();
  const auto named_broker = [&] {
    return std::stoi(WordAfter("broker ", TextOfAdvice(advice)));
  };
  if (hint.starts_with("add a broker")) {
    AddBroker(hint);
  } else if (hint.starts_with("delete them")) {
    world_.brokers()[named_broker()].foreign_bytes = 0;
  } else if (hint.starts_with("free or enlarge its disk")) {
    world_.brokers()[named_broker()].disk_bytes *= 2;
  } else if (hint.starts_with("barnabas partition unpin ")) {
    world_.Unpin(PartitionNamed(WordAfter("unpin ", hint), world_.image()));
  } else if (hint.starts_with("if that move cannot end")) {
    world_.Move(PartitionNamed(WordAfter("cancel ", hint), world_.image()), {});
  } else if (hint.starts_with("start them")) {
    for (const auto& [id, broker] : world_.brokers()) {
      if (world_.image().FindBroker(BrokerId(id)) != nullptr) world_.Start(id);
    }
  } else if (absl::StrContains(hint, "a restart ends the pause")) {
    world_.Kill(named_broker());
    world_.Start(named_broker());
  } else {
    CHECK(hint.starts_with("wait"))
        << "the operator can follow each hint: " << TextOfAdvice(advice);
  }
}

std::string BalanceOperator::FollowAllAdvice(
    const std::function<void(const std::string&)>& on_hint) {
  for (int hints = 0; hints < kHintsMax; ++hints) {
    const std::vector<v1::HealthFinding> all = ListAdvice();
    if (all.empty()) return "";
    const v1::HealthFinding& advice = all.front();
    const bool waits = advice.hint().starts_with("wait");
    for (int attempt = 0; IsListed(advice); ++attempt) {
      if (attempt == kRepetitionsMax) return TextOfAdvice(advice);
      on_hint(TextOfAdvice(advice));
      Follow(advice);
      // The plan looks ahead, so only the moves themselves take long.
      for (int minutes = waits ? kMinutesPerHintMax : 10;
           minutes > 0 && IsListed(advice); --minutes)
        world_.Run(absl::Minutes(1));
    }
  }
  const std::vector<v1::HealthFinding> rest = ListAdvice();
  return rest.empty() ? "" : TextOfAdvice(rest.front());
}

}  // namespace barnabas::sim
