#include "tools/cli/sql/sql_syntax.h"

#include <algorithm>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"
#include "proto/types/text.h"
#include "re2/re2.h"

namespace barnabas::cli {
namespace {

// The operators that follow an operand, from the lowest precedence.
constexpr std::string_view kOperatorLevels[] = {
    "or",
    "and",
    "= == != <> is in not between like glob regexp match isnull notnull",
    "< <= > >=",
    "& | << >>",
    "+ -",
    "* / %",
    "|| -> ->>",
    "collate"};
constexpr int kEqualityLevel = 2;
constexpr int kUnaryLevel = std::size(kOperatorLevels);
constexpr char kJoinWords[] =
    ", join natural left right full outer inner cross";
constexpr char kQueryWords[] = "select values with";

std::string WithoutSqlQuotes(std::string_view token) {
  const std::string quote(token.substr(0, 1));
  if (!IsOneOf(quote, "' \" ` [")) return std::string(token);
  const std::string inner(token.substr(1, token.size() - 2));
  return quote == "[" ? inner
                      : absl::StrReplaceAll(inner, {{quote + quote, quote}});
}

// After a failure, the parser is at the end of the tokens, so all loops end.
class SqlParser {
 public:
  using enum SqlNode::Kind;

  explicit SqlParser(std::string_view sql) : tokens_(SqlTokens(sql)) {}

  std::optional<SqlNode> Parse() {
    if (tokens_.size() > SqlNode::kTokensMax) return std::nullopt;
    SqlNode root;
    if (Take("create")) {
      Take("temp temporary");
      const bool view = At("view");
      if (!Take("view table")) return root;
      while (!Peek().empty() && !At("( as")) Next();
      if (!view && At("(")) return root;
      root.kind = kDefinition;
      if (At("(")) Add(root, Names());
      Expect("as");
      Add(root, Select());
      if (!view) root = SqlNode(std::move(root.items.back()));
    } else if (At(kQueryWords) || At("insert replace update delete")) {
      root = Select();
    } else {
      return root;
    }
    if (failed_ || at_ < tokens_.size()) return std::nullopt;
    return root;
  }

 private:
  std::string_view Peek(size_t ahead = 0) const {
    return at_ + ahead < tokens_.size() ? tokens_[at_ + ahead] : "";
  }
  bool At(std::string_view words, size_t ahead = 0) const {
    return IsOneOf(absl::AsciiStrToLower(AsAbsl(Peek(ahead))), words);
  }
  bool Take(std::string_view words) {
    const bool found = At(words);
    at_ += found;
    return found;
  }
  void Require(bool condition) {
    failed_ |= !condition;
    if (failed_) at_ = tokens_.size();
  }
  void Expect(std::string_view words) { Require(Take(words)); }
  std::string Next() {
    Require(at_ < tokens_.size());
    return failed_ ? "" : WithoutSqlQuotes(tokens_[at_++]);
  }
  std::string Name() { return absl::AsciiStrToLower(Next()); }

