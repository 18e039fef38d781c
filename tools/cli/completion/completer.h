// Completer: completes a partial command line.
//
// It follows the command tree and offers commands, flags, values and names; a
// NameSource provides names of the cluster. The scripts of `barnabas
// completion` use it through the hidden command __complete. Every offered value
// begins with the last word. Unknown things are not offered.
#ifndef BARNABAS_TOOLS_CLI_COMPLETION_COMPLETER_H_
#define BARNABAS_TOOLS_CLI_COMPLETION_COMPLETER_H_

#include <string>
#include <vector>

#include "tools/cli/frame/command.h"

namespace barnabas::cli {

struct Offer {
  std::string value = {};
  // One line, or empty.
  std::string help = {};

  bool operator==(const Offer&) const = default;
};

// Instructions for the shell, with the same numbers as the cobra library.
enum Directive : int {
  kFiles = 0,
  // Do not add a space after the value.
  kNoSpace = 2,
  kNoFiles = 4,
};

struct Offers {
  std::vector<Offer> values;
  int directive = kNoFiles;
};

// Provides names of the cluster. Each method may return nothing.
class NameSource {
 public:
  virtual ~NameSource() = default;
  // Names that begin with `prefix`.
  virtual std::vector<Offer> Topics(const std::string& prefix) = 0;
  virtual std::vector<Offer> Groups(const std::string& prefix) = 0;
  virtual std::vector<Offer> Queues(const std::string& prefix) = 0;
  virtual std::vector<Offer> Brokers() = 0;
  virtual std::vector<Offer> Contexts() = 0;
  // Keys that can be set in "cluster", "broker/ID" or "topic/NAME"; topic
  // settings for "topic".
  virtual std::vector<Offer> Keys(const std::string& scope) = 0;
  virtual std::vector<Offer> Methods() = 0;
};

// The last one of `words` is being typed. Setters of global flags in the line
// are called, so that names come from the right cluster.
Offers CompleteWords(const Command& root, const std::vector<Flag>& globals,
                     const std::vector<std::string>& words, NameSource* names);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_COMPLETION_COMPLETER_H_
