#include "client/serving/access/guarded_services.h"

#include <google/protobuf/descriptor.h>
#include <grpc/byte_buffer.h>
#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/impl/codegen/server_callback_handlers.h>
#include <grpcpp/server_builder.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "client/rpc/slice_cursor.h"
#include "client/rpc/status_bridge.h"
#include "client/serving/request_size.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"

namespace barnabas::rpc {
namespace {

using grpc::internal::MethodHandler;
using RawReactor = grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>;

// A handler may copy a request, and encode it for a log or for another node.
constexpr int64_t kRequestCopies = 3;

class GuardedMethod;

struct GuardedCall final : grpc::CallbackServerContext {
  access::Caller caller;
  absl::Status refusal;
  const GuardedMethod* method = nullptr;
  // For the request of a call that has only one.
  Reservation memory;
};

// `bytes` may be null.
Pieces PiecesOf(const grpc_byte_buffer* bytes) {
  Pieces pieces;
  if (bytes == nullptr) return pieces;
  const grpc_slice_buffer& slices = bytes->data.raw.slice_buffer;
  for (size_t i = 0; i < slices.count; ++i)
    pieces.emplace_back(
        reinterpret_cast<const char*>(GRPC_SLICE_START_PTR(slices.slices[i])),
        GRPC_SLICE_LENGTH(slices.slices[i]));
  return pieces;
}

// What the methods of a listener share.
struct MethodGuards {
  Admission* admission = nullptr;
  std::shared_ptr<RequestBudget> budget;
  // Whether the calls come from other brokers.
  bool relayed = false;
};

class GuardedCallAllocator final : public grpc::ContextAllocator {
 public:
  grpc::CallbackServerContext* NewCallbackServerContext() override {
    return new GuardedCall;
  }
  grpc::GenericCallbackServerContext* NewGenericCallbackServerContext()
      override {
    return new grpc::GenericCallbackServerContext;
  }
  void Release(grpc::CallbackServerContext* call) override { delete call; }
  void Release(grpc::GenericCallbackServerContext* call) override {
    delete call;
  }
};

// On the wire, a stream that ends at once equals a refused call of any kind.
class RefusedCall final : public RawReactor {
 public:
  static RawReactor* Begin(grpc::CallbackServerContext* call) {
    auto* const reactor = new RefusedCall;
    reactor->Finish(ToGrpc(static_cast<GuardedCall*>(call)->refusal));
    return reactor;
  }

  void OnDone() override { delete this; }
};

class GuardedMethod final : public MethodHandler {
 public:
  GuardedMethod(MethodGuards guards,
                const google::protobuf::MethodDescriptor& method,
                MethodHandler* inner)
      : path_(absl::StrCat("/", method.service()->full_name(), "/",
                           method.name())),
        name_(absl::StrCat(method.service()->name(), "/", method.name())),
        right_(method.options().GetExtension(v1::right)),
        has_request_(!method.client_streaming()),
        prototype_(
            google::protobuf::MessageFactory::generated_factory()->GetPrototype(
                method.input_type())),
        guards_(std::move(guards)),
        inner_(inner) {}

  const char* path() const { return path_.c_str(); }

  // RunHandler gets the bytes as the request.
  void* Deserialize(grpc_call*, grpc_byte_buffer* bytes, grpc::Status*,
                    void**) override {
    return bytes;
  }

  void RunHandler(const HandlerParameter& begun) override {
    auto* const call = static_cast<GuardedCall*>(begun.server_context);
    call->caller.call = name_;
    call->method = this;
    const absl::Status held = HoldWhileWaiting(call, BytesOf(begun));
    if (!held.ok()) return Continue(begun, held);
    guards_.admission->Identify(*call, right_, &call->caller,
                                [this, call, begun](absl::Status status) {
                                  call->memory = nullptr;
                                  if (status.ok())
                                    status = Admit(call, BytesOf(begun));
                                  Continue(begun, status);
                                });
  }

  absl::StatusOr<int64_t> MemoryFor(const Pieces& request) const {
    ASSIGN_OR_RETURN(const int64_t bytes,
                     MeasureRequest(*prototype_->GetDescriptor(), request));
    return kRequestCopies * bytes;
  }

  absl::StatusOr<Reservation> ReserveBytes(const access::Caller& caller,
                                           int64_t bytes) const {
    return guards_.budget->Reserve(
        absl::StrCat(caller.host, " ", caller.principal), bytes,
        guards_.relayed);
  }

 private:
  grpc_byte_buffer* BytesOf(const HandlerParameter& begun) const {
    return has_request_ ? static_cast<grpc_byte_buffer*>(begun.request)
                        : nullptr;
  }

  // A request may wait for the check of a password, or for a quota. Only its
  // host is known until then.
  absl::Status HoldWhileWaiting(GuardedCall* call,
                                grpc_byte_buffer* bytes) const {
    if (bytes == nullptr) return absl::OkStatus();
    const auto length = static_cast<int64_t>(grpc_byte_buffer_length(bytes));
    if (length <= RequestBudget::kSmallBytes) return absl::OkStatus();
    const std::string peer = PlainPeer(call->peer());
    ASSIGN_OR_RETURN(call->memory,
                     guards_.budget->Reserve(peer.substr(0, peer.rfind(':')),
                                             length, guards_.relayed));
    return absl::OkStatus();
  }

