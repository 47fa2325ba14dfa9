// The built page. cmake/EmbedFiles.cmake makes the definition from dashboard/dist.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace cairn {

// Returns the contents of the files by their names.
std::map<std::string, std::string_view> DashboardAssets();

}  // namespace cairn