  void Add(SqlNode& parent, SqlNode item) {
    parent.height = std::max(parent.height, item.height + 1);
    Require(parent.height <= SqlNode::kHeightMax);
    parent.items.push_back(std::move(item));
  }
  SqlNode Wrap(SqlNode parent, SqlNode item) {
    Add(parent, std::move(item));
    return parent;
  }
  SqlNode Closed(SqlNode node) {
    Expect(")");
    return node;
  }
  // Returns the words up to the parenthesis that closes an open one.
  std::string SkipToClose() {
    std::string words;
    for (int open = 0; !failed_ && (open > 0 || !At(")"));
         words += Name() + " ")
      open += At("(") - At(")");
    Expect(")");
    return words;
  }
  SqlNode List(SqlNode::Kind kind,
               SqlNode (SqlParser::*item)() = &SqlParser::Term) {
    SqlNode list{kind};
    if (At(")")) return list;
    do {
      Add(list, (this->*item)());
    } while (Take(","));
    return list;
  }
  SqlNode Qualified() {
    SqlNode node{kColumn};
    do {
      if (At("*")) node.kind = kStar;
      node.qualifier = std::exchange(node.text, Name());
    } while (Take("."));
    return node;
  }
  SqlNode Names() {
    if (!Take("(")) return Wrap({kNames}, Qualified());
    return Closed(List(kNames, &SqlParser::Qualified));
  }
  std::string Alias(std::string otherwise) {
    if (Take("as")) return Name();
    if (Peek().empty() || At(kJoinWords) || (At("window") && At("as", 2)) ||
        At(") from where group having order limit union intersect except on "
           "using indexed not set returning"))
      return otherwise;
    return Name();
  }
  SqlNode Term() { return Expression(0); }
  SqlNode SortTerm() {
    SqlNode term = Term();
    Take("asc desc");
    if (Take("nulls")) Next();
    return term;
  }
  void AddOrder(SqlNode& node) {
    if (Take("order") && Take("by"))
      Add(node, List(kOrder, &SqlParser::SortTerm));
  }

  SqlNode Expression(int level_min) {
    Require(++depth_ <= SqlNode::kHeightMax);
    SqlNode left = Operand();
    for (int level = level_min; level < kUnaryLevel; ++level) {
      if (!At(kOperatorLevels[level])) continue;
      left = Operation(std::move(left), level);
      level = level_min - 1;
    }
    --depth_;
    return left;
  }

  SqlNode Operation(SqlNode left, int level) {
    Take("not");
    const std::string name = Name();
    SqlNode node = Wrap({kOperator, name}, std::move(left));
    if (name == "is") Take("not");
    if (name == "is" && Take("distinct")) Expect("from");
    if (IsOneOf(name, "== != <>")) node.text = "=";
    if (name == "collate") {
      Next();
    } else if (IsOneOf(name, "isnull notnull null")) {
      node.text = "is";
      Add(node, {kNull});
    } else if (name != "in") {
      // A long chain of one operator does not add to the height.
      do {
        Add(node, Expression(level + (name != "between")));
      } while (IsOneOf(name, "and or + ||") && Take(name));
      if (level == kEqualityLevel && Take(name == "between" ? "and" : "escape"))
        Add(node, Expression(level + 1));
    } else if (Take("(")) {
      Add(node, Closed(At(kQueryWords) ? Select() : List(kList)));
    } else {
      SqlNode core = Wrap({kCore}, Wrap({kResults}, {kStar}));
      Add(core, Wrap({kFrom}, Table()));
      Add(node, Wrap({kSelect}, std::move(core)));
    }
    return node;
  }

  SqlNode Operand() {
    const std::string_view token = Peek();
    if (Take("null")) return {kNull};
    if (Take("case")) return Case();
    if (At("not - + ~ exists")) {
      const std::string name = Name();
      SqlNode operand =
          Expression(name == "not" ? kEqualityLevel : kUnaryLevel);
      if (operand.kind == kNumber && IsOneOf(name, "+ -"))
        return {kNumber, name + operand.text};
      return Wrap({kOperator, name}, std::move(operand));
    }
    if (Take("(")) {
      if (At(kQueryWords)) return Closed(Select());
      SqlNode row = Closed(List(kRow));
      return std::move(row.items.size() == 1 ? row.items[0] : row);
    }
    if (token.find_first_of(".0123456789") == 0) return {kNumber, Name()};
    if (token.ends_with('\'') && !At(".", 1))
      return {token[0] == '\'' ? kString : kBlob, Next()};
    if (At("current_date current_time current_timestamp"))
      return {kCall, Name()};
    return At("(", 1) ? Call() : Qualified();
  }

  SqlNode Case() {
    SqlNode node{kCase};
    if (!At("when")) Add(node, List(kList));
    while (At("when then else"))
      Add(node, List(Name() == "when" ? kWhere : kResults));
    Expect("end");
    return node;
  }

