// What the commands that set a disk class share.
#pragma once

#include <CLI/CLI.hpp>
#include <optional>
#include <string>

#include "cli/connection/admin_client.h"

namespace cairn {

struct ClassOptions {
  std::optional<std::string> word;  // "ssd", "hdd" or "any"
  bool less_safe = false;

  // Sets the fields that all these requests have.
  void AddTo(auto& request) const {
    if (word) request.set_disk_class(*word == "any" ? "" : *word);
    if (less_safe) request.set_less_safe(true);
  }
};

// Adds --class and --less-safe, and returns the first.
CLI::Option* AddClassOptions(CLI::App& verb, ClassOptions& options, bool allows_any);

// Servers of release 0.3 would ignore a class or a pool's copies, and report success.
Status CheckClusterHasClasses(AdminClient& client);

// Returns " on ssd", or "" for any class.
inline std::string OnClassText(const std::string& disk_class) {
  return disk_class.empty() ? "" : " on " + disk_class;
}

}  // namespace cairn
