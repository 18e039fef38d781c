#include "client/serving/health_service.h"

#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/rpc/frame_codec.h"
#include "client/rpc/status_bridge.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::rpc {
namespace {

absl::StatusOr<std::string> CheckedServiceOf(const grpc::ByteBuffer& bytes) {
  if (bytes.Length() > HealthService::kRequestBytesMax) {
    return MakeError(ErrorCode::kMessageTooLarge,
                     absl::StrCat("a health check may have ",
                                  HealthService::kRequestBytesMax, " bytes"),
                     "send only the name of a service");
  }
  grpc::health::v1::HealthCheckRequest request;
  RETURN_IF_ERROR(ReadMessage(bytes, &request));
  return request.service();
}

}  // namespace

// Writes the newest state whenever it differs from the one written last.
class HealthService::Watcher final
    : public grpc::ServerWriteReactor<grpc::ByteBuffer> {
 public:
  Watcher(HealthService* service, const absl::StatusOr<std::string>& name)
      : service_(service), name_(name.value_or("")), end_(name.status()) {
    absl::MutexLock lock(&service_->mutex_);
    service_->watchers_.insert(this);
    Advance();
  }

  void Advance() {
    service_->mutex_.AssertHeld();
    if (busy_) return;
    const Response state = service_->StateOf(name_);
    if (end_.ok() && state.status() == written_) return;
    busy_ = true;
    if (!end_.ok()) return Finish(ToGrpc(end_));
    written_ = state.status();
    message_ = WriteMessage(state);
    StartWrite(&message_);
  }

  void OnWriteDone(bool ok) override {
    absl::MutexLock lock(&service_->mutex_);
    busy_ = false;
    if (!ok) end_ = absl::CancelledError();
    Advance();
  }

  void OnCancel() override {
    absl::MutexLock lock(&service_->mutex_);
    end_ = absl::CancelledError();
    Advance();
  }

  void OnDone() override {
    {
      absl::MutexLock lock(&service_->mutex_);
      service_->watchers_.erase(this);
    }
    delete this;
  }

 private:
  HealthService* const service_;
  const std::string name_;

  // The mutex of the service guards these.
  absl::Status end_;
  // True during a write, and after Finish.
  bool busy_ = false;
  Response::ServingStatus written_ = Response::UNKNOWN;
  grpc::ByteBuffer message_;
};

void HealthService::SetServingStatus(const std::string& name, bool serving) {
  absl::MutexLock lock(&mutex_);
  serving_[name] = serving;
  for (Watcher* const watcher : watchers_) watcher->Advance();
}

void HealthService::SetServingStatus(bool serving) {
  absl::MutexLock lock(&mutex_);
  for (auto& [name, state] : serving_) state = serving;
  for (Watcher* const watcher : watchers_) watcher->Advance();
}

HealthService::Response HealthService::StateOf(const std::string& name) const {
  const auto found = serving_.find(name);
  Response state;
  state.set_status(found == serving_.end() ? Response::SERVICE_UNKNOWN
                   : found->second         ? Response::SERVING
                                           : Response::NOT_SERVING);
  return state;
}

grpc::ServerUnaryReactor* HealthService::Check(
    grpc::CallbackServerContext* call, const grpc::ByteBuffer* request,
    grpc::ByteBuffer* response) {
  const absl::StatusOr<std::string> name = CheckedServiceOf(*request);
  grpc::Status status = ToGrpc(name.status());
  if (name.ok()) {
    absl::MutexLock lock(&mutex_);
    *response = WriteMessage(StateOf(*name));
    if (!serving_.contains(*name))
      status = {grpc::StatusCode::NOT_FOUND, "service name unknown"};
  }
  grpc::ServerUnaryReactor* const reactor = call->DefaultReactor();
  reactor->Finish(std::move(status));
  return reactor;
}

grpc::ServerWriteReactor<grpc::ByteBuffer>* HealthService::Watch(
    grpc::CallbackServerContext*, const grpc::ByteBuffer* request) {
  return new Watcher(this, CheckedServiceOf(*request));
}

}  // namespace barnabas::rpc
