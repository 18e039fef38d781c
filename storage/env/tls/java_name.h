// Spells a distinguished name like X500Principal.getName() of Java, from which
// Kafka takes the principal of a certificate.
//
// OpenSSL also follows RFC 2253, but it has more keywords, escapes fewer
// characters, and reverses the attributes that '+' joins. Thread-safe.
#ifndef BARNABAS_STORAGE_ENV_TLS_JAVA_NAME_H_
#define BARNABAS_STORAGE_ENV_TLS_JAVA_NAME_H_

#include <openssl/x509.h>

#include <string>

namespace barnabas::tls {

std::string JavaNameText(const X509_NAME* name);

}  // namespace barnabas::tls

#endif  // BARNABAS_STORAGE_ENV_TLS_JAVA_NAME_H_
