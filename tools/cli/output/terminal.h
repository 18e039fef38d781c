// Terminal: properties of the terminal, and the display width of texts.
//
// DisplayWidth uses the locale of the process, which main sets to UTF-8.
// Invalid UTF-8 bytes count as one column each.
#ifndef BARNABAS_TOOLS_CLI_OUTPUT_TERMINAL_H_
#define BARNABAS_TOOLS_CLI_OUTPUT_TERMINAL_H_

#include <string>
#include <string_view>

namespace barnabas::cli {

struct Terminal {
  bool out_is_tty = false;
  bool err_is_tty = false;
  bool in_is_tty = false;
  // Whether to use colour on stdout and stderr.
  bool out_colour = false;
  bool err_colour = false;
  bool progress = false;
  int columns = 80;
};

// Examines the standard files and the environment (NO_COLOR, TERM).
Terminal DetectTerminal();

// Returns the width of `text` in columns.
int DisplayWidth(std::string_view text);

// Returns `text` with escapes for all that could control a terminal: \xNN for
// control bytes and invalid UTF-8, and \uNNNN for C1 controls and for the
// characters that override the direction of text. Tabs and line ends stay, and
// JSON keeps its meaning.
std::string TerminalSafe(std::string_view text);

// Like TerminalSafe, but also escapes tabs and line ends, for tables.
std::string Visible(std::string_view text);

enum class Colour { kNone, kBold, kDim, kRed, kGreen, kYellow, kCyan };

// Returns the text in `colour` if `on`.
std::string Painted(std::string_view text, Colour colour, bool on);

}  // namespace barnabas::cli

#endif  // BARNABAS_TOOLS_CLI_OUTPUT_TERMINAL_H_
