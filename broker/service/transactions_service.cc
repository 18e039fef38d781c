#include "broker/service/transactions_service.h"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "barnabas/v1/transactions.grpc.pb.h"
#include "broker/coordinator/shard_set.h"
#include "broker/group/join_rules.h"
#include "broker/partition/transaction_calls.h"
#include "broker/requests/topic_lookup.h"
#include "broker/routing/group_rights.h"
#include "broker/routing/group_router.h"
#include "broker/routing/transaction_writer.h"
#include "broker/service/consume_stream.h"
#include "broker/service/grpc_call.h"
#include "broker/transaction/transaction_core.h"
#include "proto/types/error.h"
#include "proto/types/error_proto.h"
#include "proto/types/status_macros.h"

namespace barnabas::broker {
namespace {

// For a Write without a deadline. Only a quota makes it wait so long.
constexpr absl::Duration kWriteCallTimeout = absl::Minutes(10);

using Transactions = v1::Transactions;
using UnaryTransactionCalls = Transactions::WithCallbackMethod_Write<
    Transactions::WithCallbackMethod_AddOffsets<
        Transactions::WithCallbackMethod_EndTransaction<
            Transactions::WithCallbackMethod_ListTransactions<
                Transactions::WithCallbackMethod_DescribeTransaction<
                    Transactions::WithCallbackMethod_AbortTransaction<
                        Transactions::Service>>>>>>;

absl::StatusOr<transaction::Call> CallOfProducer(
    const access::Caller& caller, const image::ClusterImage& image,
    const v1::TransactionRef& named) {
  RETURN_IF_ERROR(transaction::CheckTransactionalId(named.transactional_id()));
  RETURN_IF_ERROR(
      AuthorizeTransaction(caller, image, named.transactional_id()));
  transaction::Call call;
  call.set_transactional_id(named.transactional_id());
  *call.mutable_producer() =
      transaction::IncarnationOf(named.producer_id(), named.producer_epoch());
  return call;
}

// For a request that names a transactional id or a producer id.
template <typename Request>
absl::StatusOr<transaction::Call> CallOfOperator(const Request& request) {
  transaction::Call call;
  if (!request.has_producer_id()) {
    RETURN_IF_ERROR(
        transaction::CheckTransactionalId(request.transactional_id()));
    call.set_transactional_id(request.transactional_id());
    return call;
  }
  const ProducerId producer(request.producer_id());
  if (!IsTransactionalProducer(producer) ||
      CoordinatorOfProducer(producer).value() >= kTransactionPartitions) {
    return MakeError(ErrorCode::kUnknownTransaction,
                     absl::StrCat(producer.value(),
                                  " is not the id of a transactional producer"),
                     "`barnabas txn list`");
  }
  call.mutable_producer()->set_producer_id(producer.value());
  return call;
}

absl::StatusOr<v1::DescribeTransactionResponse> VisibleDescription(
    const access::Rules& rules, const access::Caller& caller,
    v1::DescribeTransactionResponse described) {
  // The request may have named only a producer id.
  RETURN_IF_ERROR(access::CheckUnnamed(
      rules, caller, v1::OPERATION_DESCRIBE,
      access::TransactionalId(described.transaction().transactional_id())));
  EraseEntries(described.mutable_partitions(), [&](const auto& list) {
    return !access::MaySee(rules, caller, access::Topic(list.topic()));
  });
  EraseEntries(described.mutable_groups(), [&](const std::string& group) {
    return !access::MaySee(rules, caller, access::Group(group));
  });
  return described;
}

class TransactionsService final
    : public Transactions::WithRawCallbackMethod_Process<
          UnaryTransactionCalls> {
 public:
  using Reactor = grpc::ServerUnaryReactor;
  using GrpcCall = grpc::CallbackServerContext;

  TransactionsService(const ServiceContext* context, Relay* relay)
      : context_(context),
        relay_(relay),
        streams_(context->metrics->calls()->Own(
            "/barnabas.v1.Transactions/Process")) {}

  Reactor* Write(GrpcCall* call, const v1::WriteRequest* request,
                 v1::WriteResponse* response) override {
    Reactor* const reactor = call->DefaultReactor();
    const std::shared_ptr<rpc::PeerMemoryUsage::Share> held =
        context_->held->Open(call->peer());
    // The request, its batches, and their copy for the leaders.
    held->Add(3 * static_cast<int64_t>(request->ByteSizeLong()));
    context_->writer->Write(
        context_, rpc::CallerOf(*call), *request,
        DeadlineOf(*context_, *call, kWriteCallTimeout),
        [call] { return !call->IsCancelled(); },
        [held, finish = FinishWith(*context_, reactor, response)](
            absl::StatusOr<v1::WriteResponse> result) {
          finish(std::move(result));
        });
    return reactor;
  }

  grpc::ServerBidiReactor<grpc::ByteBuffer, grpc::ByteBuffer>* Process(
      GrpcCall* call) override {
    return StartProcess(
        context_, relay_, streams_, call,
        [context = context_, caller = rpc::CallerOf(*call)](
            const v1::WriteRequest& request, KeepWaiting keep_waiting,
            std::function<void(absl::Status)> done) {
          context->writer->Write(context, caller, request,
                                 absl::InfiniteDuration(),
                                 std::move(keep_waiting),
                                 [done = std::move(done)](const auto& result) {
                                   done(result.status());
                                 });
        });
  }

  Reactor* AddOffsets(GrpcCall* call, const v1::AddOffsetsRequest* request,
                      v1::AddOffsetsResponse* response) override {
    auto routed = CallOfProducer(rpc::CallerOf(*call), context_->table->image(),
                                 request->transaction());
    if (const absl::Status named = group::CheckGroupName(request->group());
        !named.ok())
      routed = named;
    if (routed.ok()) {
      const absl::Status allowed =
          AuthorizeOffsets(rpc::CallerOf(*call), context_->table->image(),
                           request->group(), request->offsets());
      if (!allowed.ok()) routed = allowed;
    }
    if (routed.ok()) {
      *routed->mutable_stage()->mutable_request() = *request;
      routed->mutable_stage()->set_add(true);
    }
    return Route(call, std::move(routed),
                 [](const transaction::Answer&) { return absl::OkStatus(); });
  }

  Reactor* EndTransaction(GrpcCall* call,
                          const v1::EndTransactionRequest* request,
                          v1::EndTransactionResponse* response) override {
    auto routed = CallOfProducer(rpc::CallerOf(*call), context_->table->image(),
                                 request->transaction());
    if (routed.ok()) {
      routed->mutable_end()->set_commit(request->commit());
      routed->mutable_end()->set_await_markers(request->await_visible());
    }
    return Route(call, std::move(routed),
                 [response](const transaction::Answer& answer) {
                   response->set_producer_id(answer.producer().producer_id());
                   response->set_producer_epoch(answer.producer().epoch());
                   response->set_visible(answer.visible());
                   return absl::OkStatus();
                 });
  }

  Reactor* DescribeTransaction(
      GrpcCall* call, const v1::DescribeTransactionRequest* request,
      v1::DescribeTransactionResponse* response) override {
    auto routed = CallOfOperator(*request);
    if (routed.ok()) *routed->mutable_describe() = *request;
    const image::ClusterImage image = context_->table->image();
    if (routed.ok()) {
      const absl::Status allowed =
          request->has_producer_id()
              ? CheckStarted(image)
              : Authorize(rpc::CallerOf(*call), v1::OPERATION_DESCRIBE, image,
                          access::TransactionalId(request->transactional_id()));
      if (!allowed.ok()) routed = allowed;
    }
    return Route(call, std::move(routed),
                 [=](const transaction::Answer& answer) -> absl::Status {
                   ASSIGN_OR_RETURN(
                       *response,
                       VisibleDescription(image.rules(), rpc::CallerOf(*call),
                                          answer.description()));
                   return absl::OkStatus();
                 });
  }

  Reactor* AbortTransaction(GrpcCall* call,
                            const v1::AbortTransactionRequest* request,
                            v1::AbortTransactionResponse* response) override {
    auto routed = CallOfOperator(*request);
    if (routed.ok()) *routed->mutable_abort() = *request;
    return Route(call, std::move(routed),
                 [response](const transaction::Answer& answer) {
                   response->set_aborted(answer.found());
                   return absl::OkStatus();
                 });
  }

  Reactor* ListTransactions(GrpcCall* call,
                            const v1::ListTransactionsRequest* request,
                            v1::ListTransactionsResponse* response) override {
    Reactor* const reactor = call->DefaultReactor();
    const image::ClusterImage image = context_->table->image();
    absl::Status valid = CheckSupported(image, kTransactionState);
    if (!request->after().empty())
      valid.Update(transaction::CheckTransactionalId(request->after()));
    // Listing does not create the topic.
    if (!valid.ok() || image.FindTopic(kTransactionsTopic) == nullptr) {
      reactor->Finish(rpc::ToGrpc(valid));
      return reactor;
    }
    struct Listing {
      int32_t missing = kTransactionPartitions;
      std::map<std::string, v1::TransactionSummary> ids;
    };
    const auto merge = [this, reactor, response,
                        size = transaction::PageSizeOf(*request),
                        listing = std::make_shared<Listing>()](
                           const absl::StatusOr<transaction::Answer>& part) {
      auto& [missing, ids] = *listing;
      if (part.ok()) {
        for (const auto& summary : part->list().transactions())
          ids[summary.transactional_id()] = summary;
        if (part->list().more() || std::ssize(ids) > size)
          response->set_more(true);
        while (std::ssize(ids) > size) ids.erase(std::prev(ids.end()));
      } else {
        *response->add_errors() = ToProto(ForCaller(*context_, part.status()));
      }
      if (--missing > 0) return;
      for (auto& [id, summary] : ids)
        *response->add_transactions() = std::move(summary);
      reactor->Finish(
          rpc::ToGrpc(response->errors_size() == kTransactionPartitions
                          ? ForCaller(*context_, part.status())
                          : absl::OkStatus()));
    };

    transaction::Call part;
    *part.mutable_list()->mutable_request() = *request;
    for (int32_t i = 0; i < kTransactionPartitions; ++i) {
      part.mutable_list()->set_partition(i);
      ListVisible(call, part, transaction::PageSizeOf(*request), {}, merge);
    }
    return reactor;
  }

 private:
  // Reads the pages of one coordinator until `listed` has `size` visible ids.
  void ListVisible(const GrpcCall* call, const transaction::Call& part,
                   int32_t size, const transaction::Answer& listed,
                   const TransactionDone& done) const {
    context_->transactions->Call(
        part, TimeoutOf(*call),
        [=, this](const absl::StatusOr<transaction::Answer>& answer) {
          const image::ClusterImage image = context_->table->image();
          if (!answer.ok() || (!image.rules().enforced() && !listed.has_list()))
            return done(answer);
          const auto& page = answer->list().transactions();
          transaction::Answer sum = listed;
          const bool more = AddVisibleEntries(
              page, size, sum.mutable_list()->mutable_transactions(),
              [&](const v1::TransactionSummary& each) {
                return access::MaySee(
                    image.rules(), rpc::CallerOf(*call),
                    access::TransactionalId(each.transactional_id()));
              });
          sum.mutable_list()->set_more(more);
          if (more || !answer->list().more()) return done(sum);
          transaction::Call next = part;
          next.mutable_list()->mutable_request()->clear_transactions_max();
          next.mutable_list()->mutable_request()->set_after(
              page.rbegin()->transactional_id());
          ListVisible(call, next, size, sum, done);
        });
  }

  absl::Duration TimeoutOf(const GrpcCall& call) const {
    return DeadlineOf(*context_, call, GroupRouter::kPatience) -
           context_->clock->Monotonic();
  }

  // `fill` sets the response.
  template <typename Fill>
  Reactor* Route(GrpcCall* call, absl::StatusOr<transaction::Call> routed,
                 Fill fill) {
    Reactor* const reactor = call->DefaultReactor();
    if (!routed.ok()) {
      reactor->Finish(rpc::ToGrpc(routed.status()));
      return reactor;
    }
    context_->transactions->Call(
        *std::move(routed), TimeoutOf(*call),
        [this, reactor,
         fill](const absl::StatusOr<transaction::Answer>& answer) {
          reactor->Finish(
              rpc::ToGrpc(answer.ok() ? fill(*answer)
                                      : ForCaller(*context_, answer.status())));
        });
    return reactor;
  }

  const ServiceContext* const context_;
  Relay* const relay_;
  rpc::CallSeries* const streams_;
};

}  // namespace

std::unique_ptr<grpc::Service> MakeTransactionsService(
    const ServiceContext* context, Relay* relay) {
  return std::make_unique<TransactionsService>(context, relay);
}

}  // namespace barnabas::broker
