// Recognises the two spellings of a certificate's subject without the
// certificate.
//
// It cannot compare OpenSSL's keywords with Java's numbers for the same types,
// so it serves only explanations. Calls are decided with Identity::alias.
#ifndef BARNABAS_METADATA_ACCESS_SUBJECT_SPELLING_H_
#define BARNABAS_METADATA_ACCESS_SUBJECT_SPELLING_H_

#include <string>

namespace barnabas::access {

// Takes two principals. Returns false for equal ones.
bool LooksLikeAlias(const std::string& one, const std::string& other);

}  // namespace barnabas::access

#endif  // BARNABAS_METADATA_ACCESS_SUBJECT_SPELLING_H_
