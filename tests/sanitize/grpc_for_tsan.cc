// Informs ThreadSanitizer about the synchronization in gRPC 1.51.
//
// gRPC's locks are Abseil's, which absl_for_tsan.cc describes. This file adds
// the order that gRPC establishes with atomic operations. gRPC calls its own
// functions through the dynamic linker, so it also uses these replacements.

#include <grpc/byte_buffer.h>
#include <grpc/grpc.h>
#include <grpc/slice.h>
#include <grpcpp/impl/codegen/server_callback_handlers.h>
#include <grpcpp/server.h>
#include <grpcpp/support/byte_buffer.h>
#include <grpcpp/support/server_callback.h>
#include <openssl/ssl.h>

#include <atomic>
#include <cstddef>
#include <cstdint>

#include "tests/sanitize/interposition.h"

using barnabas::sanitize::Real;

namespace grpc_core {

// Completion queues, combiners and work serializers pass their work to other
// threads through this queue. Its header is not installed.
class MultiProducerSingleConsumerQueue {
 public:
  struct Node;
  bool Push(Node* node);
  Node* PopAndCheckEnd(bool* empty);
};

bool MultiProducerSingleConsumerQueue::Push(Node* node) {
  static auto* const real = Real<bool(void*, Node*)>(
      "_ZN9grpc_core32MultiProducerSingleConsumerQueue4PushEPNS0_4NodeE");
  __tsan_release(node);
  return real(this, node);
}

auto MultiProducerSingleConsumerQueue::PopAndCheckEnd(bool* empty) -> Node* {
  static auto* const real = Real<Node*(void*, bool*)>(
      "_ZN9grpc_core32MultiProducerSingleConsumerQueue14PopAndCheckEndEPb");
  Node* const node = real(this, empty);
  if (node != nullptr) __tsan_acquire(node);
  return node;
}

}  // namespace grpc_core

namespace {

// A tag may be a small number, but ThreadSanitizer needs an address. The queue
// stands for such a tag.
void* AddressOfTag(grpc_completion_queue* queue, void* tag) {
  return reinterpret_cast<uintptr_t>(tag) < 65536 ? queue : tag;
}

// Returns null for an inlined or static slice, whose pointer is 0 or 1. The
// count is the first member of grpc_slice_refcount.
std::atomic<size_t>* ReferencesOf(const grpc_slice& slice) {
  if (reinterpret_cast<uintptr_t>(slice.refcount) <= 1) return nullptr;
  return reinterpret_cast<std::atomic<size_t>*>(slice.refcount);
}

}  // namespace

// The start of an operation precedes the delivery of its tag. The callback API
// also gets its tags from a queue, so StartRead precedes OnReadDone.
bool grpc_cq_begin_op(grpc_completion_queue* queue, void* tag) {
  static auto* const real = Real<decltype(grpc_cq_begin_op)>(
      "_Z16grpc_cq_begin_opP21grpc_completion_queuePv");
  __tsan_release(AddressOfTag(queue, tag));
  return real(queue, tag);
}

grpc_event grpc_completion_queue_next(grpc_completion_queue* cq,
                                      gpr_timespec deadline, void* reserved) {
  static auto* const real =
      Real<decltype(grpc_completion_queue_next)>(__func__);
  const grpc_event event = real(cq, deadline, reserved);
  if (event.type == GRPC_OP_COMPLETE)
    __tsan_acquire(AddressOfTag(cq, event.tag));
  return event;
}

// Each use of a slice precedes the release of its memory. This function drops
// all references but the last one itself, so that ThreadSanitizer sees them.
void grpc_slice_unref(grpc_slice s) {
  static auto* const real = Real<decltype(grpc_slice_unref)>(__func__);
  if (std::atomic<size_t>* const references = ReferencesOf(s)) {
    for (size_t count = references->load(); count > 1;) {
      if (references->compare_exchange_weak(count, count - 1)) return;
    }
  }
  real(s);
}

void grpc_byte_buffer_destroy(grpc_byte_buffer* bb) {
  static auto* const real = Real<decltype(grpc_byte_buffer_destroy)>(__func__);
  for (size_t i = 0; bb != nullptr && i < bb->data.raw.slice_buffer.count;
       ++i) {
    if (auto* const references =
            ReferencesOf(bb->data.raw.slice_buffer.slices[i]))
      __tsan_release(references);
  }
  real(bb);
}

