// Meaning: what a schema says, independently of the library that printed it.
//
// Clients send a schema as their own library prints it, so its fingerprint may
// differ from the stored one. A meaning is never stored, so it may change from
// one version of Barnabas to the next.
#ifndef BARNABAS_METADATA_SCHEMA_MEANING_H_
#define BARNABAS_METADATA_SCHEMA_MEANING_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "barnabas/v1/schemas.pb.h"

namespace barnabas::schema {

struct Meaning {
  struct Option {
    // The hashes of the element with the option's name, and of the value. They
    // are valid only in this process.
    size_t key = 0;
    size_t value = 0;
    // Whether some clients leave it out when they print the schema.
    bool may_be_omitted = false;
    // Whether no import defines it. It then has no form in the other format.
    bool undefined = false;
  };

  // Everything but the options, with the types that the schema uses from its
  // references.
  std::string structure;
  // The options of Protobuf, sorted by key.
  std::vector<Option> options = {};
  v1::SchemaFormat format = v1::SCHEMA_FORMAT_UNSPECIFIED;
};

// Returns 0 if both mean the same. Otherwise it returns the number of options
// that only one side has, if a lookup may ignore all of them. It may ignore an
// option that the stored schema lacks, and one that a client may have omitted.
std::optional<int> CountDifferences(const Meaning& sent, const Meaning& stored);

}  // namespace barnabas::schema

#endif  // BARNABAS_METADATA_SCHEMA_MEANING_H_
