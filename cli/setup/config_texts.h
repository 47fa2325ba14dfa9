// The texts that `cairn config` prints, made from the table of common/config_keys.h. Pure.
#pragma once

#include <string>
#include <vector>

#include "cli/output/output.h"
#include "rpc/host_config.h"

namespace cairn {

// A file that explains every key and sets none, except `metaservers` if any are given.
std::string ConfigScaffold(ConfigKind kind, const std::vector<std::string>& metaservers);
// The same text, and the description of each key. The manual is generated from this.
Json ConfigScaffoldJson(ConfigKind kind, const std::vector<std::string>& metaservers);

// The values in effect, as valid TOML. A key without a value is a comment.
std::string EffectiveConfigText(ConfigKind kind, const HostConfig& config, bool with_origin);
Json EffectiveConfigJson(ConfigKind kind, const HostConfig& config);

}  // namespace cairn
