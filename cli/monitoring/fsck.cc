#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cli/connection/admin_client.h"
#include "cli/files/risk_text.h"
#include "cli/files/search_pages.h"
#include "cli/monitoring/fsck_ranges.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"
#include "cli/verb.h"
#include "common/thread.h"

namespace cairn {

namespace {
// A page waits for chunkservers that do not answer.
constexpr Duration kFsckTry = std::chrono::seconds(30);
constexpr Duration kFsckPageTime = std::chrono::seconds(70);
constexpr Duration kSumsPause = std::chrono::milliseconds(500);

struct FsckOptions {
  ClusterOptions cluster;
  bool repair = false;
};

using FilesAtRisks = std::vector<v1::FilesAtRisk>;

void AddPage(const v1::CheckChunksResponse& page, v1::CheckChunksResponse& all) {
  all.mutable_findings()->MergeFrom(page.findings());
  all.set_chunks_seen(all.chunks_seen() + page.chunks_seen());
  std::set<uint32_t> silent(all.silent_servers().begin(), all.silent_servers().end());
  silent.insert(page.silent_servers().begin(), page.silent_servers().end());
  all.mutable_silent_servers()->Assign(silent.begin(), silent.end());
}

// Surplus copies go by themselves.
bool IsWrong(const v1::ChunkFinding& finding) {
  return finding.code() != "SURPLUS" && !finding.set_aside();
}

std::string Seen(const v1::CheckChunksResponse& all) {
  return CountText(all.chunks_seen(), "stored chunk") + " checked";
}

// "2 ORPHAN (8.0 KiB, 1 set aside), 1 MISSING"
std::string CountsText(const v1::CheckChunksResponse& all) {
  struct Tally {
    uint64_t chunks = 0, bytes = 0, set_aside = 0;
  };
  std::map<std::string, Tally> counts;
  for (const v1::ChunkFinding& finding : all.findings()) {
    Tally& count = counts[finding.code()];
    ++count.chunks;
    count.bytes += finding.bytes();
    count.set_aside += finding.set_aside() ? 1 : 0;
  }
  std::string text;
  for (const auto& [code, count] : counts) {
    text += fmt::format("{}{} {}", text.empty() ? "" : ", ", count.chunks, code);
    if (count.bytes == 0) continue;
    text += fmt::format(" ({}", FormatBytes(count.bytes));
    if (count.set_aside > 0) text += fmt::format(", {} set aside", count.set_aside);
    text += ")";
  }
  return text;
}

std::string PathText(const v1::ChunkFinding& finding) {
  const std::string path = finding.path().empty() ? "-" : finding.path();
  return finding.and_more() ? path + " (and more chunks of this file)" : path;
}

void PrintFindings(const v1::CheckChunksResponse& all, const Console& console) {
  Table table({"CODE", "CHUNK", "SERVER", "GROUP", "BYTES", "DONE", "PATH"});
  for (const v1::ChunkFinding& finding : all.findings()) {
    table.Add({finding.code(), fmt::format("{}/{}", finding.inode(), finding.index()),
               std::to_string(finding.server()), std::to_string(finding.group()),
               finding.bytes() == 0 ? "-" : FormatBytes(finding.bytes()),
               finding.set_aside() ? "set aside" : "-",
               PathText(finding)},
              IsWrong(finding) ? Colour::kBad : Colour::kNone);
  }
  if (!table.empty()) table.Print(console);
}

void PrintWrongSums(const v1::CheckSumsResponse& sums, const Console& console) {
  if (sums.wrong_sums() == 0) return;
  for (const std::string& example : sums.examples()) console.out << example << "\n";
  console.out << CountText(sums.wrong_sums(), "usage total")
              << " of 'cairn du' did not match the files: "
              << (sums.recounts() ? "all totals are being recalculated"
                                  : "use --repair to recalculate all totals")
              << "\n";
}

void PrintSummary(const v1::CheckChunksResponse& all, const FilesAtRisks& risks,
                  const v1::CheckSumsResponse& sums, bool repair, const Console& console) {
  PrintFindings(all, console);
  PrintWrongSums(sums, console);
  for (const uint32_t server : all.silent_servers()) {
    console.out << fmt::format("chunkserver {} did not respond: its chunks were not checked\n",
                               server);
  }
  for (const v1::FilesAtRisk& files : risks) console.out << FilesAtRiskText(files);
  const std::string counts = CountsText(all);
  const bool saw_all = all.silent_servers().empty() && risks.empty() && sums.wrong_sums() == 0;
  const char* const clean = saw_all ? "all is well" : "no errors in these chunks";
  console.out << Seen(all) << ": " << (counts.empty() ? clean : counts) << "\n";
  const bool orphans = counts.find("ORPHAN") != std::string::npos;
  if (orphans && !repair) {
    console.out << "use --repair to set aside ORPHAN chunks; they are deleted a day later\n";
  }
}

void PrintFsckJson(const v1::CheckChunksResponse& all, const FilesAtRisks& risks,
                   const v1::CheckSumsResponse& sums, const Console& console) {
  Json document = ToJson(all);
  document.erase("reserved_inodes");
  for (const v1::FilesAtRisk& files : risks) document["files_at_risk"].push_back(ToJson(files));
  if (sums.wrong_sums() > 0) {
    document["sums"] = ToJson(sums);
    document["sums"].erase("check");
  }
  PrintJson(document, console);
}

ExitCode ExitOf(const v1::CheckChunksResponse& all, const FilesAtRisks& risks) {
  bool wrong = !all.silent_servers().empty();
  for (const v1::FilesAtRisk& files : risks) wrong = wrong || files.risk() > v1::RISK_LAST_COPY;
  for (const v1::ChunkFinding& finding : all.findings()) wrong = wrong || IsWrong(finding);
  return wrong ? ExitCode::kPartial : ExitCode::kOk;
}

// Returns 0 if the leader does not tell.
uint64_t FetchStoredCopies(AdminClient& client) {
  v1::Overview overview;
  (void)client.CallLeader("GetOverview", v1::GetOverviewRequest(), overview,
                          Deadline::After(kAskTime));
  uint64_t copies = 0;
  for (const auto& cell : overview.redundancy()) copies += cell.chunks() * cell.present();
  return copies;
}

// An older leader that has taken over meanwhile goes past the bound.
void DropFindingsBeyond(const InodeRange& range, v1::CheckChunksResponse& page) {
  auto& findings = *page.mutable_findings();
  while (range.last != 0 && !findings.empty() && findings.rbegin()->inode() > range.last) {
    findings.RemoveLast();
  }
}

// Asks for the next page of each range, all at once. Each has a client of its own.
std::vector<Result<v1::CheckChunksResponse>> FetchPages(std::vector<AdminClient>& clients,
                                                        std::span<const InodeRange> ranges,
                                                        bool repair) {
  std::vector<Result<v1::CheckChunksResponse>> pages(ranges.size());
  std::vector<Thread> threads;
  for (size_t i = 0; i < ranges.size(); ++i) {
    threads.emplace_back("fsck", [&, i] {
      v1::CheckChunksRequest request;
      request.set_repair(repair);
      request.set_after_inode(ranges[i].after);
      request.set_last_inode(ranges[i].last);
      const Status status = clients[i].CallLeader("CheckChunks", request, *pages[i],
                                                  Deadline::After(kFsckPageTime), kFsckTry);
      if (status.ok()) return DropFindingsBeyond(ranges[i], *pages[i]);
      pages[i] = Fail(status);
    });
  }
  for (Thread& thread : threads) thread.Join();
  return pages;
}

// What the pages found is in `all` also if one of them has failed.
Status CheckNextPages(std::vector<AdminClient>& clients, bool repair, FsckRanges& ranges,
                      v1::CheckChunksResponse& all) {
  const std::vector<InodeRange> asked = ranges.Next();
  const auto pages = FetchPages(clients, asked, repair);
  Status first_error;
  for (size_t i = 0; i < pages.size(); ++i) {
    if (pages[i].has_value()) AddPage(*pages[i], all);
    const Status taken = pages[i] ? ranges.Advance(asked[i], *pages[i]) : pages[i].error();
    if (first_error.ok()) first_error = taken;
  }
  all.set_next_inode(ranges.checked_inode());
  all.set_end(ranges.is_done());
  return first_error;
}

// All pages; what is found is in `all` also when something comes in between.
Status CheckAll(AdminClient& client, const FsckOptions& options, const Console& console,
                v1::CheckChunksResponse& all) {
  const Interruption interruption;
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  std::optional<uint64_t> total;
  std::vector<AdminClient> clients;
  while (clients.size() < FsckRanges::kAtOnce) clients.push_back(client.Clone());
  FsckRanges ranges;
  while (true) {
    RETURN_IF_ERROR(CheckNextPages(clients, options.repair, ranges, all));
    if (ranges.is_done()) return OkStatus();
    if (!total) total = FetchStoredCopies(client);
    progress.Show({"checking", "copies", all.chunks_seen(), *total});
    if (interruption.Rest(Duration::zero())) {
      return Status::Error(ErrorCode::kCancelled, "interrupted after inode {}", all.next_inode());
    }
  }
}

// Finds the files that cannot be read or have one copy left. An older leader names none.
Status FindFilesAtRisk(AdminClient& client, bool json, const Console& console,
                       FilesAtRisks& risks) {
  const Result<v1::FileSearch> search = RunFileSearch(client, {}, json, console);
  if (!search && search.error().code() == ErrorCode::kUnimplemented) return OkStatus();
  RETURN_IF_ERROR(search);
  for (const v1::FilesAtRisk& files : search->found()) {
    if (files.files() > 0 || !files.complete()) risks.push_back(files);
  }
  return OkStatus();
}

// A cluster that keeps no sums, or is counting them, has nothing to compare.
Status CheckKeptSums(AdminClient& client, const FsckOptions& options, const Console& console,
                     v1::CheckSumsResponse& sums) {
  const Interruption interruption;
  const SystemClock clock;
  ProgressReport progress(console, clock, options.cluster.json);
  v1::CheckSumsRequest request;
  request.set_recount(options.repair);
  for (Duration pause = std::chrono::milliseconds(2);; pause = std::min(2 * pause, kSumsPause)) {
    const Status asked = client.CallLeader("CheckSums", request, sums, Deadline::After(kFsckTry));
    const ErrorCode code = asked.code();
    if (code == ErrorCode::kUnimplemented || code == ErrorCode::kNotSupported) return OkStatus();
    if (!asked.ok() || sums.done()) return asked;
    request.set_check(sums.check());
    progress.Show({"adding up", "inodes", sums.checked_inodes(), sums.inodes()});
    if (interruption.Rest(pause)) return {ErrorCode::kCancelled, "interrupted"};
  }
}

Result<ExitCode> Fsck(const FsckOptions& options, const Console& console) {
  ASSIGN_OR_RETURN(AdminClient client, OpenCluster(options.cluster));
  v1::CheckChunksResponse all;
  FilesAtRisks risks;
  Status checked = CheckAll(client, options, console, all);
  std::stable_sort(all.mutable_findings()->pointer_begin(), all.mutable_findings()->pointer_end(),
                   [](const auto* a, const auto* b) { return a->inode() < b->inode(); });
  if (checked.ok()) checked = FindFilesAtRisk(client, options.cluster.json, console, risks);
  v1::CheckSumsResponse sums;
  if (checked.ok()) checked = CheckKeptSums(client, options, console, sums);
  // What was found, and set aside, is told whatever came in between.
  if (options.cluster.json) {
    PrintFsckJson(all, risks, sums, console);
  } else if (checked.ok() || !all.findings().empty()) {
    PrintSummary(all, risks, sums, options.repair, console);
  }
  RETURN_IF_ERROR(checked);
  return sums.wrong_sums() > 0 && !sums.recounts() ? ExitCode::kPartial : ExitOf(all, risks);
}
}  // namespace

void AddFsckVerb(CLI::App& app, Action& chosen) {
  CLI::App& verb = *app.add_subcommand(
      "fsck", "Check stored chunks against file metadata (read-only by default)");
  auto options = std::make_shared<FsckOptions>();
  AddClusterOptions(verb, options->cluster);
  verb.add_flag(
      "--repair", options->repair,
      "Set aside orphaned chunks (deleted a day later) and recalculate incorrect usage totals");
  verb.callback([&chosen, options] {
    chosen = [options](const Console& console) { return Fsck(*options, console); };
  });
}

}  // namespace cairn