  absl::Status Admit(GuardedCall* call, grpc_byte_buffer* bytes) const {
    if (bytes != nullptr) {
      ASSIGN_OR_RETURN(const int64_t needed, MemoryFor(PiecesOf(bytes)));
      ASSIGN_OR_RETURN(call->memory, ReserveBytes(call->caller, needed));
    }
    return guards_.admission->Authorize(right_, ParseForAudit(bytes).get(),
                                        &call->caller);
  }

  // Runs the inner handler, or ends the call with `status`.
  void Continue(const HandlerParameter& begun, const absl::Status& status) {
    auto* const call = static_cast<GuardedCall*>(begun.server_context);
    grpc::Status parsed;
    void* request = nullptr;
    void* holder = nullptr;
    if (!status.ok()) {
      grpc_byte_buffer_destroy(BytesOf(begun));
      call->memory = nullptr;
      call->refusal = status;
    } else if (has_request_) {
      request = inner_->Deserialize(begun.call->call(), BytesOf(begun), &parsed,
                                    &holder);
    }
    (status.ok() ? inner_ : &refusing_)
        ->RunHandler(
            {begun.call, call, request, parsed, holder, begun.call_requester});
  }

  // Returns a copy of an admin request. Only the inner handler can free the
  // message that it has parsed, and it does not run after a refusal.
  std::unique_ptr<google::protobuf::Message> ParseForAudit(
      grpc_byte_buffer* bytes) const {
    if (bytes == nullptr || !(right_.audited() || right_.at_controller()))
      return nullptr;
    std::string text;
    for (const std::string_view piece : PiecesOf(bytes)) text.append(piece);
    std::unique_ptr<google::protobuf::Message> request(prototype_->New());
    return request->ParseFromString(text) ? std::move(request) : nullptr;
  }

  const std::string path_;
  const std::string name_;
  const v1::Right& right_;
  const bool has_request_;
  const google::protobuf::Message* const prototype_;
  const MethodGuards guards_;
  MethodHandler* const inner_;
  grpc::internal::CallbackBidiHandler<grpc::ByteBuffer, grpc::ByteBuffer>
      refusing_{&RefusedCall::Begin};
};

class GuardedService final : public grpc::Service {
 public:
  // Generated services have their methods in the order of the descriptor.
  void Add(const MethodGuards& guards,
           const google::protobuf::MethodDescriptor& method,
           grpc::Service* inner) {
    using Kind = grpc::internal::RpcMethod;
    auto* const handler = new GuardedMethod(
        guards, method, (inner->*&GuardedService::GetHandler)(method.index()));
    AddMethod(new grpc::internal::RpcServiceMethod(
        handler->path(),
        method.client_streaming()   ? Kind::BIDI_STREAMING
        : method.server_streaming() ? Kind::SERVER_STREAMING
                                    : Kind::NORMAL_RPC,
        nullptr));
    MarkMethodCallback(method.index(), handler);
  }
};

}  // namespace

absl::StatusOr<std::unique_ptr<GuardedServices>> GuardedServices::Install(
    Admission::Options options, const std::shared_ptr<RequestBudget>& budget,
    ListenerOptions* listener) {
  const bool relayed = options.broker && options.listener == "peer";
  std::unique_ptr<GuardedServices> guard(
      new GuardedServices(std::move(options)));
  for (ServedService& served : listener->services) {
    if (served.nodes_only) continue;
    const auto* const described =
        google::protobuf::DescriptorPool::generated_pool()->FindServiceByName(
            served.name);
    auto guarded = std::make_unique<GuardedService>();
    for (int i = 0; i < described->method_count(); ++i) {
      const google::protobuf::MethodDescriptor& method = *described->method(i);
      if (!method.options().HasExtension(v1::right) ||
          served.service->has_synchronous_methods()) {
        return MakeError(
            ErrorCode::kInternal,
            method.full_name() +
                " declares no right, or its service has a synchronous method",
            "add the option `right`, and use the callback API");
      }
      guarded->Add({&guard->admission_, budget, relayed}, method,
                   served.service);
    }
    served.service = guard->services_.emplace_back(std::move(guarded)).get();
  }
  listener->extend =
      [other = std::move(listener->extend)](grpc::ServerBuilder* builder) {
        builder->SetContextAllocator(std::make_unique<GuardedCallAllocator>());
        if (other != nullptr) other(builder);
      };
  return guard;
}

const access::Caller& CallerOf(const grpc::CallbackServerContext& call) {
  static const auto* const anonymous = new access::Caller;
  const auto* const guarded = dynamic_cast<const GuardedCall*>(&call);
  return guarded == nullptr ? *anonymous : guarded->caller;
}

absl::StatusOr<int64_t> MemoryForMessage(
    const grpc::CallbackServerContext& call, const grpc::ByteBuffer& message) {
  const auto* const guarded = dynamic_cast<const GuardedCall*>(&call);
  if (guarded == nullptr || guarded->method == nullptr || !message.Valid())
    return 0;
  std::vector<grpc::Slice> slices;
  RETURN_IF_ERROR(FromGrpc(message.Dump(&slices)));
  Pieces pieces;
  for (const grpc::Slice& slice : slices)
    pieces.emplace_back(reinterpret_cast<const char*>(slice.begin()),
                        slice.size());
  return guarded->method->MemoryFor(pieces);
}

absl::StatusOr<Reservation> ReserveForCall(
    const grpc::CallbackServerContext& call, int64_t bytes) {
  const auto* const guarded = dynamic_cast<const GuardedCall*>(&call);
  if (guarded == nullptr || guarded->method == nullptr) return Reservation();
  return guarded->method->ReserveBytes(guarded->caller, bytes);
}

}  // namespace barnabas::rpc
