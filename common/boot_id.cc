#include "common/boot_id.h"

#include <fstream>

#include "common/status.h"

namespace cairn {
namespace {

std::string ReadBootId() {
  std::ifstream file("/proc/sys/kernel/random/boot_id");
  std::string id;
  std::getline(file, id);
  // Without it a restart could not be told from a power cut (rule C2).
  CAIRN_CHECK(!id.empty());
  return id;
}

}  // namespace

// It is read once, because a running server may lack a descriptor just when it needs the id.
std::string BootId() {
  static const std::string id = ReadBootId();
  return id;
}

}  // namespace cairn