  SqlNode Call() {
    SqlNode call{kCall, Name()};
    Expect("(");
    if (call.text == "cast") {
      SqlNode operand = Term();
      Expect("as");
      return Wrap({kCast, SkipToClose()}, std::move(operand));
    }
    if (Take("distinct")) Add(call, {kDistinct});
    Take("all *");
    Add(call, List(kList));
    AddOrder(call);
    Expect(")");
    if (At("where", 2) && Take("filter") && Take("(") && Take("where"))
      Add(call, Closed(List(kWhere)));
    if (Take("over")) Add(call, Window());
    return call;
  }

  // Reads a name, a definition, or "name AS definition".
  SqlNode Window() {
    SqlNode window{kWindow};
    if (!At("(")) Next();
    if (At("(", 1)) Take("as");
    if (!Take("(")) return window;
    if (!At("partition order range rows groups )")) Next();
    if (Take("partition") && Take("by")) Add(window, List(kGroup));
    AddOrder(window);
    if (At("range")) Add(window, {kRange});
    // A frame has only constants.
    SkipToClose();
    return window;
  }

  SqlNode Result() {
    constexpr size_t kNameBytesMax = 256;
    const char* const begin = Peek().data();
    SqlNode result = At("*") ? Qualified() : Term();
    if (failed_) return result;
    const std::string_view last = tokens_[at_ - 1];
    const absl::string_view written(begin, last.data() + last.size() - begin);
    const SqlNode& named = result.kind == kOperator && result.text == "collate"
                               ? result.items[0]
                               : result;
    result.alias =
        Alias(named.kind == kColumn
                  ? named.text
                  : absl::AsciiStrToLower(written.substr(0, kNameBytesMax)));
    return result;
  }

  SqlNode Table() {
    if (Take("("))
      return Wrap({kTable}, Closed(At(kQueryWords) ? Select() : From()));
    SqlNode table = Qualified();
    table.kind = kTable;
    if (Take("(")) Add(table, Closed(List(kList)));
    return table;
  }

  void SkipIndex() {
    if (Take("not") || (Take("indexed") && Take("by"))) Next();
  }

  SqlNode From() {
    Require(++depth_ <= SqlNode::kHeightMax);
    SqlNode from{kFrom};
    do {
      std::string join;
      while (At(kJoinWords) && !Take(", join")) join += Name() + " ";
      SqlNode table = Table();
      table.alias = Alias(table.text);
      SkipIndex();
      if (IsOneOf("natural", join)) Add(table, {kNatural});
      if (IsOneOf("right", join) || IsOneOf("full", join))
        Add(table, {kRightJoin});
      if (Take("on")) {
        Add(table, Wrap({kWhere}, Term()));
      } else if (Take("using")) {
        Add(table, Names());
      }
      Add(from, std::move(table));
    } while (At(kJoinWords));
    --depth_;
    return from;
  }

  SqlNode CommonTable() {
    SqlNode table{kDefinition, Name()};
    if (At("(")) Add(table, Names());
    Expect("as");
    if (At("materialized")) Add(table, {kMaterialized});
    Take("not");
    Take("materialized");
    Expect("(");
    return Wrap(std::move(table), Closed(Select()));
  }

  SqlNode Select() {
    Require(++depth_ <= SqlNode::kHeightMax);
    SqlNode select{kSelect};
    if (Take("with")) {
      Take("recursive");
      Add(select, List(kWith, &SqlParser::CommonTable));
    }
    if (At("insert replace update delete")) {
      Add(select, Change());
    } else {
      AddCores(select, "all");
    }
    while (Take("union intersect except"))
      AddCores(select, Take("all") ? "all" : "distinct");
    AddOrder(select);
    if (Take("limit")) Add(select, List(kList));
    if (Take("offset")) Add(select, List(kList));
    --depth_;
    return select;
  }

