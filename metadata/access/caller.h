// Caller: who has sent a request, independent of its protocol.
//
// A listener builds it once for a call or stream, and passes it to everything
// that finds a topic, reaches a group or forwards a call. Nothing is refused
// because of it; there are no access rules.
#ifndef BARNABAS_METADATA_ACCESS_CALLER_H_
#define BARNABAS_METADATA_ACCESS_CALLER_H_

#include <cstdint>
#include <string>

namespace barnabas::access {

struct Caller {
  // The name of the listener. Empty for the work of the node itself.
  std::string listener = {};
  // The IP address, without brackets and port.
  std::string host = {};
  // The common name of the certificate. Empty for an anonymous caller.
  std::string principal = {};
  // A broker numbers the connections of Kafka's clients from 1. Otherwise 0.
  uint64_t connection = 0;
};

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_CALLER_H_
