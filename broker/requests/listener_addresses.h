// Gives a client the addresses of the listener that it has called.
//
// Inside a broker, errors name the client or peer listener of a leader. A
// client of the external listener cannot reach that, so the services convert
// every error that may name a leader. For a broker without an external
// listener, the client listener remains. Thread-safe.
#ifndef BARNABAS_BROKER_REQUESTS_LISTENER_ADDRESSES_H_
#define BARNABAS_BROKER_REQUESTS_LISTENER_ADDRESSES_H_

#include <string>

#include "absl/status/status.h"
#include "barnabas/v1/discovery.pb.h"
#include "broker/requests/broker_context.h"

namespace barnabas::broker {

absl::Status ForCaller(const BrokerContext& context, absl::Status error);

// Clients look for the endpoint named "client", so the called listener gets
// this name.
void NameAsClientEndpoints(
    const std::string& listener,
    google::protobuf::RepeatedPtrField<v1::BrokerInfo>* brokers);

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_REQUESTS_LISTENER_ADDRESSES_H_