  void AddCores(SqlNode& select, const std::string& compound) {
    SqlNode core{kCore, compound};
    if (At("values")) {
      while (Take("values ,") && Take("("))
        Add(select, Wrap(core, Closed(List(kResults))));
      return;
    }
    Expect("select");
    if (Take("distinct")) Add(core, {kDistinct});
    Take("all");
    Add(core, List(kResults, &SqlParser::Result));
    if (Take("from")) Add(core, From());
    if (Take("where")) Add(core, List(kWhere));
    if (Take("group") && Take("by")) Add(core, List(kGroup));
    if (Take("having")) Add(core, List(kHaving));
    if (Take("window")) Add(core, List(kList, &SqlParser::Window));
    Add(select, std::move(core));
  }

  SqlNode Change() {
    SqlNode change{kChange, Name()};
    if (Take("or")) Next();
    Take("into from");
    SqlNode table = Qualified();
    table.kind = kTable;
    table.alias = Take("as") ? Name() : table.text;
    Add(change, std::move(table));
    SkipIndex();
    if (At("(")) Add(change, Names());
    if (At(kQueryWords)) Add(change, Select());
    while (
        At("set , from where returning ( default values on conflict do nothing "
           "update")) {
      const std::string word = Name();
      if (word == "(") SkipToClose();
      if (word == "from") Add(change, From());
      if (word == "where") Add(change, List(kWhere));
      if (word == "returning") Add(change, List(kResults, &SqlParser::Result));
      if (!IsOneOf(word, "set ,")) continue;
      SqlNode assignment = Wrap({kDefinition}, Names());
      Expect("= ==");
      Add(change, Wrap(std::move(assignment), Term()));
    }
    return change;
  }

  const std::vector<std::string_view> tokens_;
  size_t at_ = 0;
  int depth_ = 0;
  bool failed_ = false;
};

}  // namespace

bool IsOneOf(std::string_view word, std::string_view words) {
  for (size_t begin = 0, end = 0; begin < words.size(); begin = end + 1) {
    end = std::min(words.find(' ', begin), words.size());
    if (words.substr(begin, end - begin) == word) return true;
  }
  return false;
}

std::vector<std::string_view> SqlTokens(std::string_view sql) {
  static const RE2 kGap(
      R"((?s)(?:[\s;]|\xEF\xBB\xBF|--[^\n]*|/\*.*?(?:\*/|$))*)", RE2::Latin1);
  static const RE2 kToken(
      R"((?si)x?(?:'[^']*')+|(?:"[^"]*")+|(?:`[^`]*`)+|\[[^\]]*\]?|0x\w+|)"
      R"((?:\d[\d_]*\.?|\.\d)[\d_]*(?:e[-+]?[\d_]+)?|[\w$[:^ascii:]]+|)"
      R"(->>?|[<>=!]=|<[<>]|>>|\|\||.)",
      RE2::Latin1);
  std::vector<std::string_view> tokens;
  re2::StringPiece rest(sql.data(), sql.size());
  while (RE2::Consume(&rest, kGap)) {
    const char* const begin = rest.data();
    if (!RE2::Consume(&rest, kToken)) break;
    tokens.emplace_back(begin, rest.data() - begin);
  }
  return tokens;
}

const SqlNode* SqlNode::Find(Kind wanted) const {
  const auto found = std::ranges::find(items, wanted, &SqlNode::kind);
  return found == items.end() ? nullptr : &*found;
}

const std::vector<SqlNode>& SqlNode::Clause(Kind wanted) const {
  static const std::vector<SqlNode> kNoItems;
  const SqlNode* const found = Find(wanted);
  return found == nullptr ? kNoItems : found->items;
}

std::optional<SqlNode> ParseSql(std::string_view sql) {
  return SqlParser(sql).Parse();
}

}  // namespace barnabas::cli
