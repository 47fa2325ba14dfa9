#include <nlohmann/json.hpp>

#include "cli/dev/clients.h"
#include "cli/dev/server_files.h"
#include "cli/dev/servers.h"
#include "cli/trash/trash_option.h"
#include "cli/verb.h"

namespace cairn {

namespace {
constexpr Duration kUpTime = std::chrono::seconds(60);

struct UpOptions {
  std::string directory;
  ShapeFlags flags;
  std::vector<std::string> mounts;
  bool json = false;
};

struct Endpoint {
  std::string name;
  std::string text;
};

std::vector<Endpoint> Endpoints(const DevCluster& cluster) {
  const Shape& shape = cluster.shape();
  std::vector<Endpoint> endpoints;
  for (size_t i = 0; i < shape.meta_ports.size(); ++i) {
    const std::string name = fmt::format("meta{}", i + 1);
    endpoints.push_back({name, fmt::format("127.0.0.1:{} frames, 127.0.0.1:{} gRPC",
                                           shape.meta_ports[i].frames, shape.meta_ports[i].grpc)});
  }
  for (size_t i = 0; i < shape.chunk_ports.size(); ++i) {
    endpoints.push_back(
        {fmt::format("chunk{}", i + 1), fmt::format("127.0.0.1:{} frames", shape.chunk_ports[i])});
  }
  for (const DevMember& client : cluster.Clients()) {
    endpoints.push_back({client.name(), "mounted on " + cluster.MountPoint(client)});
  }
  const uint16_t dashboard = shape.http_ports.at("meta1");
  endpoints.push_back({"dashboard", fmt::format("http://127.0.0.1:{}", dashboard)});
  endpoints.push_back({"logs", cluster.directory() + "/log"});
  return endpoints;
}

void PrintEndpoints(const DevCluster& cluster, bool json, const Console& console) {
  if (!json) {
    for (const Endpoint& endpoint : Endpoints(cluster)) {
      console.out << fmt::format("{:<9} {}\n", endpoint.name, endpoint.text);
    }
    return;
  }
  Json endpoints = Json::object();
  for (const Endpoint& endpoint : Endpoints(cluster)) endpoints[endpoint.name] = endpoint.text;
  PrintJson({{"directory", cluster.directory()},
             {"cluster_id", cluster.shape().cluster_id},
             {"mounts", cluster.shape().mounts},
             {"endpoints", endpoints}},
            console);
}

Result<ExitCode> Up(const UpOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const std::string directory,
                   DevDirectory(options.directory, LookupEnvironment::OfProcess()));
  RETURN_IF_ERROR(PosixFiles().MakeDirectory(directory));
  ASSIGN_OR_RETURN(const auto lock, LockDevDirectory(directory));
  ASSIGN_OR_RETURN(DevCluster cluster, DevCluster::OpenOrCreate(directory, options.flags));
  Shape shape = cluster.shape();
  RETURN_IF_ERROR(AddHttpPorts(shape));
  if (shape.http_ports != cluster.shape().http_ports) RETURN_IF_ERROR(cluster.SaveShape(shape));
  RETURN_IF_ERROR(WriteServerFiles(cluster));
  const auto warn = [&](const std::string& text) {
    console.err << "warning: " << text << std::endl;
  };
  if (!cluster.shape().founded) RETURN_IF_ERROR(StartInOrder(cluster, kUpTime, warn));
  const Deadline deadline = Deadline::After(kUpTime);
  for (const DevMember& server : cluster.Servers()) RETURN_IF_ERROR(StartServer(cluster, server));
  RETURN_IF_ERROR(AwaitCluster(cluster, deadline, warn));
  RETURN_IF_ERROR(RememberMounts(cluster, options.mounts));
  for (const DevMember& client : cluster.Clients()) {
    RETURN_IF_ERROR(StartClient(cluster, client, deadline));
  }
  PrintEndpoints(cluster, options.json, console);
  return ExitCode::kOk;
}
}  // namespace

void AddDevUpVerb(CLI::App& dev, Action& chosen) {
  CLI::App& verb =
      *dev.add_subcommand("up", "Create a dev cluster, or start its stopped processes");
  auto options = std::make_shared<UpOptions>();
  AddDevDirectoryOption(verb, options->directory);
  verb.add_option("--meta", options->flags.meta, "Number of metaservers: 1, 3 (default) or 5");
  verb.add_option("--chunk", options->flags.chunk, "Number of chunkservers (default 3)");
  verb.add_option("--disks", options->flags.disks, "Disks per chunkserver (default 1)");
  verb.add_option("--copies", options->flags.copies, "Replicas per chunk (default 3)");
  verb.add_option("--min-active", options->flags.min_active,
                  "Minimum number of active replicas required for writes");
  AddTrashOption(verb, options->flags.trash_seconds);
  verb.add_option("--mount", options->mounts,
                  "Mount the cluster here, now and on every later 'dev up'")
      ->expected(1)
      ->multi_option_policy(CLI::MultiOptionPolicy::TakeAll);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Up(*options, console); };
  });
}

}  // namespace cairn
