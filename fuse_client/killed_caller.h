// Whether somebody who waits for an answer of ours has been killed.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

namespace cairn::fuse {

// Whether a fatal signal has reached the thread; nothing if it cannot be seen (another namespace of
// processes, a /proc that hides them). One that writes its core file lives, until SIGKILL comes.
std::optional<bool> WasKilled(uint32_t thread);

// The same, told by the texts of /proc/THREAD/stat and /proc/THREAD/status; nothing if they do not
// parse. Pure.
std::optional<bool> TellsOfDeath(std::string_view stat, std::string_view status);

// Returns the number behind "\nNAME:\t" in the text of /proc/THREAD/status, or 0 if there is none.
uint64_t NumberIn(std::string_view status, std::string_view name, int base);

}  // namespace cairn::fuse
