// The files of the page. The build generates the source that contains them.
#ifndef BARNABAS_TOOLS_CLI_CONSOLE_PAGE_FILES_H_
#define BARNABAS_TOOLS_CLI_CONSOLE_PAGE_FILES_H_

#include <string_view>

namespace barnabas::cli {

// Returns a file of the folder "page", or nothing for an unknown name.
std::string_view PageFile(std::string_view name);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_CONSOLE_PAGE_FILES_H_
