#include "proto/types/version.h"

#include <algorithm>
#include <cstddef>
#include <string_view>

namespace barnabas {
namespace {

// The text "@(#)barnabas VERSION REVISION", filled up with zeros.
// tools/lib/stamp.py finds it in the file of a program.
struct VersionStamp {
  static constexpr size_t kBytes = 96;

  constexpr VersionStamp() {
    char* end = text;
    for (const std::string_view part :
         {"@(#)barnabas ", kVersion, " ", kRevision}) {
      end = std::copy(part.begin(), part.end(), end);
    }
  }

  char text[kBytes] = {};
};

// The compiler must not assume that it knows the text.
constinit const volatile VersionStamp kVersionStamp;

}  // namespace

std::string Revision() {
  std::string text;
  for (const char c : kVersionStamp.text) {
    if (c != '\0') text += c;
  }
  return text.substr(text.rfind(' ') + 1);
}

}  // namespace barnabas
