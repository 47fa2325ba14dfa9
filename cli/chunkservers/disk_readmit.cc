#include <nlohmann/json.hpp>

#include "cli/chunkservers/readmit.h"
#include "cli/output/progress_line.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

struct ReadmitOptions {
  std::string directory;
  bool json = false;
};

std::string ReadText(const Readmission& done) {
  return fmt::format("read {} in {}", FormatBytes(done.bytes), CountText(done.files, "file"));
}

void PrintReadmission(const Readmission& done, const Console& console) {
  if (!done.was_marked) {
    console.out << "the directory is not marked as failed\n";
    return;
  }
  console.out << ReadText(done) << " without errors; the failure marker was removed\n";
  if (done.disk.role == kMetaserverRole) {
    console.out << "start the metaserver again\n";
    return;
  }
  console.out << fmt::format(
      "a running chunkserver readmits the disk within seconds; start the chunkserver if it is "
      "stopped\nthen run 'cairn scrub start --server {}' to verify all checksums\n",
      done.disk.identity.server);
}

Result<ExitCode> ReadmitDisk(const ReadmitOptions& options, const Console& console) {
  const SystemClock clock;
  ProgressLine line(console, clock, console.colour);
  ASSIGN_OR_RETURN(const Readmission done,
                   Readmit(PosixFiles(), options.directory, [&](const Readmission& so_far) {
                     if (!options.json) line.Show(ReadText(so_far));
                   }));
  line.Clear();
  if (!options.json) {
    PrintReadmission(done, console);
    return ExitCode::kOk;
  }
  PrintJson({{"directory", Printable(options.directory)},
             {"was_marked", done.was_marked},
             {"files", std::to_string(done.files)},
             {"bytes", std::to_string(done.bytes)}},
            console);
  return ExitCode::kOk;
}

}  // namespace

void AddDiskReadmitVerb(CLI::App& disk, Action& chosen) {
  CLI::App& verb =
      *disk.add_subcommand("readmit", "Check a failed disk on this host and return it to service");
  auto options = std::make_shared<ReadmitOptions>();
  verb.add_option("directory", options->directory, "The server's data directory on that disk")
      ->required();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return ReadmitDisk(*options, console); };
  });
}

}  // namespace cairn
