#include "metaserver/reports/search/file_search.h"

#include <sys/stat.h>

#include <algorithm>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "common/printable.h"
#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/cluster/restore.h"
#include "metaserver/machine/layers/file_layers.h"
#include "namespace/pools.h"
#include "namespace/rows/rows.h"
#include "namespace/rows/schema.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

constexpr size_t kLongestPathShown = 4096;
constexpr size_t kListedBytesPerPage = 1 << 20;
constexpr uint64_t kGroupLookupsPerPage = 2'000'000;

// What the risks mean for one file.
struct FileRisks {
  std::map<v1::Risk, uint64_t> bytes;
  uint32_t layout_copies = 0;
  uint32_t copies = 0;
  uint64_t lookups = 0;  // It stays 0 if the file has no chunk.

  void Add(const GroupRisk& group, uint64_t more_bytes) {
    bytes[group.risk] += more_bytes;
    copies = std::min(copies, group.copies);
  }
};

// A chunk has the worst risk of its parts.
const GroupRisk* FindWorstRisk(const ChunkGroups& groups, const DataRisks& risks) {
  const GroupRisk* worst = nullptr;
  for (uint32_t part = 0; part < groups.count(); ++part) {
    const auto group = risks.groups.find(groups.Of(part));
    if (group == risks.groups.end()) continue;
    if (worst == nullptr || group->second.risk > worst->risk) worst = &group->second;
  }
  return worst;
}

// The chunks of a file go round its groups, so a long run takes only one lookup for each group.
void AddRunRisks(uint64_t size, const v1::Pool& pool, const v1::Layout& layout,
                 const v1::ChunkRun& run, const DataRisks& risks, FileRisks& file) {
  const uint64_t chunk_size = layout.chunk_size();
  const uint64_t chunks = size / chunk_size + (size % chunk_size == 0 ? 0 : 1);
  const uint64_t first = run.first();
  const uint64_t end = std::min(chunks, first + run.count());
  const uint64_t period =
      GroupsOf(pool, layout.generation()).count / std::max(GeometryOf(pool.code()).parts(), 1U);
  for (uint64_t index = first; index < std::min(end, first + period); ++index) {
    ++file.lookups;
    const std::optional<ChunkGroups> groups = LocateGroups(&pool, layout, index);
    const GroupRisk* risk = groups ? FindWorstRisk(*groups, risks) : nullptr;
    if (risk == nullptr) continue;
    const uint64_t rounds = (end - 1 - index) / period;
    const uint64_t last = index + rounds * period;
    file.Add(*risk, rounds * chunk_size + std::min(chunk_size, size - last * chunk_size));
  }
}

// No row says whether a higher layer hides the damaged block, so it counts.
void FindDamage(const LayerSpan& span, const v1::Pool& pool, const DataRisks& risks,
                std::map<uint32_t, v1::Risk>& damaged) {
  const uint32_t parts = std::max(GeometryOf(pool.code()).parts(), 1U);
  for (auto chunk = risks.chunks.lower_bound({span.id, 0});
       chunk != risks.chunks.end() && chunk->first.inode == span.id; ++chunk) {
    damaged[chunk->first.index / parts] = chunk->second;
  }
}

// Layers in several places cover the same bytes, so the largest figure of each risk counts.
Result<FileRisks> RisksOfFile(const ReadView& view, InodeId id, const v1::InodeRecord& inode,
                              const MapSnapshot& map, const DataRisks& risks) {
  const uint64_t size = inode.attributes().size();
  const uint64_t chunk_size = inode.file().layout().chunk_size();
  const v1::Pool* own = map.FindPool(PoolId(inode.file().layout().pool()));
  if (own == nullptr || chunk_size == 0) return FileRisks();
  ASSIGN_OR_RETURN(const std::vector<LayerSpan> spans, ListLayerSpans(view, id, inode.file()));
  FileRisks file{.bytes = {}, .layout_copies = own->copies(), .copies = own->copies()};
  std::map<uint32_t, v1::Risk> damaged;
  for (const LayerSpan& span : spans) {
    const v1::Pool* pool = map.FindPool(PoolId(span.layout.pool()));
    if (pool == nullptr) continue;
    FileRisks layer{.bytes = {}, .copies = EquivalentCopiesOf(*pool)};
    if (&span == &spans.front()) file.layout_copies = file.copies = layer.copies;
    file.layout_copies = std::min(file.layout_copies, layer.copies);
    for (const v1::ChunkRun& run : span.runs)
      AddRunRisks(size, *pool, span.layout, run, risks, layer);
    for (const auto& [risk, bytes] : layer.bytes)
      file.bytes[risk] = std::max(file.bytes[risk], bytes);
    file.copies = std::min(file.copies, layer.copies);
    file.lookups += layer.lookups;
    FindDamage(span, *pool, risks, damaged);
  }
  for (const auto& [index, risk] : damaged) {
    const uint64_t offset = index * chunk_size;
    if (offset < size) file.Add({risk, 0}, std::min(chunk_size, size - offset));
  }
  return file;
}

