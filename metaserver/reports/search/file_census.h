// Gives health items the files that they are about, without making a request wait for a search.
//
// A request only says what is at risk now, and takes what is known. A task searches a page at a
// time, and rests for as long as it has worked. Nothing is searched unless somebody asks.
#pragma once

#include <memory>
#include <optional>

#include "absl/synchronization/mutex.h"
#include "cairn/v1/admin.pb.h"
#include "metaserver/reports/search/file_search.h"
#include "metaserver/runtime/replicated_state.h"
#include "metaserver/runtime/task_scheduler.h"

namespace cairn {

// Leaves each item at most `most` paths. Its numbers stay.
void LimitPaths(google::protobuf::RepeatedPtrField<v1::HealthItem>& items, int most);

// Thread-safe. Its parts must outlive it.
class FileCensus {
 public:
  FileCensus(ReplicatedState& state, TaskScheduler& tasks, int page_entries = kEntriesPerTreePage);

  // Fills in `files` of the items that name a risk there. A result is used only if its search has
  // looked for all that is at risk now, so an old one may name files that have since been repaired.
  void Fill(const std::shared_ptr<const MapSnapshot>& map, const ServersHealth& servers,
            v1::GetHealthResponse& health);

  // Searches one page. Returns false if there was nothing to do.
  bool Step();

 private:
  struct Question {
    std::shared_ptr<const MapSnapshot> map;
    DataRisks risks;
    Term term;
    BootTime asked;
  };
  struct Search {
    std::shared_ptr<const Question> question;
    v1::FileSearch progress;
    Status failure;
    BootTime fresh_until;  // It is set when the search has ended.
  };

  void Ask(Question question) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  v1::FilesAtRisk Answer(v1::Risk risk) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void Record(const Result<v1::SearchFilesResponse>& page) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);

  ReplicatedState& state_;
  const Clock& clock_;
  const int page_entries_;
  absl::Mutex mu_;  // It is never held while rows are read.
  std::optional<Search> running_ ABSL_GUARDED_BY(mu_);
  std::optional<Search> finished_ ABSL_GUARDED_BY(mu_);
  ScheduledTask& task_;
};

}  // namespace cairn
