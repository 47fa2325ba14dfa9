// `cairn bench` measures a directory, and this machine's own disk beside it.
#include <unistd.h>

#include <cstdlib>
#include <nlohmann/json.hpp>

#include "cli/monitoring/bench_workloads.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "cli/usage.h"
#include "cli/verb.h"

namespace cairn {
namespace {

struct BenchOptions {
  std::string directory;
  std::string local = "/var/tmp";
  int seconds = 60;
  bool json = false;
};

using BenchResults = std::vector<BenchResult>;

std::string BenchRate(const BenchResult& result) {
  return result.in_bytes ? FormatBytes(static_cast<uint64_t>(result.per_second)) + "/s"
                         : fmt::format("{:.0f}/s", result.per_second);
}

// Rounds exactly as the text of a number is rounded.
double RoundToTenths(double rate) {
  return std::strtod(fmt::format("{:.1f}", rate).c_str(), nullptr);
}

void PrintBench(const BenchOptions& options, const BenchResults& measured,
                const BenchResults& local, const Console& console) {
  Table table({"WORKLOAD", options.directory, options.local, "RATIO"});
  Json workloads = Json::array();
  for (size_t i = 0; i < measured.size(); ++i) {
    table.Add({measured[i].workload, BenchRate(measured[i]), BenchRate(local[i]),
               fmt::format("{:.2f}", measured[i].per_second / local[i].per_second)});
    workloads.push_back({{"workload", measured[i].workload},
                         {"unit", measured[i].in_bytes ? "bytes" : "operations"},
                         {"per_second", RoundToTenths(measured[i].per_second)},
                         {"local_per_second", RoundToTenths(local[i].per_second)}});
  }
  if (!options.json) return table.Print(console);
  PrintJson(workloads, console);
}

Result<ExitCode> RunBench(const BenchOptions& options, const Console& console) {
  for (const std::string& directory : {options.directory, options.local}) {
    if (access(directory.c_str(), W_OK) != 0) return Fail(Status::FromErrno(errno, directory));
  }
  const Interruption interruption;
  const SystemClock clock;
  ProgressReport progress(console, clock, options.json);
  std::vector<BenchResults> results;
  const BootTime began = clock.Now();
  Deadline next_look = Deadline::After(Duration::zero());
  const BenchObserver observer = [&](int ended) {
    if (!next_look.Passed()) return OkStatus();
    next_look = Deadline::After(std::chrono::milliseconds(100));
    // Each workload that has not ended may still take its whole share of the time.
    const auto left = (2 - std::ssize(results)) * kBenchWorkloads - ended;
    const auto seconds_left =
        static_cast<uint64_t>(left * options.seconds / (int64_t{2} * kBenchWorkloads));
    const auto done = static_cast<uint64_t>((clock.Now() - began) / std::chrono::seconds(1));
    progress.Show({"measuring", "seconds", done, done + seconds_left, /*may_end_early=*/true});
    return interruption.Rest(Duration::zero()) ? Status(ErrorCode::kCancelled, "interrupted")
                                               : OkStatus();
  };
  const Duration time = Duration(std::chrono::seconds(options.seconds)) / 2;
  for (const std::string& directory : {options.directory, options.local}) {
    ASSIGN_OR_RETURN(BenchResults measured, RunWorkloads(directory, time, observer));
    results.push_back(std::move(measured));
  }
  progress.Clear();
  PrintBench(options, results[0], results[1], console);
  return ExitCode::kOk;
}

}  // namespace

void AddBenchVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("bench", "Benchmark a directory against a local disk");
  verb.footer(
      "Uses one thread, writes at most 1 GiB in each directory, and removes its files afterwards.\n"
      "Reads bypass this host's cache, but not the servers' caches.");
  auto options = std::make_shared<BenchOptions>();
  verb.add_option("directory", options->directory, "Directory on a Cairn mount")->required();
  verb.add_option("--local", options->local, "Local directory to compare with")
      ->capture_default_str();
  verb.add_option("--seconds", options->seconds, "Time limit for the whole benchmark")
      ->transform(DurationAsNumber())
      ->check(CLI::Range(1, 86400))
      ->capture_default_str();
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunBench(*options, console); };
  });
}

}  // namespace cairn
