#include "cli/files/shell_scanner.h"

#include <algorithm>
#include <array>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_replace.h"

namespace cairn {
namespace {

constexpr int kMaxShellNesting = 200;
constexpr std::string_view kLineContinuation = "\\\n";

// `case` and `for` are left out, because the words after them are not commands.
bool IsReservedShellWord(std::string_view word) {
  constexpr auto kWords = std::to_array<std::string_view>(
      {"!", "{", "}", "if", "then", "elif", "else", "fi", "while", "until", "do", "done", "esac"});
  return std::ranges::find(kWords, word) != kWords.end();
}

bool IsShellAssignment(std::string_view word) {
  const size_t equals = word.find('=');
  if (equals == std::string_view::npos) return false;
  // Bash also has `a+=x` and `a[0]=x`.
  const std::string_view name = word.substr(0, word.find_first_of("=+["));
  return std::ranges::all_of(
      name, [](char c) { return c == '_' || absl::ascii_isalnum(static_cast<unsigned char>(c)); });
}

bool IsShellTest(std::string_view name) {
  return name == "test" || name == "[" || name == "[[" || name == "case";
}

bool IsPathVariable(std::string word) {
  std::erase_if(word, [](char c) { return c == '"' || c == '{' || c == '}'; });
  return word == "$1" || word == "$@" || word == "$CAIRN_PATH";
}

// NOLINTBEGIN(misc-no-recursion): the grammar is recursive, and kMaxShellNesting bounds the depth.
class ShellScanner {
 public:
  explicit ShellScanner(std::string_view script) : script_(script) {}

  FinalCommand Scan() {
    FinalCommand last = ScanCommands();
    last.is_function = functions_.contains(last.name);
    last.script_expands_argument = argument_uses_ > 0;
    last.script_passes_argument = argument_uses_ > auxiliary_uses_;
    return is_malformed_ || !AtEnd() ? FinalCommand() : last;
  }

 private:
  enum class Construct { kParenthesis, kCase };
  struct HereDocument {
    std::string delimiter;
    bool strips_tabs = false;
  };
  // The state of the script, or of one command substitution in it.
  struct CommandList {
    FinalCommand last;
    std::vector<Construct> open;
    std::vector<HereDocument> here_documents;
    bool awaits_piped_command = false;

    void Close(Construct construct) {
      if (!open.empty() && open.back() == construct) open.pop_back();
    }
  };

  bool AtEnd() const { return at_ >= script_.size(); }
  bool NextIsOneOf(std::string_view characters) const {
    return !AtEnd() && characters.find(script_[at_]) != std::string_view::npos;
  }
  bool Take(std::string_view token) {
    size_t next = at_;
    for (const char c : token) {
      while (next > at_ && script_.substr(next).starts_with(kLineContinuation)) next += 2;
      if (next == script_.size() || script_[next] != c) return false;
      ++next;
    }
    at_ = next;
    return true;
  }
  std::string_view TakeUntil(char end) {
    const size_t begin = std::exchange(at_, std::min(script_.find(end, at_), script_.size()));
    return script_.substr(begin, at_ - begin);
  }
  void Expect(std::string_view token) {
    if (!Take(token)) GiveUp();
  }
  void GiveUp() {
    is_malformed_ = true;
    at_ = script_.size();
  }
  void SkipBlanks() {
    while (Take(" ") || Take("\t") || Take(kLineContinuation)) {
    }
  }

  // Stops at the end, or before an unmatched `)`.
  FinalCommand ScanCommands() {
    CommandList list;
    for (SkipBlanks(); !AtEnd() && (!list.open.empty() || !NextIsOneOf(")")); SkipBlanks()) {
      if (ScanSeparator(list)) continue;
      if (list.last.is_terminated) list.last = {};
      list.last.is_piped |= std::exchange(list.awaits_piped_command, false);
      if (NextIsOneOf("<>")) {
        ScanRedirection(list);
      } else {
        ScanWord(list);
      }
      list.last.end_offset = at_;
    }
    return list.last;
  }

  bool ScanSeparator(CommandList& list) {
    if (Take("#")) {
      TakeUntil('\n');
      list.last = {};
    } else if (Take("&&") || Take("||") || Take(";;")) {
      list.last = {};
    } else if (Take("|")) {
      list.last = {};
      list.awaits_piped_command = true;
    } else if (Take("(")) {
      if (!list.last.is_terminated) functions_.insert(list.last.name);
      list.open.push_back(Construct::kParenthesis);
      list.last = {};
    } else if (Take(")")) {
      list.Close(Construct::kParenthesis);  // Directly within `case`, it ends a pattern.
      list.last = {};
    } else if (Take("&>>") || Take("&>")) {
      // A redirection in bash, but `&` in dash. Arguments belong before it in both.
      SkipBlanks();
      TakeAuxiliaryWord();
      list.last.is_terminated = true;
    } else if (Take(";") || Take("&")) {
      list.last.is_terminated = true;
    } else if (Take("\n")) {
      list.last.is_terminated = true;
      SkipHereDocuments(list);
    } else {
      return false;
    }
    return true;
  }

