#include <thread>

#include "cli/connection/admin_client.h"
#include "cli/connection/survey.h"
#include "cli/output/progress_report.h"
#include "cli/usage.h"
#include "cli/verb.h"

namespace cairn {

namespace {

struct AddOptions {
  ClusterOptions cluster;
  std::string frames;
  std::string grpc;
  int timeout_s = 60;
};

void Set(v1::Endpoint& endpoint, const Address& address) {
  endpoint.set_host(address.host);
  endpoint.set_port(address.port);
}

Result<v1::MetaserverAddress> ParseMetaserver(const AddOptions& options) {
  ASSIGN_OR_RETURN(const Address frames, ParseAddress(options.frames, kMetaserverFramesPort));
  Address grpc{frames.host, kMetaserverGrpcPort, ""};
  if (!options.grpc.empty()) {
    ASSIGN_OR_RETURN(grpc, ParseAddress(options.grpc, kMetaserverGrpcPort));
  }
  if (frames.host.empty() || grpc.host.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "specify the new metaserver by its TCP addresses");
  }
  v1::MetaserverAddress address;
  Set(*address.mutable_frames(), frames);
  Set(*address.mutable_grpc(), grpc);
  return address;
}

// The group meets it by its frames. A wrong gRPC address would be on every disk before anybody
// noticed.
Status CheckGrpcAnswers(AdminClient& client, const v1::MetaserverAddress& address) {
  const Address grpc = ChooseAddress(address.grpc(), /*allow_unix=*/false);
  v1::ListMetaserversResponse says;
  const Status status = client.CallAt(grpc, "ListMetaservers", v1::ListMetaserversRequest(), says,
                                      Deadline::After(kPatientSurveyTime));
  if (status.ok() || status.code() == ErrorCode::kUnauthenticated) return status;
  return Status::Error(ErrorCode::kNotFound,
                       "no metaserver is reachable by gRPC at {} (set the address with --grpc): {}",
                       grpc.ToString(), status);
}

// Each call takes the step that is due.
Result<v1::AddMetaserverResponse> AddStepByStep(AdminClient& client,
                                                const v1::AddMetaserverRequest& request,
                                                Deadline deadline, ProgressReport& progress) {
  uint64_t most_behind = 0;
  v1::AddMetaserverResponse step;
  for (;;) {
    const Status status = client.CallLeader("AddMetaserver", request, step, deadline);
    // How far it had come says more than that the time is over.
    const bool silent = status.code() == ErrorCode::kUnavailable && step.server() != 0;
    if (deadline.Left() <= kRest && silent) {
      break;
    }
    RETURN_IF_ERROR(status);
    if (step.part() == "voter") return step;
    most_behind = std::max(most_behind, step.entries_behind());
    progress.Show({"catching up", "entries", most_behind - step.entries_behind(), most_behind});
    if (deadline.Left() <= kRest) break;
    std::this_thread::sleep_for(kRest);
  }
  return Fail(
      ErrorCode::kDeadlineExceeded,
      "metaserver {} is not a voter yet ({}, {} behind); run the command again to keep waiting",
      step.server(), step.part(), CountText(step.entries_behind(), "entry", "entries"));
}

Result<ExitCode> Add(const AddOptions& options, const Console& console) {
  v1::AddMetaserverRequest request;
  ASSIGN_OR_RETURN(*request.mutable_address(), ParseMetaserver(options));
  ASSIGN_OR_RETURN(const ClusterAccess access,
                   FindCluster(options.cluster, LookupEnvironment::OfProcess()));
  ASSIGN_OR_RETURN(AdminClient client, AdminClient::Open(access));
  RETURN_IF_ERROR(CheckGrpcAnswers(client, request.address()));
  const Deadline deadline = Deadline::After(std::chrono::seconds(options.timeout_s));
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  ASSIGN_OR_RETURN(const v1::AddMetaserverResponse added,
                   AddStepByStep(client, request, deadline, progress));
  progress.Clear();
  if (options.cluster.json) {
    PrintJsonOf(added, console);
  } else {
    console.out << "metaserver " << added.server() << " is a voter\n";
  }
  return ExitCode::kOk;
}
}  // namespace

void AddMetaAddVerb(CLI::App& meta, Action& chosen) {
  CLI::App& verb = *meta.add_subcommand(
      "add", "Add an empty metaserver, which becomes a voter once it has caught up");
  auto options = std::make_shared<AddOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_option("address", options->frames, "The metaserver's 'listen' address: HOST[:PORT]")
      ->required();
  verb.add_option("--grpc", options->grpc,
                  "The metaserver's 'grpc_listen' address (default: the same host)");
  verb.add_option("--timeout", options->timeout_s, "Seconds to wait for it to become a voter")
      ->transform(DurationAsNumber())
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Add(*options, console); };
  });
}

}  // namespace cairn
