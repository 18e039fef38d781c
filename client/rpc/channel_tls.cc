#include "client/rpc/channel_tls.h"

#include <grpc/grpc.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/client_interceptor.h>

#include <map>
#include <utility>
#include <vector>

#include "absl/synchronization/mutex.h"

namespace barnabas::rpc {

struct ChannelTls::OpenCalls {
  absl::Mutex mutex;
  // The trust epoch of each call. The map holds a reference to the call.
  std::map<grpc_call*, int64_t> epochs ABSL_GUARDED_BY(mutex);
};

// Keeps one call in OpenCalls, from its start until its context is destroyed.
class ChannelTls::CallTracker final : public grpc::experimental::Interceptor {
 public:
  CallTracker(std::shared_ptr<OpenCalls> calls, int64_t epoch,
              grpc::ClientContext* context)
      : calls_(std::move(calls)), epoch_(epoch), context_(context) {}
  ~CallTracker() override {
    if (call_ == nullptr) return;
    {
      absl::MutexLock lock(&calls_->mutex);
      calls_->epochs.erase(call_);
    }
    grpc_call_unref(call_);
  }

  void Intercept(grpc::experimental::InterceptorBatchMethods* batch) override {
    using Hook = grpc::experimental::InterceptionHookPoints;
    if (batch->QueryInterceptionHookPoint(Hook::PRE_SEND_INITIAL_METADATA)) {
      call_ = context_->c_call();
      grpc_call_ref(call_);
      absl::MutexLock lock(&calls_->mutex);
      calls_->epochs[call_] = epoch_;
    }
    batch->Proceed();
  }

 private:
  const std::shared_ptr<OpenCalls> calls_;
  const int64_t epoch_;
  grpc::ClientContext* const context_;
  grpc_call* call_ = nullptr;
};

class ChannelTls::CallTrackers final
    : public grpc::experimental::ClientInterceptorFactoryInterface {
 public:
  CallTrackers(std::shared_ptr<OpenCalls> calls, int64_t epoch)
      : calls_(std::move(calls)), epoch_(epoch) {}

  grpc::experimental::Interceptor* CreateClientInterceptor(
      grpc::experimental::ClientRpcInfo* call) override {
    return new CallTracker(calls_, epoch_, call->client_context());
  }

 private:
  const std::shared_ptr<OpenCalls> calls_;
  const int64_t epoch_;
};

ChannelTls::ChannelTls(Owner owner,
                       std::shared_ptr<tls::CertificateSource> source,
                       std::string server_name)
    : owner_(owner),
      source_(std::move(source)),
      server_name_(std::move(server_name)),
      calls_(std::make_shared<OpenCalls>()) {}

std::shared_ptr<const tls::Credentials> ChannelTls::Current(bool connecting) {
  if (connecting && owner_ == Owner::kClient) source_->Reload(clock_.Wall());
  return source_->current();
}

std::shared_ptr<grpc::Channel> ChannelTls::MakeChannel(
    const std::string& endpoint, const tls::Credentials& credentials,
    grpc::ChannelArguments arguments) {
  if (!server_name_.empty()) arguments.SetSslTargetNameOverride(server_name_);
  std::vector<
      std::unique_ptr<grpc::experimental::ClientInterceptorFactoryInterface>>
      interceptors;
  if (owner_ == Owner::kNode) {
    interceptors.push_back(
        std::make_unique<CallTrackers>(calls_, credentials.trust_epoch));
  }
  return grpc::experimental::CreateCustomChannelWithInterceptors(
      endpoint,
      grpc::SslCredentials({.pem_root_certs = credentials.cas.text,
                            .pem_private_key = credentials.key.text,
                            .pem_cert_chain = credentials.chain.text}),
      arguments, std::move(interceptors));
}

void ChannelTls::EndUntrustedCalls() {
  const int64_t trusted = source_->current()->trust_epoch;
  std::vector<grpc_call*> untrusted;
  {
    absl::MutexLock lock(&calls_->mutex);
    for (const auto& [call, epoch] : calls_->epochs) {
      if (epoch >= trusted) continue;
      grpc_call_ref(call);
      untrusted.push_back(call);
    }
  }
  for (grpc_call* call : untrusted) {
    grpc_call_cancel_with_status(call, GRPC_STATUS_UNAVAILABLE,
                                 "a CA was removed, so the node connects again",
                                 nullptr);
    grpc_call_unref(call);
  }
}

}  // namespace barnabas::rpc