// A path that is too long keeps its end, after "...".
std::string PathBelowTop(const WalkStack& stack, const std::string& name) {
  std::string path = "/" + Printable(name);
  for (int depth = stack.size() - 1; depth > 0; --depth) {
    const std::string& directory = stack.Get(depth).name();
    if (path.size() + directory.size() >= kLongestPathShown) return "..." + path;
    path.insert(0, "/" + Printable(directory));
  }
  return path;
}

class SearchPage final : public TreeVisitor {
 public:
  SearchPage(const ReadView& view, const MapSnapshot& map, const DataRisks& risks,
             const v1::SearchFilesRequest& request)
      : view_(view),
        map_(map),
        risks_(risks),
        lists_(request.list()),
        lists_layouts_(request.list() && request.without_disks().empty()),
        search_(request.search()) {
    for (const v1::FilesAtRisk& files : search_.found()) found_[files.risk()] = files;
  }

  Result<v1::SearchFilesResponse> Run(int max_entries) && {
    RETURN_IF_ERROR(LoadPrescription());
    CountGroups();
    if (risks_.empty() && !lists_layouts_) {
      search_.clear_stack();
    } else {
      const bool is_of_root = search_.stack(0).directory() == kRootInode.value;
      if (search_.next_layer() == 0) {
        RETURN_IF_ERROR(WalkTree(view_, max_entries, *search_.mutable_stack(), *this));
      }
      const bool has_walked = search_.stack().empty() || search_.next_layer() != 0;
      if (has_walked && is_of_root && !risks_.empty()) RETURN_IF_ERROR(SearchKept(max_entries));
    }
    StoreFound();
    *page_.mutable_search() = std::move(search_);
    return std::move(page_);
  }

  Status VisitFile(const v1::DentryRecord& entry) override {
    search_.set_entries_seen(search_.entries_seen() + 1);
    if (!S_ISREG(entry.mode())) return OkStatus();
    ASSIGN_OR_RETURN(const v1::InodeRecord inode, LoadInode(view_, InodeId(entry.inode())));
    return Examine(InodeId(entry.inode()), inode, lists_layouts_,
                   [&] { return PathBelowTop(search_.stack(), entry.name()); });
  }

  // One user's deep tree must not keep the files of the others from being named.
  Result<bool> EnterDirectory() override {
    search_.set_entries_seen(search_.entries_seen() + 1);
    if (search_.stack_size() <= kMaxWalkDepth) return true;
    search_.set_skipped_directories(search_.skipped_directories() + 1);
    return false;
  }

  bool IsFull() const override {
    return listed_bytes_ >= kListedBytesPerPage || lookups_ >= kGroupLookupsPerPage;
  }

 private:
  Status LoadPrescription() {
    if (search_.stack().empty())
      return Status(ErrorCode::kInvalidArgument, "no directory specified");
    ASSIGN_OR_RETURN(const auto top, LoadDirectory(view_, InodeId(search_.stack(0).directory())));
    const v1::Pool* pool = map_.FindPool(PoolOf(top.layout_policy()));
    if (pool == nullptr) return OkStatus();
    const uint32_t later = top.layout_policy().later_pool();
    const v1::Pool* idle = later == 0 ? nullptr : map_.FindPool(PoolId(later));
    page_.set_prescribed_copies(
        std::min(pool->copies(), EquivalentCopiesOf(idle == nullptr ? *pool : *idle)));
    return OkStatus();
  }

  // The risks may change between pages, so the highest count is kept.
  void CountGroups() {
    std::map<v1::Risk, uint32_t> counts;
    for (const auto& [id, group] : risks_.groups) counts[group.risk] += group.is_empty ? 0 : 1;
    for (const auto& [id, risk] : risks_.chunks) counts.emplace(risk, 0);
    for (const auto& [risk, count] : counts) {
      found_[risk].set_groups(std::max(found_[risk].groups(), count));
    }
  }