grpc_slice grpc_slice_new_with_user_data(void* p, size_t len,
                                         void (*destroy)(void*),
                                         void* user_data) {
  static auto* const real =
      Real<decltype(grpc_slice_new_with_user_data)>(__func__);
  struct Owner {
    void (*destroy)(void*);
    void* user_data;
    void* references = nullptr;

    static void Destroy(void* argument) {
      __tsan_acquire(argument);
      const auto* const self = static_cast<Owner*>(argument);
      __tsan_acquire(self->references);
      self->destroy(self->user_data);
      delete self;
    }
  };
  auto* const owner = new Owner{destroy, user_data};
  const grpc_slice slice = real(p, len, &Owner::Destroy, owner);
  owner->references = ReferencesOf(slice);
  __tsan_release(owner);
  return slice;
}

namespace grpc::internal {

// These instrumented copies replace the library's handlers of generic calls and
// of the health service, so that their reference counts are visible.
template class CallbackUnaryHandler<ByteBuffer, ByteBuffer>;
template class CallbackServerStreamingHandler<ByteBuffer, ByteBuffer>;
template class CallbackBidiHandler<ByteBuffer, ByteBuffer>;

// All reactions of a call precede OnDone. Inline code counts most of them, but
// the library counts the end of OnCancel.
void ServerCallbackCall::ScheduleOnDone(bool inline_ondone) {
  static auto* const real = Real<void(void*, bool)>(
      "_ZN4grpc8internal18ServerCallbackCall14ScheduleOnDoneEb");
  __tsan_acquire(&callbacks_outstanding_);
  real(this, inline_ondone);
}

void ServerCallbackCall::CallOnCancel(ServerReactor* reactor) {
  static auto* const real = Real<void(void*, ServerReactor*)>(
      "_ZN4grpc8internal18ServerCallbackCall12CallOnCancelEPNS0_"
      "13ServerReactorE");
  class Proxy final : public ServerReactor {
   public:
    Proxy(ServerReactor* inner, void* count) : inner_(inner), count_(count) {}

    bool InternalInlineable() override { return inner_->InternalInlineable(); }
    void OnDone() override { inner_->OnDone(); }
    void OnCancel() override {
      inner_->OnCancel();
      __tsan_release(count_);
      delete this;
    }

   private:
    ServerReactor* const inner_;
    void* const count_;
  };
  // The creation of the reactor precedes OnCancel.
  __tsan_acquire(&on_cancel_conditions_remaining_);
  real(this, new Proxy(reactor, &callbacks_outstanding_));
}

}  // namespace grpc::internal

// Each call holds a reference to its server, and Shutdown waits for all of
// them. The end of each call therefore precedes the return from Shutdown.
void grpc::Server::UnrefWithPossibleNotify() {
  static auto* const real =
      Real<void(void*)>("_ZN4grpc6Server23UnrefWithPossibleNotifyEv");
  __tsan_release(&shutdown_refs_outstanding_);
  real(this);
}

void grpc::Server::UnrefAndWaitLocked() {
  static auto* const real =
      Real<void(void*)>("_ZN4grpc6Server18UnrefAndWaitLockedEv");
  real(this);
  __tsan_acquire(&shutdown_refs_outstanding_);
}

// gRPC frees a TLS session with the last reference to its endpoint. Each read
// and write holds a reference, so its callbacks precede those of SSL_free.
int SSL_read(SSL* ssl, void* buf, int num) {
  static auto* const real = Real<decltype(SSL_read)>(__func__);
  const int result = real(ssl, buf, num);
  __tsan_release(ssl);
  return result;
}

int SSL_write(SSL* ssl, const void* buf, int num) {
  static auto* const real = Real<decltype(SSL_write)>(__func__);
  const int result = real(ssl, buf, num);
  __tsan_release(ssl);
  return result;
}

void SSL_free(SSL* ssl) {
  static auto* const real = Real<decltype(SSL_free)>(__func__);
  if (ssl != nullptr) __tsan_acquire(ssl);
  real(ssl);
}
