// `cairn get` and `cairn put` read and swap one file (docs/operations/transactions.md).
#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>
#include <nlohmann/json.hpp>

#include "absl/strings/escaping.h"
#include "cli/coordination/contents.h"
#include "cli/coordination/transaction_caller.h"
#include "cli/coordination/transaction_text.h"
#include "cli/verb.h"
#include "common/printable.h"

namespace cairn {
namespace {

constexpr int kMostReadsOfChangingFile = 5;

struct GetOptions {
  std::string path;
  std::string out;
  bool only_tag = false;
  bool json = false;
};

// A small file is in `found`, and a large one in `copy`.
struct TaggedContents {
  v1::StepResult found;
  Descriptor copy;
};

// Returns no descriptor if another file has taken the name.
Result<Descriptor> CopyLargeFile(int directory, const std::string& path, uint64_t inode) {
  const Descriptor file(
      ::openat(directory, path.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
  if (!file.is_open() && (errno == ENOENT || errno == ELOOP)) return Descriptor();
  struct stat opened{};
  if (!file.is_open() || ::fstat(file.get(), &opened) != 0) {
    return Fail(Status::FromErrno(errno, Printable(path)));
  }
  if (opened.st_ino != inode) return Descriptor();
  ASSIGN_OR_RETURN(Descriptor copy, OpenSpoolFile());
  RETURN_IF_ERROR(ReadPieces(
      file.get(), [&](std::string_view piece) { return WriteWhole(copy.get(), piece); }));
  RETURN_IF_ERROR(CheckSpoolFile(copy.get()));
  ::lseek(copy.get(), 0, SEEK_SET);
  return copy;
}

Result<TaggedContents> FetchTagged(const GetOptions& options) {
  v1::TransactRequest request;
  const v1::Step& get = *request.add_steps() = StepAt(v1::Step::GET, options.path);
  ASSIGN_OR_RETURN(TransactionCaller caller, TransactionCaller::OpenAbove(request));
  const std::string shown = Printable(options.path);
  ASSIGN_OR_RETURN(v1::StepResult found, caller.Run(get));
  for (int reads = 0; reads < kMostReadsOfChangingFile; ++reads) {
    if (found.inode() == 0) return Fail(ErrorCode::kNotFound, "{} does not exist", shown);
    if (options.only_tag || found.has_data()) return TaggedContents{found, Descriptor()};
    if (!S_ISREG(found.mode())) {
      return Fail(ErrorCode::kInvalidArgument,
                  "{} is not a regular file; use --tag to print its tag", shown);
    }
    ASSIGN_OR_RETURN(Descriptor copy,
                     CopyLargeFile(caller.descriptor(), get.path(), found.inode()));
    const std::string tag_before = found.tag();
    ASSIGN_OR_RETURN(found, caller.Run(get));
    if (copy.is_open() && found.tag() == tag_before) return TaggedContents{found, std::move(copy)};
  }
  return Fail(ErrorCode::kBusy, "{} changed during each of {} read attempts; try again", shown,
              kMostReadsOfChangingFile);
}

Status PassContents(const TaggedContents& contents,
                    const std::function<Status(std::string_view)>& take) {
  return contents.copy.is_open() ? ReadPieces(contents.copy.get(), take)
                                 : take(contents.found.data());
}

Status SaveContents(const TaggedContents& contents, const std::string& path) {
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666);
  if (file < 0) return Status::FromErrno(errno, Printable(path));
  Status status =
      PassContents(contents, [&](std::string_view piece) { return WriteWhole(file, piece); });
  if (::close(file) != 0 && status.ok()) return Status::FromErrno(errno, Printable(path));
  return status;
}

Result<ExitCode> RunGetVerb(const GetOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const TaggedContents contents, FetchTagged(options));
  const v1::StepResult& found = contents.found;
  if (!options.out.empty()) RETURN_IF_ERROR(SaveContents(contents, options.out));
  const bool shows_contents = options.out.empty() && !options.only_tag;
  if (options.json) {
    Json answer = {{"tag", found.tag()}, {"size", std::to_string(found.size())}};
    if (shows_contents && contents.copy.is_open()) {
      return Fail(ErrorCode::kInvalidArgument, "{} is too large for JSON: specify an output file",
                  Printable(options.path));
    }
    if (shows_contents) {
      const bool is_text = Json::parse(JsonText(found.data())) == found.data();
      answer[is_text ? "data" : "data_base64"] =
          is_text ? found.data() : absl::Base64Escape(found.data());
    }
    PrintJson(answer, console);
  } else if (shows_contents) {
    console.err << "cairn: tag " + found.tag() + "\n";
    RETURN_IF_ERROR(PassContents(contents, [&](std::string_view piece) {
      if (console.out << piece << std::flush) return OkStatus();
      return Status(ErrorCode::kIoError, "cannot write to standard output");
    }));
  } else {
    console.out << found.tag() << "\n";
  }
  return ExitCode::kOk;
}

struct PutOptions {
  std::string path;
  std::optional<std::string> text;
  std::optional<std::string> tag;
  std::optional<std::string> ttl;
  std::optional<std::string> mode;
  bool if_absent = false;
  bool renew = false;
  bool sequential = false;
  bool json = false;
};

Result<v1::TransactRequest> PlanPut(const PutOptions& options) {
  v1::TransactRequest request;
  if (options.if_absent)
    *request.add_conditions() = ConditionAt(v1::Condition::ABSENT, options.path);
  if (options.tag) {
    (*request.add_conditions() = ConditionAt(v1::Condition::TAG, options.path))
        .set_tag(Printable(*options.tag));
  }
  v1::Step& step = *request.add_steps() =
      StepAt(options.renew ? v1::Step::KEEP : v1::Step::PUT, options.path);
  step.set_is_sequential(options.sequential);
  if (options.ttl) {
    ASSIGN_OR_RETURN(const uint32_t seconds,
                     ParseStepSeconds(*options.ttl, options.renew ? 0 : 1, BareNumber::kRefused));
    step.set_seconds(seconds);
  }
  if (options.mode) {
    ASSIGN_OR_RETURN(const uint32_t mode, ParseFileMode(*options.mode));
    step.set_mode(mode);
  }
  return request;
}

Result<ExitCode> RunPutVerb(const PutOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(const v1::TransactRequest typed, PlanPut(options));
  v1::TransactRequest request = typed;
  ASSIGN_OR_RETURN(TransactionCaller caller, TransactionCaller::OpenAbove(request));
  StagedContents contents(caller.descriptor());
  v1::Step& step = *request.mutable_steps(0);
  if (!options.renew) {
    RETURN_IF_ERROR(options.text ? contents.FillFromText(*options.text, step)
                                 : contents.FillFromDescriptor(STDIN_FILENO, step));
    if (!options.text) RETURN_IF_ERROR(CheckInputIsComplete());
  }
  ASSIGN_OR_RETURN(const v1::TransactResponse response, caller.Transact(request));
  if (!response.has_succeeded()) {
    return ReportFailedCondition(typed.conditions(0), options.json, console);
  }
  const v1::StepResult& result = response.results(0);
  const std::string path = PathOfResult(typed.steps(0), result);
  if (options.json) {
    PrintJson({{"path", path}, {"tag", result.tag()}}, console);
  } else {
    console.out << (options.sequential ? WithoutControls(path) : result.tag()) << "\n";
  }
  return ExitCode::kOk;
}

}  // namespace

void AddGetVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand("get", "Read a file and its version tag atomically");
  verb.footer("For a symbolic link, print the link's target and the tag of the link itself.");
  auto options = std::make_shared<GetOptions>();
  verb.add_option("file", options->path, "File on a Cairn mount")->required();
  CLI::Option* out = verb.add_option("out", options->out,
                                     "Write the contents to this file and print the tag (default: "
                                     "print the contents, with the tag on standard error)");
  verb.add_flag("--tag", options->only_tag, "Print only the tag")->excludes(out);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunGetVerb(*options, console); };
  });
}

void AddPutVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb =
      *app.add_subcommand("put", "Replace a file atomically, optionally with compare-and-swap");
  verb.footer(
      "Prints the new tag, or the path with --sequential.\n"
      "Exit code 9: the condition failed. 10: the outcome is unknown.");
  auto options = std::make_shared<PutOptions>();
  verb.add_option("file", options->path, "File on a Cairn mount")->required();
  CLI::Option* text =
      AddTextOption(verb, "text", options->text, "File contents (default: standard input)");
  CLI::Option* tag =
      AddTextOption(verb, "--if", options->tag, "Write only if the file has this tag");
  tag->type_name("TAG");
  CLI::Option* absent =
      verb.add_flag("--if-absent", options->if_absent, "Write only if the file does not exist")
          ->excludes(tag);
  CLI::Option* ttl = AddTextOption(verb, "--ttl", options->ttl, "Remove the file after this time");
  ttl->type_name("DURATION");
  CLI::Option* mode = AddTextOption(verb, "--mode", options->mode, "File permissions, in octal");
  CLI::Option* sequential =
      verb.add_flag("--sequential", options->sequential, "Append a sequence number to the name");
  sequential->excludes(tag, absent);
  verb.add_flag("--renew", options->renew, "Only update the time to live; 0s disables expiry")
      ->needs(ttl)
      ->excludes(text, absent, mode, sequential);
  verb.add_flag("--json", options->json, "Print JSON");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return RunPutVerb(*options, console); };
  });
}

}  // namespace cairn
