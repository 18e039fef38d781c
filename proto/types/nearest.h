// Finds the known name most similar to a misspelled one.
//
// The result has the smallest edit distance (insertions, deletions, changes,
// swapped neighbours), ignoring case; the first one in case of a tie. A name
// that begins with `name` has the distance 1. The result is empty if the
// distance is above 1 and more than a third of the longer name. The cost is
// proportional to the length of `name` times that of all candidates.
#ifndef BARNABAS_PROTO_TYPES_NEAREST_H_
#define BARNABAS_PROTO_TYPES_NEAREST_H_

#include <string>
#include <string_view>
#include <vector>

namespace barnabas {

std::string NearestName(std::string_view name,
                        const std::vector<std::string>& candidates);

}  // namespace barnabas

#endif  // BARNABAS_PROTO_TYPES_NEAREST_H_
