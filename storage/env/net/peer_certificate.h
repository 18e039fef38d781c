// PeerCertificate: what identifies the client of a TLS connection. All members
// are empty if the client has sent no certificate.
#ifndef BARNABAS_STORAGE_ENV_NET_PEER_CERTIFICATE_H_
#define BARNABAS_STORAGE_ENV_NET_PEER_CERTIFICATE_H_

#include <string>

namespace barnabas::env {

struct PeerCertificate {
  // The subject (RFC 2253), or else the first URI, or else nothing. With the
  // option `common_name` it is the only common name, unless that contains ':'
  // or '=' like the names of tokens and subjects.
  std::string user = {};
  // If `user` is the subject and Java spells it differently, Java's spelling.
  std::string alias = {};
  // SHA-256, in hexadecimal digits.
  std::string fingerprint = {};
};

}  // namespace barnabas::env

#endif  // BARNABAS_STORAGE_ENV_NET_PEER_CERTIFICATE_H_