  Status Examine(InodeId id, const v1::InodeRecord& inode, bool lists_layout,
                 const std::function<std::string()>& path) {
    ASSIGN_OR_RETURN(const FileRisks file, RisksOfFile(view_, id, inode, map_, risks_));
    lookups_ += file.lookups;
    for (const auto& [risk, bytes] : file.bytes) {
      v1::FilesAtRisk& files = found_[risk];
      files.set_files(files.files() + 1);
      files.set_bytes(files.bytes() + bytes);
      if (files.paths_size() < kPathsPerRisk) files.add_paths(path());
    }
    const bool has_poorer_layout = file.lookups > 0 && file.copies < page_.prescribed_copies();
    if ((lists_ && !file.bytes.empty()) || (lists_layout && has_poorer_layout)) {
      List(id, path(), inode.attributes().size(), file);
    }
    return OkStatus();
  }

  // No name leads to the files that snapshots and the trash keep, but each is the user of a layer.
  // The root stays on the stack until they are done, so that the caller goes on asking.
  Status SearchKept(int max_entries) {
    InodeId last(search_.next_layer());
    search_.clear_next_layer();
    search_.clear_stack();
    Status status;
    const auto visit = [&](std::string_view key, std::string_view) {
      if (!IsWholeKey(key)) return true;
      const auto [layer, user] = ParseLayerUserKey(key);
      if (std::exchange(last, layer) != layer && (max_entries <= 0 || IsFull())) {
        search_.set_next_layer(layer.value);
        search_.add_stack()->set_directory(kRootInode.value);
        return false;
      }
      --max_entries;
      status = ExamineKept(user);
      return status.ok();
    };
    const std::string from = LayerUserKey(last, {LayerUser::Kind::kNone, InodeId()});
    RETURN_IF_ERROR(view_.Scan(schema::kLayerUserPrefix, from, visit));
    return status;
  }

  Status ExamineKept(const LayerUser& user) {
    if (user.kind != LayerUser::Kind::kSnapshot && user.kind != LayerUser::Kind::kTrash) {
      return OkStatus();
    }
    ASSIGN_OR_RETURN(const std::optional<v1::InodeRecord> row, FindHoldingRow(view_, user));
    if (!row) return OkStatus();
    return Examine(user.id, *row, false, [&] { return PathOfHolder(view_, user); });
  }

  void List(InodeId id, const std::string& path, uint64_t size, const FileRisks& risks) {
    v1::ShortFile& file = *page_.add_files();
    file.set_inode(id.value);
    file.set_path(path);
    file.set_size(size);
    file.set_copies(risks.copies);
    file.set_layout_copies(risks.layout_copies);
    if (!risks.bytes.empty()) {
      file.set_risk(risks.bytes.rbegin()->first);
      file.set_bytes_at_risk(risks.bytes.rbegin()->second);
    }
    listed_bytes_ += file.ByteSizeLong();
  }

  void StoreFound() {
    search_.clear_found();
    const uint64_t skipped = search_.skipped_directories();
    for (auto& [risk, files] : found_) {
      files.set_risk(risk);
      files.set_complete(search_.stack().empty() && skipped == 0);
      if (skipped > 0) {
        files.set_failure(
            fmt::format("{} directories are nested deeper than {}", skipped, kMaxWalkDepth));
      }
      *search_.add_found() = std::move(files);
    }
  }

  const ReadView& view_;
  const MapSnapshot& map_;
  const DataRisks& risks_;
  const bool lists_;
  const bool lists_layouts_;  // It also lists sound files that were made with too few copies.
  v1::FileSearch search_;
  std::map<v1::Risk, v1::FilesAtRisk, std::greater<>> found_;
  v1::SearchFilesResponse page_;
  size_t listed_bytes_ = 0;
  uint64_t lookups_ = 0;
};

}  // namespace

Result<DataRisks> RisksToSearch(const v1::SearchFilesRequest& request, const MapSnapshot& map,
                                const ServersHealth& servers) {
  if (map.restoring) return Fail(RestoreNotConfirmed());
  if (request.without_disks().empty()) {
    return LookAtRisks(map, servers, request.list() ? v1::RISK_COPY_MISSING : v1::RISK_LAST_COPY);
  }
  std::set<ServerId> disks;
  for (const uint32_t disk : request.without_disks()) {
    if (map.FindServer(ServerId(disk)) == nullptr) {
      return Fail(ErrorCode::kNotFound, "there is no disk {}", disk);
    }
    disks.emplace(disk);
  }
  return LookAtRemoval(map, servers, disks);
}

Result<v1::SearchFilesResponse> SearchFiles(const ReadView& view, const MapSnapshot& map,
                                            const DataRisks& risks,
                                            const v1::SearchFilesRequest& request,
                                            int max_entries) {
  return SearchPage(view, map, risks, request).Run(max_entries);
}

}  // namespace cairn
