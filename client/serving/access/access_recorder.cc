#include "client/serving/access/access_recorder.h"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "metadata/access/principal.h"
#include "proto/types/text.h"

namespace barnabas::rpc {
namespace {

constexpr absl::Duration kAllowedPeriod = absl::Hours(1);
constexpr absl::Duration kFailurePeriod = absl::Minutes(1);

env::Counter* LoginCounter(env::Registry* registry, const char* outcome) {
  return registry->AddCounter(
      "barnabas_logins_total",
      "Checks of credentials: one for each SASL login, and for each gRPC call "
      "that has a password or token or lacks a required one.",
      {{"outcome", outcome}});
}

env::Counter* DenialCounter(env::Registry* registry, const char* outcome) {
  return registry->AddCounter("barnabas_access_denials_total",
                              "Operations that the access rules do not allow.",
                              {{"outcome", outcome}});
}

}  // namespace

class AccessRecorder::CachingSession final : public access::Session {
 public:
  explicit CachingSession(AccessRecorder* recorder) : recorder_(recorder) {}

  bool HasAllowed(const Event& event) override {
    absl::MutexLock lock(&mutex_);
    if (!IsCurrent(event)) return false;
    const auto found = allowed_.find(AsAbsl(event.resource.name));
    return found != allowed_.end() && (found->second & BitOf(event)) != 0;
  }

  void Record(const Event& event, const access::Decision& decision,
              bool refused) override {
    recorder_->Record(event, decision, refused);
    // A change gives one line, although several steps check it.
    const bool settled =
        decision.allowed || (!refused && event.caller.change.has_value());
    if (!settled || event.resource.name.size() > access::kNameBytesMax) return;
    absl::MutexLock lock(&mutex_);
    if (!IsCurrent(event) || allowed_.size() >= kNamesMax) {
      allowed_.clear();
      rules_ = event.rules.shared_from_this();
      until_ = recorder_->deps_.clock->Monotonic() + kFailurePeriod;
    }
    allowed_[AsAbsl(event.resource.name)] |= BitOf(event);
  }

 private:
  static constexpr size_t kNamesMax = 256;

  // Four types of resource are checked, and there are 16 operations.
  static uint64_t BitOf(const Event& event) {
    return uint64_t{1} << (event.resource.type % 4 * 16 + event.operation);
  }

  bool IsCurrent(const Event& event) const
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return rules_.get() == &event.rules &&
           recorder_->deps_.clock->Monotonic() < until_;
  }

  AccessRecorder* const recorder_;

  absl::Mutex mutex_;
  std::shared_ptr<const access::Rules> rules_ ABSL_GUARDED_BY(mutex_);
  // The cache ends, so that long streams also give their hourly lines.
  absl::Duration until_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<std::string, uint64_t> allowed_ ABSL_GUARDED_BY(mutex_);
};

AccessRecorder::AccessRecorder(const Deps& deps,
                               std::unique_ptr<env::AuditLog> log)
    : deps_(deps),
      since_ms_(deps.clock->WallMs()),
      log_(std::move(log)),
      logins_(LoginCounter(deps.registry, "succeeded")),
      failed_logins_(LoginCounter(deps.registry, "failed")),
      refused_(DenialCounter(deps.registry, "refused")),
      observed_(DenialCounter(deps.registry, "would_refuse")) {
  deps.registry->AddCounterFunction(
      "barnabas_audit_dropped_lines_total",
      "Audit lines that could not be queued or written.", {},
      [this] { return static_cast<double>(log_->dropped()); });
}

AccessRecorder::~AccessRecorder() {
  for (const auto& [key, line] : failures_) {
    if (line.count > 0) log_->Write(line);
  }
}

std::shared_ptr<access::Session> AccessRecorder::NewSession() {
  return std::make_shared<CachingSession>(this);
}

env::AuditLine AccessRecorder::LineOf(const char* event,
                                      const access::Caller& caller) const {
  return {.time = deps_.clock->Wall(),
          .event = event,
          .principal = caller.principal,
          .address = caller.host,
          .call = caller.call,
          .request_id = caller.request_id};
}

void AccessRecorder::OnLogin(const access::Caller& caller,
                             const absl::Status& result) {
  if (result.ok()) return logins_->Increment();
  failed_logins_->Increment();
  env::AuditLine line = LineOf("login", caller);
  line.outcome = "failed";
  if (const auto user = access::TriedUserOf(result))
    line.resource = "user/" + *user;
  line.detail =
      AsStd(result.message()).substr(0, env::AuditLog::kFieldBytesMax);
  WriteFailure(std::move(line));
}

void AccessRecorder::OnRefused(const access::Caller& caller,
                               const absl::Status& why) {
  refused_->Increment();
  env::AuditLine line = LineOf("access", caller);
  line.outcome = "refused";
  line.rule = AsStd(why.message());
  WriteFailure(std::move(line));
}

