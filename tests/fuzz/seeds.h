// Inputs to begin with, by target.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace cairn {

using Seeds = std::map<std::string, std::vector<std::string>>;

Seeds DiskSeeds();     // what lies on a server's disk
Seeds TextSeeds();     // what people and the kernel write
Seeds MessageSeeds();  // what comes over a connection
Seeds IoctlSeeds();    // what programs pass to a mount

}  // namespace cairn
