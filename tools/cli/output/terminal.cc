#include "tools/cli/output/terminal.h"

#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <cwchar>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "proto/types/text.h"

namespace barnabas::cli {
namespace {

const char* EscapeCodeOf(Colour colour) {
  switch (colour) {
    case Colour::kNone:
      return "0";
    case Colour::kBold:
      return "1";
    case Colour::kDim:
      return "2";
    case Colour::kRed:
      return "31";
    case Colour::kGreen:
      return "32";
    case Colour::kYellow:
      return "33";
    case Colour::kCyan:
      return "36";
  }
  return "0";
}

// Whether a character beyond ASCII is a C1 control, a separator of lines or
// paragraphs, or an embedding, override or isolate (Unicode annex 9, section
// 2). The marks of direction stay, because they have the effect of a letter.
bool IsWideControl(uint32_t code) {
  return code < 0xa0 || (code >= 0x2028 && code <= 0x202e) ||
         (code >= 0x2066 && code <= 0x2069);
}

std::string EscapeControls(std::string_view text, bool keep_layout) {
  std::string out;
  out.reserve(text.size());
  while (!text.empty()) {
    const auto byte = static_cast<unsigned char>(text.front());
    std::string_view character = text.substr(0, 1);
    // The first byte of a character in UTF-8 tells its length.
    const std::string_view wide = text.substr(0, std::countl_one(byte));
    const bool layout = byte == '\n' || byte == '\t';
    if (absl::ascii_isprint(byte) ||
        (keep_layout && (layout || text.starts_with("\r\n")))) {
      out.append(character);
    } else if (layout) {
      out.append(byte == '\n' ? "\\n" : "\\t");
    } else if (wide.empty() || !IsUtf8(wide)) {
      absl::StrAppendFormat(&out, "\\x%02x", byte);
    } else {
      character = wide;
      uint32_t code = byte & 0x7f >> wide.size();
      for (const char next : wide.substr(1)) code = code << 6 | (next & 0x3f);
      if (IsWideControl(code)) {
        absl::StrAppendFormat(&out, "\\u%04x", code);
      } else {
        out.append(character);
      }
    }
    text.remove_prefix(character.size());
  }
  return out;
}

}  // namespace

Terminal DetectTerminal() {
  Terminal terminal;
  terminal.out_is_tty = isatty(STDOUT_FILENO) == 1;
  terminal.err_is_tty = isatty(STDERR_FILENO) == 1;
  terminal.in_is_tty = isatty(STDIN_FILENO) == 1;
  const char* no_colour = std::getenv("NO_COLOR");
  const char* term = std::getenv("TERM");
  const bool colour = (no_colour == nullptr || *no_colour == '\0') &&
                      term != nullptr && std::string_view(term) != "dumb";
  terminal.out_colour = colour && terminal.out_is_tty;
  terminal.err_colour = colour && terminal.err_is_tty;
  terminal.progress = terminal.err_is_tty;
  winsize size{};
  if (ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0 && size.ws_col > 0) {
    terminal.columns = size.ws_col;
  }
  return terminal;
}

int DisplayWidth(std::string_view text) {
  int width = 0;
  std::mbstate_t state{};
  size_t at = 0;
  while (at < text.size()) {
    wchar_t wide = 0;
    const size_t used =
        std::mbrtowc(&wide, text.data() + at, text.size() - at, &state);
    if (used == 0 || used > text.size()) {
      state = {};
      ++at;
      ++width;
      continue;
    }
    width += std::max(0, wcwidth(wide));
    at += used;
  }
  return width;
}

std::string TerminalSafe(std::string_view text) {
  return EscapeControls(text, /*keep_layout=*/true);
}

std::string Visible(std::string_view text) {
  return EscapeControls(text, /*keep_layout=*/false);
}

std::string Painted(std::string_view text, Colour colour, bool on) {
  if (!on || colour == Colour::kNone) return std::string(text);
  return absl::StrCat("\033[", EscapeCodeOf(colour), "m", AsAbsl(text),
                      "\033[0m");
}

}  // namespace barnabas::cli
