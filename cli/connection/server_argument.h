// A server on the command line, given by its number or its host.
#pragma once

#include <CLI/CLI.hpp>
#include <cstdint>
#include <string>

#include "cli/connection/cluster_lookup.h"
#include "common/status.h"

namespace cairn {

// Rejects what can be neither: an empty text, or a number that is out of range.
CLI::Validator ServerNumberOrHost();

// Return the server's number, or 0 if `text` is empty. Only a host is looked up in the cluster.
// kInvalidArgument: the host has no such server, or several.
Result<uint32_t> ResolveChunkserver(const ClusterOptions& cluster, const std::string& text);
Result<uint32_t> ResolveMetaserver(const ClusterOptions& cluster, const std::string& text);

}  // namespace cairn
