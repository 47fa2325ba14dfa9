// Reads files of /proc, whose reads fail when their process ends after the open.
#pragma once

#include <fstream>
#include <sstream>
#include <string>

namespace cairn {

// Returns as much as could be read. A stream iterator would throw at a failed read instead.
inline std::string ReadProcFile(const std::string& path) {
  const std::ifstream file(path);
  std::ostringstream text;
  text << file.rdbuf();
  return text.str();
}

}  // namespace cairn
