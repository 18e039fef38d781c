// Also defines ParseJson of tree.h.
#include "tools/cli/output/json_reader.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "proto/types/error.h"
#include "proto/types/status_macros.h"
#include "proto/types/text.h"

namespace barnabas::cli {
namespace {

constexpr int kNestingMax = 100;

using ItemTaker =
    absl::FunctionRef<absl::Status(const std::string&, std::string_view)>;

// With a null `tree` or `out`, the methods only check the text.
class Reader {
 public:
  explicit Reader(std::string_view text) : text_(text) {}

  absl::Status Whole(Tree* tree) {
    RETURN_IF_ERROR(Value(0, tree));
    Space();
    return at_ == text_.size() ? absl::OkStatus() : Wrong("the end");
  }

  absl::Status Items(ItemTaker take) {
    return Block([&](const std::string& name) {
      Space();
      const size_t begin = at_;
      RETURN_IF_ERROR(Value(0, nullptr));
      return take(name, text_.substr(begin, at_ - begin));
    });
  }

 private:
  absl::Status Wrong(const char* wanted) const {
    return MakeError(
        ErrorCode::kInvalidRequest,
        absl::StrCat("not JSON: ", wanted, " expected at byte ", at_));
  }

  void Space() {
    while (at_ < text_.size() && absl::ascii_isspace(text_[at_])) ++at_;
  }

  char Peek() {
    Space();
    return at_ < text_.size() ? text_[at_] : '\0';
  }

  bool Take(char c) {
    if (Peek() != c) return false;
    ++at_;
    return true;
  }

  bool TakeWord(std::string_view word) {
    if (text_.substr(at_, word.size()) != word) return false;
    at_ += word.size();
    return true;
  }

  absl::Status Value(int level, Tree* tree) {
    if (level > kNestingMax) return Wrong("less nesting");
    const char c = Peek();
    const size_t begin = at_;
    if (tree != nullptr) tree->kind = KindOfJson(text_.substr(begin));
    if (c == '{' || c == '[') {
      return Block([&](std::string& name) {
        if (tree == nullptr) return Value(level + 1, nullptr);
        if (c == '{') tree->keys.push_back(std::move(name));
        return Value(level + 1, &tree->items.emplace_back());
      });
    }
    if (c == '"') return Text(tree == nullptr ? nullptr : &tree->text);
    if (TakeWord("null")) return absl::OkStatus();
    if (!TakeWord("true") && !TakeWord("false")) {
      at_ = std::min(text_.find_first_not_of("0123456789+-.eE", at_),
                     text_.size());
      double number = 0;
      if (!absl::SimpleAtod(AsAbsl(text_.substr(begin, at_ - begin)),
                            &number)) {
        return Wrong("a value");
      }
    }
    if (tree != nullptr) tree->text = text_.substr(begin, at_ - begin);
    return absl::OkStatus();
  }

  // Reads an object or a list. `read_value` reads each value in it.
  absl::Status Block(absl::FunctionRef<absl::Status(std::string&)> read_value) {
    const bool object = text_[at_++] == '{';
    const char end = object ? '}' : ']';
    if (Take(end)) return absl::OkStatus();
    do {
      std::string name;
      if (object) {
        if (Peek() != '"') return Wrong("a name");
        RETURN_IF_ERROR(Text(&name));
        if (!Take(':')) return Wrong("a colon");
      }
      RETURN_IF_ERROR(read_value(name));
    } while (Take(','));
    return Take(end) ? absl::OkStatus() : Wrong("a comma or the end");
  }

  absl::Status Text(std::string* out) {
    ++at_;
    while (at_ < text_.size() && text_[at_] != '"') {
      if (text_[at_] != '\\') {
        size_t end = at_ + 1;
        while (end < text_.size() && text_[end] != '"' && text_[end] != '\\')
          ++end;
        if (out != nullptr) out->append(text_.substr(at_, end - at_));
        at_ = end;
        continue;
      }
      std::string unused;
      RETURN_IF_ERROR(Escape(out == nullptr ? &unused : out));
    }
    if (at_ >= text_.size()) return Wrong("a quote");
    ++at_;
    return absl::OkStatus();
  }

  absl::Status Escape(std::string* out) {
    ++at_;
    const char c = at_ < text_.size() ? text_[at_] : '\0';
    ++at_;
    const std::string_view names = "bfnrt\"\\/";
    const std::string_view bytes = "\b\f\n\r\t\"\\/";
    const size_t known = names.find(c);
    if (c != '\0' && known != std::string::npos) {
      out->push_back(bytes[known]);
      return absl::OkStatus();
    }
    uint32_t code = 0;
    if (c != 'u' || !Hex(&code)) return Wrong("an escape");
    if (code >= 0xd800 && code < 0xdc00) {
      uint32_t low = 0;
      if (!TakeWord("\\u") || !Hex(&low) || low < 0xdc00 || low > 0xdfff) {
        return Wrong("the other half of a surrogate");
      }
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    AppendUtf8(code, out);
    return absl::OkStatus();
  }

  bool Hex(uint32_t* code) {
    const std::string digits(text_.substr(at_, 4));
    at_ += digits.size();
    return digits.size() == 4 && absl::SimpleHexAtoi(digits, code);
  }

  std::string_view text_;
  size_t at_ = 0;
};

}  // namespace

absl::StatusOr<std::string_view> CheckJson(std::string_view text) {
  RETURN_IF_ERROR(Reader(text).Whole(nullptr));
  return AsStd(absl::StripAsciiWhitespace(AsAbsl(text)));
}

Tree::Kind KindOfJson(std::string_view value) {
  switch (value.empty() ? 'n' : value.front()) {
    case '{':
      return Tree::Kind::kObject;
    case '[':
      return Tree::Kind::kList;
    case '"':
      return Tree::Kind::kText;
    case 'n':
      return Tree::Kind::kNull;
    case 't':
    case 'f':
      return Tree::Kind::kBool;
    default:
      return Tree::Kind::kNumber;
  }
}

absl::Status ForEachJsonItem(std::string_view value, ItemTaker take) {
  if (!value.starts_with('{') && !value.starts_with('[')) {
    return absl::OkStatus();
  }
  return Reader(value).Items(take);
}

std::string PlainJson(std::string_view value) {
  Tree tree;
  if (value.starts_with('"') && Reader(value).Whole(&tree).ok()) {
    return std::move(tree.text);
  }
  return std::string(value);
}

absl::StatusOr<Tree> ParseJson(std::string_view text) {
  Tree tree;
  RETURN_IF_ERROR(Reader(text).Whole(&tree));
  return tree;
}

}  // namespace barnabas::cli
