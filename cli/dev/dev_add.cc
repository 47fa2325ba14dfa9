#include <filesystem>
#include <nlohmann/json.hpp>

#include "cli/dev/metaservers.h"
#include "cli/dev/server_files.h"
#include "cli/dev/servers.h"
#include "cli/verb.h"

namespace cairn {

namespace {
constexpr Duration kStartTime = std::chrono::seconds(30);

struct DevAddOptions {
  std::string kind;
  std::string directory;
  bool json = false;
};

// It answers, without a group.
Status AwaitAnswer(const DevCluster& cluster, const DevMember& member) {
  ASSIGN_OR_RETURN(const ClusterAccess access, cluster.Access());
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  const v1::MetaserverAddress address = DevMetaserverAddress(cluster.shape(), member.number);
  const Address grpc = ChooseAddress(address.grpc(), /*allow_unix=*/false);
  const Deadline deadline = Deadline::After(kStartTime);
  Status last;
  do {
    RETURN_IF_ERROR(CheckRuns(cluster, member));
    v1::ListMetaserversResponse says;
    last = client.CallAt(grpc, "ListMetaservers", v1::ListMetaserversRequest(), says,
                         Deadline::After(kSurveyTime));
  } while (!last.ok() && !deadline.Passed());
  return last;
}

void Tell(const DevCluster& cluster, const DevMember& member, bool json, const Console& console) {
  const v1::MetaserverAddress address = DevMetaserverAddress(cluster.shape(), member.number);
  const std::string frames = ChooseAddress(address.frames(), false).ToString();
  const std::string grpc = ChooseAddress(address.grpc(), false).ToString();
  if (json) {
    PrintJson(
        {{"name", member.name()}, {"number", member.number}, {"frames", frames}, {"grpc", grpc}},
        console);
    return;
  }
  console.out << fmt::format(
      "{0:<9} {1} frames, {2} gRPC\nnot in the group yet: cairn meta add {1} --grpc {2}{3}\n",
      member.name(), frames, grpc, DirOption(cluster.directory(), LookupEnvironment::OfProcess()));
}

// Returns when it listens. It joins by itself.
Result<ExitCode> StartNewChunkserver(const DevCluster& cluster, bool json, const Console& console) {
  const DevMember member{DevRole::kChunk, cluster.shape().chunk};
  RETURN_IF_ERROR(StartServer(cluster, member));
  const bool in_time = WaitUntil(Deadline::After(kStartTime), [&] {
    return std::filesystem::exists(cluster.SocketFile(member)) || !CheckRuns(cluster, member).ok();
  });
  RETURN_IF_ERROR(CheckRuns(cluster, member));
  if (!in_time) {
    return Fail(ErrorCode::kUnavailable, "{} is running but not listening yet\n{}", member.name(),
                LogTail(cluster, member));
  }
  const std::string frames = fmt::format("127.0.0.1:{}", cluster.shape().chunk_ports.back());
  if (json) {
    PrintJson({{"name", member.name()}, {"number", member.number}, {"frames", frames}}, console);
  } else {
    console.out << fmt::format("{:<9} {} frames\n", member.name(), frames);
  }
  return ExitCode::kOk;
}

Result<ExitCode> DevAdd(const DevAddOptions& options, const Console& console) {
  const bool is_meta = options.kind == "meta";
  if (!is_meta && options.kind != "chunk") {
    return Fail(ErrorCode::kInvalidArgument, "invalid server type '{}'; specify meta or chunk",
                options.kind);
  }
  ASSIGN_OR_RETURN(const std::string directory,
                   DevDirectory(options.directory, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(const DevCluster before, DevCluster::Open(directory));
  ASSIGN_OR_RETURN(const auto lock, LockDevDirectory(directory));
  ASSIGN_OR_RETURN(DevCluster cluster, DevCluster::Open(directory));
  if (!cluster.shape().founded) {
    return Fail(ErrorCode::kBusy, "{} is not initialized; run 'cairn dev up' first", directory);
  }
  Shape shape = cluster.shape();
  RETURN_IF_ERROR(is_meta ? AddMetaserver(shape) : AddChunkserver(shape));
  RETURN_IF_ERROR(cluster.SaveShape(std::move(shape)));
  RETURN_IF_ERROR(WriteServerFiles(cluster));
  if (!is_meta) return StartNewChunkserver(cluster, options.json, console);
  const DevMember member{DevRole::kMeta, cluster.shape().meta};
  RETURN_IF_ERROR(StartServer(cluster, member));
  RETURN_IF_ERROR(AwaitAnswer(cluster, member));
  Tell(cluster, member, options.json, console);
  return ExitCode::kOk;
}
}  // namespace

void AddDevAddVerb(CLI::App& dev, Action& chosen) {
  CLI::App& verb = *dev.add_subcommand(
      "add", "Start an additional empty server; join a new metaserver with 'cairn meta add'");
  auto options = std::make_shared<DevAddOptions>();
  verb.add_option("kind", options->kind, "meta or chunk")->required();
  AddDevDirectoryOption(verb, options->directory);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return DevAdd(*options, console); };
  });
}

}  // namespace cairn
