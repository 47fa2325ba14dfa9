#include "metaserver/reports/search/file_census.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace cairn {
namespace {

// A result is used for ten times as long as its search took, and for a second at least.
constexpr int kCensusLifeFactor = 10;
constexpr Duration kShortestCensusLife = std::chrono::seconds(1);

}  // namespace

void LimitPaths(google::protobuf::RepeatedPtrField<v1::HealthItem>& items, int most) {
  for (v1::HealthItem& item : items) {
    while (item.files().paths_size() > most) item.mutable_files()->mutable_paths()->RemoveLast();
  }
}

FileCensus::FileCensus(ReplicatedState& state, TaskScheduler& tasks, int page_entries)
    : state_(state),
      clock_(tasks.clock()),
      page_entries_(page_entries),
      task_(tasks.Add("file-census", {TaskScope::kOnDemand}, [this] {
        const BootTime began = clock_.Now();
        return Step() ? clock_.Now() - began : kUntilWoken;
      })) {}

void FileCensus::Fill(const std::shared_ptr<const MapSnapshot>& map, const ServersHealth& servers,
                      v1::GetHealthResponse& health) {
  const auto has_files = [](const v1::HealthItem& item) { return item.has_files(); };
  if (std::none_of(health.items().begin(), health.items().end(), has_files)) {
    absl::MutexLock lock(&mu_);
    running_.reset();
    finished_.reset();
    return;
  }
  Question question{map, LookAtRisks(*map, servers, v1::RISK_LAST_COPY), state_.ServingTerm(),
                    clock_.Now()};
  question.risks.chunks.merge(FindDiverged(servers));
  absl::MutexLock lock(&mu_);
  Ask(std::move(question));
  for (v1::HealthItem& item : *health.mutable_items()) {
    if (item.has_files()) *item.mutable_files() = Answer(item.files().risk());
  }
}

// A search goes on while the risks only shrink, or a repair would never let it end.
void FileCensus::Ask(Question question) {
  for (std::optional<Search>* search : {&running_, &finished_}) {
    if (!search->has_value()) continue;
    const Question& earlier = *(*search)->question;
    if (earlier.term != question.term || !earlier.risks.Covers(question.risks)) search->reset();
  }
  if (running_ || (finished_ && question.asked < finished_->fresh_until)) return;
  running_ = Search{std::make_shared<const Question>(std::move(question)), {}, {}, {}};
  running_->progress.add_stack()->set_directory(kRootInode.value);
  task_.Wake();
}

v1::FilesAtRisk FileCensus::Answer(v1::Risk risk) const {
  const Search& search = finished_ ? *finished_ : *running_;
  v1::FilesAtRisk answer;
  for (const v1::FilesAtRisk& files : search.progress.found()) {
    if (files.risk() == risk) answer = files;
  }
  answer.set_risk(risk);
  answer.set_searching(running_.has_value());
  const auto age = clock_.Now() - search.question->asked;
  answer.set_age_seconds(static_cast<uint32_t>(age / std::chrono::seconds(1)));
  if (!search.failure.ok()) answer.set_failure(search.failure.message());
  return answer;
}

bool FileCensus::Step() {
  const Term term = state_.ServingTerm();
  std::shared_ptr<const Question> question;
  v1::SearchFilesRequest request;
  {
    absl::MutexLock lock(&mu_);
    if (!running_) return false;
    question = running_->question;
    if (question->term != term) {
      running_.reset();
      return false;
    }
    *request.mutable_search() = running_->progress;
  }
  const auto page =
      SearchFiles(*state_.View(), *question->map, question->risks, request, page_entries_);
  absl::MutexLock lock(&mu_);
  if (running_ && running_->question == question) Record(page);
  return true;
}

void FileCensus::Record(const Result<v1::SearchFilesResponse>& page) {
  if (page) {
    running_->progress = page->search();
    if (!running_->progress.stack().empty()) return;
  } else {
    running_->failure = page.error();
  }
  const Duration took = clock_.Now() - running_->question->asked;
  running_->fresh_until = clock_.Now() + std::max(kShortestCensusLife, kCensusLifeFactor * took);
  finished_ = std::exchange(running_, std::nullopt);
}

}  // namespace cairn
