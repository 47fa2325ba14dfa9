// Finds the simple command that a shell script ends with (POSIX, Shell Command Language, 2.3 and
// 2.9.1). It expands nothing, and leaves syntax errors to the shell.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace cairn {

struct FinalCommand {
  // The first word that is not an assignment, a redirection or a reserved word, with its quotes.
  std::string name;
  size_t name_offset = 0;
  // The offset after the last word or redirection.
  size_t end_offset = 0;
  bool has_arguments = false;
  bool has_operands = false;  // Arguments other than options.
  // It ends with a redirection operator that lacks its file, as in `wc -l <`.
  bool has_open_redirection = false;
  // It is followed by `;`, `&` or a newline.
  bool is_terminated = false;
  // Its standard input is the output of an earlier command.
  bool is_piped = false;
  // The script defines it, so $1 may be the function's parameter.
  bool is_function = false;
  // One of its arguments, or its input file, is exactly $1, $@ or $CAIRN_PATH.
  bool takes_path_variable = false;
  // A word anywhere in the script expands $1, $@ or $*.
  bool script_expands_argument = false;
  // The same, except in tests such as `[ -s "$1" ]` and in the names of output files.
  bool script_passes_argument = false;
};

// The name is empty if the script ends in any other way, such as with an operator, a compound
// command, a comment, a here-document or an open quote.
FinalCommand FindFinalCommand(std::string_view script);

}  // namespace cairn
