#include "cli/chunkservers/removal_loss.h"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "cli/files/risk_text.h"
#include "cli/files/search_pages.h"

namespace cairn {
namespace {

constexpr Duration kRefusalSearchTime = std::chrono::seconds(10);
constexpr char kNothingIsLost[] =
    "nothing would be lost: all its data is replicated on other online disks";

// The walk misses a file that is moved meanwhile, or open and unlinked, so the groups count too.
bool MayLoseFiles(const v1::FileSearch& search) {
  return std::any_of(search.found().begin(), search.found().end(), [](const auto& files) {
    return files.files() > 0 || files.groups() > 0 || !files.complete();
  });
}

void PrintLossSums(const DiskTarget& target, const v1::FileSearch& search, const Console& console) {
  const std::string without = "without " + target.name() + ", ";
  if (!MayLoseFiles(search)) {
    console.out << without << kNothingIsLost << "\n";
    return;
  }
  for (const auto& files : search.found()) {
    console.out << without << FilesAtRiskSummary(files) << "\n";
  }
}

Json LossJson(const v1::FileSearch& search, bool complete) {
  Json found = Json::array();
  for (const v1::FilesAtRisk& files : search.found()) found.push_back(ToJson(files));
  return {{"files_at_risk", found}, {"complete", complete}};
}

}  // namespace

Result<ExitCode> ShowRemovalLoss(AdminClient& client, const Removal& removal,
                                 const std::vector<v1::ChunkserverStatus>& disks,
                                 const Console& console) {
  const bool json = removal.cluster.json;
  ShortFileList list(console, json, "");
  FileQuery query;
  for (const v1::ChunkserverStatus& disk : disks) query.without_disks.push_back(disk.server());
  query.on_page = [&](const v1::SearchFilesResponse& page) {
    for (const v1::ShortFile& file : page.files()) list.Add(file);
  };
  const Result<v1::FileSearch> search = RunFileSearch(client, query, json, console);
  if (!search && list.files() > 0) list.End(LossJson({}, false));
  RETURN_IF_ERROR(search);
  list.End(LossJson(*search, search->skipped_directories() == 0));
  if (!json) PrintLossSums(removal.target, *search, console);
  return MayLoseFiles(*search) ? ExitCode::kRefused : ExitCode::kOk;
}

std::string FetchLossText(AdminClient& client, uint32_t disk, bool json, const Console& console) {
  const Result<v1::FileSearch> search = RunFileSearch(
      client, {.without_disks = {disk}, .patience = kRefusalSearchTime}, json, console);
  if (!search) {
    if (search.error().code() == ErrorCode::kUnimplemented) return "";
    return "\ncannot list the affected files: " + search.error().message();
  }
  if (!MayLoseFiles(*search)) return std::string("\n") + kNothingIsLost;
  const std::string lister = fmt::format("cairn disk remove {} --dry-run", disk);
  std::string text = "\n";
  for (const v1::FilesAtRisk& files : search->found()) text += FilesAtRiskText(files, lister);
  text.pop_back();
  return text;
}

}  // namespace cairn
