// The built page and the manual, which cmake/EmbedFiles.cmake embeds from dashboard/dist and docs.
#pragma once

#include <map>
#include <string>
#include <string_view>

namespace cairn {

// Returns the contents of the files by their names.
std::map<std::string, std::string_view> DashboardAssets();

}  // namespace cairn
