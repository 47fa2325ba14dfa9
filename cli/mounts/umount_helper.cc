#include "cli/mounts/umount_helper.h"

#include <unistd.h>

#include <algorithm>

namespace cairn {

namespace {

// "-l", and "-nl" too.
bool HasFlag(const std::string& word, char flag) {
  return word.size() > 1 && word[0] == '-' && word.find(flag) != std::string::npos;
}

}  // namespace

bool IsForUmount8(const std::vector<std::string>& arguments) {
  return std::any_of(arguments.begin(), arguments.end(), [](const std::string& word) {
    return HasFlag(word, 'f') || HasFlag(word, 'N');
  });
}

void RunUmount8(std::vector<std::string> arguments) {
  std::vector<std::string> words{"umount", "-i"};
  words.insert(words.end(), arguments.begin(), arguments.end());
  std::vector<char*> raw;
  for (std::string& word : words) raw.push_back(word.data());
  raw.push_back(nullptr);
  ::execvp(raw[0], raw.data());
}

std::vector<std::string> FromUmount8(const std::vector<std::string>& arguments) {
  std::vector<std::string> ours{"umount"};
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    if (word.size() < 2 || word[0] != '-') ours.push_back(word);
    if (HasFlag(word, 'l')) ours.emplace_back("--lazy");
    if (word == "-t") ++i;  // with a value
  }
  return ours;
}

}  // namespace cairn
