// Version of this build: the release and, if the build knows it, the source
// revision.
#ifndef BARNABAS_PROTO_TYPES_VERSION_H_
#define BARNABAS_PROTO_TYPES_VERSION_H_

#include <string>

namespace barnabas {

inline constexpr char kVersion[] = "0.2.0";
#ifdef BARNABAS_REVISION
inline constexpr char kRevision[] = BARNABAS_REVISION;
#else
inline constexpr char kRevision[] = "dev";
#endif

// Returns the commit that tools/build has written into this program after
// linking, or else kRevision.
std::string Revision();

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_VERSION_H_
