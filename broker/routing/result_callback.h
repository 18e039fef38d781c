// The callback that gets the response of a call, or its error.
#ifndef BARNABAS_BROKER_ROUTING_RESULT_CALLBACK_H_
#define BARNABAS_BROKER_ROUTING_RESULT_CALLBACK_H_

#include <functional>

#include "absl/status/statusor.h"

namespace barnabas::broker {

template <typename Response>
using ResultCallback = std::function<void(absl::StatusOr<Response>)>;

}  // namespace barnabas::broker

#endif  // BARNABAS_BROKER_ROUTING_RESULT_CALLBACK_H_
