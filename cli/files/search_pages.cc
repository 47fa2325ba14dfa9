#include "cli/files/search_pages.h"

#include <nlohmann/json.hpp>

#include "cli/files/risk_text.h"
#include "cli/output/interruption.h"
#include "cli/output/progress_report.h"

namespace cairn {
namespace {

constexpr Duration kSearchPageTime = std::chrono::seconds(60);
constexpr std::string_view kShortFileRow = "{:<6}  {:<6}  {:<10}  {:<10}  {:<13}  {}\n";
constexpr std::string_view kShortFilesOpening = R"({"files":[)";

Result<v1::SearchFilesResponse> FetchSearchPage(AdminClient& client,
                                                const v1::SearchFilesRequest& request) {
  v1::SearchFilesResponse page;
  const Status status = client.CallLeader("SearchFiles", request, page,
                                          Deadline::After(kSearchPageTime), kSearchPageTime / 2);
  if (status.code() == ErrorCode::kUnimplemented) {
    return Fail(status.code(), "the metaserver leader is too old to search for files: upgrade it");
  }
  RETURN_IF_ERROR(status);
  return page;
}

}  // namespace

Result<v1::FileSearch> RunFileSearch(AdminClient& client, const FileQuery& query, bool json,
                                     const Console& console) {
  const Interruption interruption;
  const SystemClock clock;
  const BootTime began = clock.Now();
  ProgressReport progress(console, clock, json);
  std::optional<uint64_t> inodes;
  v1::SearchFilesRequest request;
  request.mutable_search()->add_stack()->set_directory(query.top);
  request.mutable_without_disks()->Assign(query.without_disks.begin(), query.without_disks.end());
  request.set_list(query.on_page != nullptr);
  while (!interruption.Rest(Duration::zero())) {
    ASSIGN_OR_RETURN(const v1::SearchFilesResponse page, FetchSearchPage(client, request));
    if (!page.files().empty()) progress.Clear();
    if (query.on_page) query.on_page(page);
    const bool is_late = query.patience && clock.Now() - began >= *query.patience;
    if (page.search().stack().empty() || is_late) return page.search();
    *request.mutable_search() = page.search();
    if (!inodes) inodes = FetchInodeCount(client);
    progress.Show(
        {"searching", "inodes", page.search().entries_seen(), *inodes, /*may_end_early=*/true});
  }
  return Fail(ErrorCode::kCancelled, "interrupted");
}

void ShortFileList::Add(v1::ShortFile file) {
  const bool is_first = files_++ == 0;
  bytes_ += file.size();
  file.set_path(prefix_ + file.path());
  if (json_) {
    console_.out << (is_first ? kShortFilesOpening : ",") << JsonText(ToJson(file));
    return;
  }
  if (is_first) {
    console_.out << fmt::format(kShortFileRow, "COPIES", "LAYOUT", "SIZE", "AFFECTED", "WHY",
                                "PATH");
  }
  const uint64_t affected = file.risk() == v1::RISK_NONE ? file.size() : file.bytes_at_risk();
  console_.out << fmt::format(kShortFileRow, file.copies(), file.layout_copies(),
                              FormatBytes(file.size()), FormatBytes(affected),
                              RiskWord(file.risk()), file.path());
}

void ShortFileList::End(const Json& rest) const {
  if (!json_) return;
  console_.out << (files_ == 0 ? kShortFilesOpening : "") << "]," << JsonText(rest).substr(1)
               << "\n";
}

}  // namespace cairn