  void ScanRedirection(CommandList& list) {
    const bool is_input = NextIsOneOf("<");
    const bool is_here_string = Take("<<<");
    const bool is_here_document = !is_here_string && Take("<<");
    const bool strips_tabs = is_here_document && Take("-");
    const bool is_duplication = Take("<&") || Take(">&");
    while (Take(">|") || Take("<") || Take(">")) {
    }
    SkipBlanks();
    std::string target = is_input ? TakeWord() : TakeAuxiliaryWord();
    list.last.takes_path_variable |= is_input && IsPathVariable(target);
    // Bash expands the word after `>&` twice.
    if (target.empty() && (is_here_document || is_duplication)) GiveUp();
    list.last.has_open_redirection = target.empty();
    if (!is_here_document) return;
    std::erase_if(target, [](char c) { return c == '\'' || c == '"' || c == '\\'; });
    list.here_documents.push_back({std::move(target), strips_tabs});
  }

  void SkipHereDocuments(CommandList& list) {
    for (const HereDocument& document : std::exchange(list.here_documents, {})) {
      list.last = {};
      for (bool is_delimiter = false; !is_delimiter && !AtEnd(); Take("\n")) {
        while (document.strips_tabs && Take("\t")) {
        }
        is_delimiter = TakeUntil('\n') == document.delimiter;
      }
    }
  }

  void ScanWord(CommandList& list) {
    const size_t offset = at_;
    std::string word = IsShellTest(list.last.name) ? TakeAuxiliaryWord() : TakeWord();
    const bool is_number = word.find_first_not_of("0123456789") == std::string::npos;
    if (is_number && NextIsOneOf("<>")) return;
    if (!list.last.name.empty()) {
      list.last.has_arguments = true;
      list.last.has_operands |= !word.starts_with('-');
      list.last.takes_path_variable |= IsPathVariable(word);
      return;
    }
    if (word == "case") list.open.push_back(Construct::kCase);
    if (word == "esac") list.Close(Construct::kCase);
    if (IsReservedShellWord(word) || IsShellAssignment(word)) return;
    list.last.name = std::move(word);
    list.last.name_offset = offset;
  }

  std::string TakeWord() {
    const size_t begin = at_;
    SkipWordParts(" \t\n;&|()<>", /*is_quoted=*/false);
    return absl::StrReplaceAll(std::string(script_.substr(begin, at_ - begin)), {{"\\\n", ""}});
  }

  // Takes a word whose use of $1 does not pass the file to a program.
  std::string TakeAuxiliaryWord() {
    const size_t passed = argument_uses_ - auxiliary_uses_;
    std::string word = TakeWord();
    auxiliary_uses_ = argument_uses_ - passed;
    return word;
  }

  void SkipWordParts(std::string_view ends, bool is_quoted) {
    if (++depth_ > kMaxShellNesting) GiveUp();
    while (!AtEnd() && !NextIsOneOf(ends)) SkipWordPart(is_quoted);
    --depth_;
  }

  // Skips one character, quoted string or expansion.
  void SkipWordPart(bool is_quoted) {
    if (!is_quoted && Take("'")) {
      TakeUntil('\'');
      Expect("'");
    } else if (Take("\"")) {
      SkipWordParts("\"", /*is_quoted=*/true);
      Expect("\"");
    } else if (Take("`")) {
      while (!AtEnd() && !NextIsOneOf("`")) SkipCharacter();
      Expect("`");
    } else if (Take("${")) {
      NoteParameter();
      SkipWordParts("}", is_quoted);
      Expect("}");
    } else if (Take("$((")) {
      SkipArithmetic();
    } else if (Take("$(")) {
      ScanCommands();
      Expect(")");
    } else if (!Take("$$")) {
      SkipCharacter();
    }
  }

  void SkipArithmetic() {
    for (int unclosed = 2; unclosed > 0;) {
      SkipWordParts("()", /*is_quoted=*/true);
      if (Take("(")) {
        ++unclosed;
      } else {
        Expect(")");
        --unclosed;
      }
    }
  }

  void NoteParameter() {
    if (NextIsOneOf("1@*")) ++argument_uses_;
  }

  void SkipCharacter() {
    if (Take("${") || Take("$")) {
      NoteParameter();
    } else if (Take("\\") && AtEnd()) {
      GiveUp();
    } else {
      ++at_;
    }
  }

  const std::string_view script_;
  size_t at_ = 0;
  int depth_ = 0;
  std::set<std::string> functions_;
  size_t argument_uses_ = 0;
  size_t auxiliary_uses_ = 0;
  bool is_malformed_ = false;
};
// NOLINTEND(misc-no-recursion)

}  // namespace

FinalCommand FindFinalCommand(std::string_view script) {
  return ShellScanner(script).Scan();
}

}  // namespace cairn
