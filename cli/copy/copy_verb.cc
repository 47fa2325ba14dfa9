// `cairn copy` (docs/operations/copy.md).
#include <fcntl.h>

#include <filesystem>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include "cli/copy/copy_run.h"
#include "cli/copy/mirror_marks.h"
#include "cli/copy/tuning_options.h"
#include "cli/files/change_text.h"
#include "cli/files/mount_caller.h"
#include "cli/verb.h"

namespace cairn::copying {
namespace {

struct CopyVerbOptions {
  std::string source;
  std::string target;
  TuningOptions tuning;
  bool deletes = false;
  bool verifies = false;
  bool compares_all = false;
  bool dry_run = false;
  bool json = false;
};

// `.snapshots` is never listed, so --delete leaves it alone.
bool LiesInSnapshotOf(const Node& source, const Node& directory) {
  if (!IsOnCairn(directory)) return false;
  const auto list = StatAt(directory.get(), ".snapshots").value_or(std::nullopt);
  return list && LiesIn(source, IdOf(*list));
}

Status CheckNotNested(const Node& source, const Node& target, bool target_exists, bool deletes) {
  if (LiesIn(target, IdOf(source.status)))
    return {ErrorCode::kInvalidArgument, "the target is the source or lies inside it"};
  if (!target_exists || !deletes || !LiesIn(source, IdOf(target.status))) return OkStatus();
  if (LiesInSnapshotOf(source, target)) return OkStatus();
  return {ErrorCode::kInvalidArgument,
          "the source lies inside the target, so --delete would remove it"};
}

// In a dry run, a missing target is not open.
Result<Node> OpenOrCreateTarget(const CopyVerbOptions& options, const Node& source) {
  Result<Node> target = OpenRoot(options.target);
  if (target || target.error().code() != ErrorCode::kNotFound) {
    RETURN_IF_ERROR(target);
    RETURN_IF_ERROR(CheckNotNested(source, *target, true, options.deletes));
    if (!options.dry_run) RETURN_IF_ERROR(CheckIsOutsideTargets(*target));
    return target;
  }
  std::filesystem::path path(options.target);
  if (!path.has_filename()) path = path.parent_path();
  Node parent{Descriptor(::open(path.has_parent_path() ? path.parent_path().c_str() : ".",
                                O_PATH | O_DIRECTORY | O_CLOEXEC))};
  RETURN_IF_ERROR(Check(parent.get(), "cannot open its parent directory"));
  RETURN_IF_ERROR(CheckNotNested(source, parent, false, options.deletes));
  if (options.dry_run) return Node();
  RETURN_IF_ERROR(CheckIsOutsideTargets(parent));
  RETURN_IF_ERROR(Check(::mkdir(options.target.c_str(), S_IRWXU), "cannot create"));
  return OpenRoot(options.target);
}

Status CopyTree(CopyOrder order, const Node& source, const Node& target, CopyReport& report) {
  if (order.deletes) RETURN_IF_ERROR(CheckSourceIsNotEmpty(order.tuning, source, target));
  StateDirectory state;
  if (order.writes) {
    GrantOwner(target, S_IRWXU);
    ASSIGN_OR_RETURN(state, StateDirectory::Lock(target, kCopyStateName));
  }
  SourceDirectories directories(source, target, order.writes);
  order.directories = &directories;
  if (!order.writes) return RunCopy(order, {source, target}, "comparing", report);
  RETURN_IF_ERROR(
      RunCopy(order, {source, target, &state, /*removes_state=*/true}, "copying", report));
  directories.Commit();
  return OkStatus();
}

ExitCode Conclude(const CopyVerbOptions& options, const CopyReport& copied,
                  const CopyReport* verified, const Console& console) {
  const uint64_t problems = copied.problems + (verified ? verified->problems.load() : 0);
  const uint64_t differences = verified ? verified->differences.load() : 0;
  if (options.json) {
    Json answer = copied.ToJson();
    if (verified) answer["verification"] = verified->ToJson();
    PrintJson(answer, console);
  } else {
    if (!options.dry_run || !verified) console.out << copied.Summary(options.dry_run) << "\n";
    if (verified && differences + problems == 0)
      console.out << "Verified " << FormatBytes(verified->compared_bytes) << ": no differences.\n";
  }
  if (problems > 0) {
    console.err << fmt::format("cairn: {} could not be {}\n", CountText(problems, "path"),
                               options.dry_run || copied.problems == 0 ? "compared" : "copied");
    if (options.verifies && verified == nullptr) console.err << "cairn: nothing was verified\n";
  }
  if (differences > 0)
    console.err << fmt::format("cairn: verification found {} (--compare-all repairs the target)\n",
                               CountText(differences, "difference"));
  return problems + differences > 0 ? ExitCode::kPartial : ExitCode::kOk;
}

Result<ExitCode> RunCopyVerb(const CopyVerbOptions& options, const Console& console) {
  CopyOrder order;
  ASSIGN_OR_RETURN(order.tuning, options.tuning.Parse());
  order.writes = !options.dry_run;
  order.deletes = options.deletes;
  const auto all_files = [](const std::string&, const Stat&) { return true; };
  if (options.compares_all) order.distrusts = all_files;
  const Result<Node> source = OpenRoot(options.source);
  if (!source) return Fail(PrefixWithPath(options.source, source.error()));
  const Result<Node> target = OpenOrCreateTarget(options, *source);
  if (!target) return Fail(PrefixWithPath(options.target, target.error()));
  CopyReport copied(console, options.json);
  const Node hold = HoldOffPasses(*source);
  const std::string passes = DescribePasses(*source);
  if (const Status whole = CheckIsOutsidePass(*source); !whole.ok()) {
    copied.AddProblem(kMirrorStateName, whole);
    order.deletes = false;
  }
  if (!options.dry_run || !options.verifies)
    RETURN_IF_ERROR(PrefixWithPath(options.target, CopyTree(order, *source, *target, copied)));
  if (DescribePasses(*source) != passes) {
    copied.AddProblem(kMirrorStateName, {ErrorCode::kIoError,
                                         "a mirror's pass has changed the source meanwhile: stop "
                                         "the mirror, or copy one of its snapshots"});
  }
  if (!options.verifies || copied.problems > 0) return Conclude(options, copied, nullptr, console);
  order.writes = false;
  order.distrusts = all_files;
  CopyReport verified(console, options.json);
  RETURN_IF_ERROR(RunCopy(order, {*source, *target}, "verifying", verified));
  return Conclude(options, copied, &verified, console);
}

}  // namespace
}  // namespace cairn::copying

namespace cairn {

void AddCopyVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("copy", "Copy a directory tree in parallel, or resume a copy");
  verb.footer(
      "Makes TARGET a copy of the contents of SOURCE, on any file systems. Running it again "
      "copies\n"
      "only what has changed. Exit code 7: the listed paths were not copied, or differ.");
  auto options = std::make_shared<copying::CopyVerbOptions>();
  verb.add_option("source", options->source, "Directory to copy")->required();
  verb.add_option("target", options->target, "Directory to copy into; created if missing")
      ->required();
  verb.add_flag("--delete", options->deletes, "Remove what the source does not have");
  verb.add_flag("--verify", options->verifies, "Afterwards, read and compare all bytes");
  verb.add_flag("--compare-all", options->compares_all,
                "Trust no times: compare all bytes, and copy the files that differ");
  verb.add_flag("-n,--dry-run", options->dry_run, "Only list the differences");
  copying::AddTuningOptions(verb, options->tuning);
  verb.add_flag("--json", options->json, "Print JSON, one object per line");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunCopyVerb(*options, console); };
  });
}

}  // namespace cairn
