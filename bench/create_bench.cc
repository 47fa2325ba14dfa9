// Creates empty files through the client library, which sends them in batches. After each tenth it
// prints the seconds that this has taken. bench/many_files.py starts the cluster for it.
//   create_bench --config client.toml --files N HOST:PORT...
#include <fmt/format.h>
#include <sys/stat.h>

#include <CLI/CLI.hpp>
#include <csignal>
#include <cstdio>

#include "client/file_system.h"
#include "common/hash.h"
#include "common/logging.h"
#include "common/mutex_checks.h"
#include "rpc/host_config.h"

namespace cairn::bench {
namespace {

constexpr uint64_t kParts = 10;
constexpr uint64_t kFilesPerDirectory = 10'000;

Result<std::unique_ptr<MountedFileSystem>> Connect(const std::string& config_file,
                                                   const std::vector<std::string>& metaservers) {
  ASSIGN_OR_RETURN(const HostConfig config, HostConfig::Load(ConfigKind::kClient, config_file));
  MountOptions options;
  ASSIGN_OR_RETURN(options.transport.tls, TlsContext::Load(config.Tls()));
  for (const std::string& text : metaservers) {
    ASSIGN_OR_RETURN(const Address address, ParseAddress(text, /*default_port=*/0));
    options.metaservers.push_back(address);
  }
  return MountedFileSystem::Mount(std::move(options));
}

// The names come in no order, as those of most data sets do.
Status FillDirectory(MountedFileSystem& files, uint64_t first, uint64_t count) {
  const Identity root;
  ASSIGN_OR_RETURN(const Entry directory,
                   files.MakeDirectory(root, kRootInode, fmt::format("d{}", first), 0755));
  const InodeId parent(directory.attributes.st_ino);
  for (uint64_t number = first; number < first + count; ++number) {
    const std::string name = fmt::format("{:016x}", MixBits(number));
    RETURN_IF_ERROR(files.MakeNode(root, parent, name, S_IFREG | 0644, 0));
  }
  return OkStatus();
}

Status Create(const std::string& config_file, const std::vector<std::string>& metaservers,
              uint64_t count) {
  RETURN_IF_ERROR(InitLogging({}));
  ASSIGN_OR_RETURN(const auto files, Connect(config_file, metaservers));
  const SystemClock clock;
  for (uint64_t part = 0; part < kParts; ++part) {
    const BootTime began = clock.Now();
    const uint64_t end = count * (part + 1) / kParts;
    for (uint64_t first = count * part / kParts; first < end; first += kFilesPerDirectory) {
      RETURN_IF_ERROR(FillDirectory(*files, first, std::min(kFilesPerDirectory, end - first)));
    }
    RETURN_IF_ERROR(files->FsyncDirectory(kRootInode));
    fmt::print("{}\n", std::chrono::duration<double>(clock.Now() - began).count());
    (void)std::fflush(stdout);
  }
  return OkStatus();
}

}  // namespace
}  // namespace cairn::bench

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  std::string config_file;
  std::vector<std::string> metaservers;
  uint64_t count = 0;
  CLI::App app("Creates empty files without FUSE");
  app.add_option("--config", config_file, "The client.toml of the cluster")->required();
  app.add_option("--files", count, "How many")->required();
  app.add_option("metaservers", metaservers, "Their addresses for mounts")->required();
  CLI11_PARSE(app, argc, argv);
  cairn::SkipLockOrderChecks();
  (void)std::signal(SIGPIPE, SIG_IGN);
  const cairn::Status status = cairn::bench::Create(config_file, metaservers, count);
  if (!status.ok()) fmt::print(stderr, "create_bench: {}\n", status);
  return status.ok() ? 0 : 1;
}
