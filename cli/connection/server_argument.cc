#include "cli/connection/server_argument.h"

#include <vector>

#include "cli/connection/server_processes.h"
#include "common/printable.h"

namespace cairn {
namespace {

// Returns 0 if it is not a number by the rules of all other integer options.
uint32_t ServerNumberIn(const std::string& text) {
  uint32_t number = 0;
  return CLI::PositiveNumber(text).empty() && CLI::detail::lexical_cast(text, number) ? number : 0;
}

// `kind` is "meta" or "chunk".
Result<uint32_t> ResolveServerOfKind(const ClusterOptions& cluster, const std::string& text,
                                     std::string_view kind) {
  if (const uint32_t number = ServerNumberIn(text); number != 0 || text.empty()) return number;
  ASSIGN_OR_RETURN(const ServerProcesses servers, ServerProcesses::Fetch(cluster));
  if (kind == "chunk" && !servers.knows_chunkservers()) {
    return Fail(ErrorCode::kUnavailable, "cannot look up host '{}': the cluster has no leader",
                Printable(text));
  }
  std::vector<uint32_t> numbers;
  for (const ServerProcess& server : servers.OnHost(text)) {
    if (server.name.starts_with(kind)) numbers.push_back(server.id);
  }
  if (numbers.size() == 1) return numbers.front();
  if (numbers.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "no {}server on host '{}'; see 'cairn {} ls'", kind,
                Printable(text), kind == "meta" ? "meta" : "server");
  }
  return Fail(ErrorCode::kInvalidArgument, "host '{}' has several {}servers; specify one of {}",
              Printable(text), kind, fmt::join(numbers, ", "));
}

}  // namespace

CLI::Validator ServerNumberOrHost() {
  const auto check = [](const std::string& text) -> std::string {
    if (ServerNumberIn(text) != 0 || text.find_first_not_of("-0123456789") != std::string::npos)
      return "";
    return fmt::format("invalid server '{}' (examples: 3, node3)", text);
  };
  return {check, ""};
}

Result<uint32_t> ResolveChunkserver(const ClusterOptions& cluster, const std::string& text) {
  return ResolveServerOfKind(cluster, text, "chunk");
}

Result<uint32_t> ResolveMetaserver(const ClusterOptions& cluster, const std::string& text) {
  return ResolveServerOfKind(cluster, text, "meta");
}

}  // namespace cairn
