// The pages of `barnabas help`: kafka, formats, tls, exit-codes. At most 80
// columns wide.
#ifndef BARNABAS_TOOLS_CLI_HELP_PAGES_H_
#define BARNABAS_TOOLS_CLI_HELP_PAGES_H_

#include <string>
#include <vector>

namespace barnabas::cli {

// Returns nullptr if there is no such page.
const char* HelpPage(const std::string& name);
std::vector<std::string> HelpPageNames();

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_HELP_PAGES_H_