void AccessRecorder::Record(const access::Session::Event& event,
                            const access::Decision& decision, bool refused) {
  const access::Caller& caller = event.caller;
  const bool off = event.rules.mode == v1::AUTHORIZATION_MODE_OFF;
  const bool changes = !refused && caller.change.has_value() &&
                       event.operation != v1::OPERATION_DESCRIBE;
  const std::string key = absl::StrCat(
      caller.principal, "\n", event.operation, " ", event.resource.type,
      AsAbsl(event.resource.name.substr(0, access::kNameBytesMax + 1)));
  if (!changes && !refused && (off || (decision.allowed && !IsDue(key))))
    return;
  env::AuditLine line = LineOf("access", caller);
  line.operation = access::TextOf(event.operation);
  line.resource = access::TextOf(event.resource);
  line.rule = off && !refused ? "authorization is off"
                              : access::ReasonOf(caller, decision);
  if (refused || (!off && !decision.allowed)) {
    (refused ? refused_ : observed_)->Increment();
    line.outcome = refused ? "refused" : "would_refuse";
    CountDenial(key, event);
    WriteFailure(line);
    if (!changes) return;
  }
  line.outcome = "allowed";
  if (changes) {
    line.event = "change";
    line.detail = *caller.change;
  }
  log_->Write(line);
}

bool AccessRecorder::IsDue(const std::string& key) {
  const absl::Duration now = deps_.clock->Monotonic();
  absl::MutexLock lock(&mutex_);
  if (allowed_.size() >= 10 * kEntriesMax) allowed_.clear();
  const auto [entry, added] = allowed_.try_emplace(key, now);
  if (!added && now - entry->second < kAllowedPeriod) return false;
  entry->second = now;
  return true;
}

void AccessRecorder::CountDenial(const std::string& key,
                                 const access::Session::Event& event) {
  // No ACL can have such a name.
  if (!access::CheckName("", event.resource.name).ok() ||
      event.resource.name == "*")
    return;
  absl::MutexLock lock(&mutex_);
  if (!denials_.contains(key) &&
      (denials_.size() >= kEntriesMax ||
       denial_shares_[event.caller.principal] >= kEntriesPerPrincipalMax)) {
    ++uncounted_;
    return;
  }
  auto& [who, denial] = denials_[key];
  // The latest caller shows whether the rules still refuse it.
  who = static_cast<const access::Identity&>(event.caller);
  denial.set_count(denial.count() + 1);
  if (denial.count() > 1) return;
  ++denial_shares_[who.principal];
  denial.set_principal(who.principal);
  denial.set_host(who.host);
  denial.set_call(event.caller.call);
  denial.set_operation(event.operation);
  denial.set_resource_type(event.resource.type);
  denial.set_name(std::string(event.resource.name));
}

v1::ListDenialsResponse AccessRecorder::ListDenials(
    const access::Rules& rules) {
  v1::ListDenialsResponse response;
  response.set_node_id(deps_.node);
  response.set_since_ms(since_ms_);
  absl::MutexLock lock(&mutex_);
  std::erase_if(denials_, [&](const auto& entry) {
    const auto& [who, denial] = entry.second;
    const access::Decision decision =
        access::Decide(rules, who, denial.operation(),
                       {denial.resource_type(), denial.name()});
    if (decision.allowed || decision.blocked ||
        (denial.operation() == v1::OPERATION_IDEMPOTENT_WRITE &&
         access::DecideWriteSomeTopic(rules, who).allowed))
      return true;
    v1::Denial& listed = *response.add_denials() = denial;
    if (decision.acl != nullptr)
      *listed.mutable_deny() = access::ToMessage(*decision.acl);
    return false;
  });
  denial_shares_.clear();
  for (const v1::Denial& denial : response.denials())
    ++denial_shares_[denial.principal()];
  response.set_dropped(uncounted_);
  return response;
}

void AccessRecorder::WriteFailure(env::AuditLine line) {
  const auto key_of = [&line] {
    return absl::StrJoin({line.principal, line.address, line.operation,
                          line.resource, line.outcome, line.rule, line.detail},
                         "\n");
  };
  absl::MutexLock lock(&mutex_);
  const auto share = failure_shares_.find(line.principal);
  if (share != failure_shares_.end() &&
      share->second >= kEntriesPerPrincipalMax &&
      !failures_.contains(key_of())) {
    line.address = line.resource = line.rule = "";
    line.detail = "further failures of this principal";
  }
  const std::string key = key_of();
  if (const auto found = failures_.find(key); found != failures_.end()) {
    line.count = *found->second.count + 1;
    found->second = std::move(line);
    return;
  }
  if (failures_.size() >= kEntriesMax) return log_->CountDropped();
  if (failures_.empty())
    deps_.timers->After(kFailurePeriod, [this] { WriteRepetitions(); });
  line.count = 1;
  log_->Write(line);
  failures_[key].count = 0;
  ++failure_shares_[line.principal];
}

void AccessRecorder::WriteRepetitions() {
  absl::MutexLock lock(&mutex_);
  std::erase_if(failures_,
                [](const auto& entry) { return entry.second.count == 0; });
  failure_shares_.clear();
  for (auto& [key, line] : failures_) {
    ++failure_shares_[line.principal];
    log_->Write(line);
    line.count = 0;
  }
  if (!failures_.empty())
    deps_.timers->After(kFailurePeriod, [this] { WriteRepetitions(); });
}

}  // namespace barnabas::rpc
