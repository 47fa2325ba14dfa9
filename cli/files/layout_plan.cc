#include "cli/files/layout_plan.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

#include "cli/files/layout_text.h"
#include "rpc/pool_layout.h"

namespace cairn {
namespace {

struct TransferPools {
  const v1::PoolStatus* from = nullptr;
  const v1::PoolStatus* to = nullptr;
};

Result<TransferPools> FindTransferPools(const v1::LayoutStatus& status,
                                        const v1::PoolTransfer& transfer) {
  TransferPools pools;
  for (const v1::PoolStatus& each : status.pools()) {
    if (each.pool().id() == transfer.from_pool()) pools.from = &each;
    if (each.pool().id() == transfer.to_pool()) pools.to = &each;
  }
  if (pools.from != nullptr && pools.to != nullptr) return pools;
  return Fail(ErrorCode::kUnavailable, "the leader has no status of pool {}: run the command again",
              pools.from == nullptr ? transfer.from_pool() : transfer.to_pool());
}

std::string NumberedPoolText(const v1::Pool& pool) {
  return fmt::format("pool {} ({})", pool.id(), PoolLayoutText(pool));
}

bool LowersTolerance(const v1::PoolStatus& from, const v1::PoolStatus& to) {
  if (!to.is_readable()) return from.pool().id() != to.pool().id();
  return from.is_readable() && (to.tolerance().hosts() < from.tolerance().hosts() ||
                                to.tolerance().disks() < from.tolerance().disks());
}

uint32_t CountSpareCopies(const v1::Pool& pool) {
  return pool.has_code() ? pool.code().parity_parts() : pool.copies() - 1;
}

// Space that a transfer frees is not set off against the others, which may run first.
uint64_t GrowthOfTransfer(const v1::Pool& from, const v1::Pool& to, uint64_t size_bytes) {
  const bool shares_disks =
      from.disk_class().empty() || to.disk_class().empty() || from.disk_class() == to.disk_class();
  const uint64_t needed = DiskBytesIn(to, size_bytes);
  return shares_disks ? needed - std::min(needed, DiskBytesIn(from, size_bytes)) : needed;
}

std::vector<std::string> TransferRow(const v1::LayoutStatus& status,
                                     const v1::PoolTransfer& transfer) {
  const std::string files = std::to_string(transfer.files());
  const uint64_t size = transfer.size_bytes();
  const Result<TransferPools> pools = FindTransferPools(status, transfer);
  if (!pools) {
    return {fmt::format("pool {}", transfer.from_pool()),
            fmt::format("pool {}", transfer.to_pool()),
            files,
            FormatBytes(size),
            "-",
            "-"};
  }
  const v1::Pool& from = pools->from->pool();
  const v1::Pool& to = pools->to->pool();
  return {NumberedPoolText(from),
          NumberedPoolText(to),
          files,
          FormatBytes(size),
          FormatBytes(DiskBytesIn(from, size)) + " -> " + FormatBytes(DiskBytesIn(to, size)),
          PoolToleranceText(*pools->from) + " -> " + PoolToleranceText(*pools->to)};
}

}  // namespace

void AddLayoutPage(const v1::ApplyLayoutResponse& page, v1::ApplyLayoutResponse& sum) {
  sum.set_files(sum.files() + page.files());
  sum.set_unsettled_files(sum.unsettled_files() + page.unsettled_files());
  sum.set_small_files(sum.small_files() + page.small_files());
  sum.set_uncodable_files(sum.uncodable_files() + page.uncodable_files());
  sum.set_other_chunk_sizes(sum.other_chunk_sizes() + page.other_chunk_sizes());
  sum.set_shared_files(sum.shared_files() + page.shared_files());
  sum.set_damaged_files(sum.damaged_files() + page.damaged_files());
  for (const v1::PoolTransfer& transfer : page.transfers()) {
    auto& known = *sum.mutable_transfers();
    const auto same = std::find_if(known.begin(), known.end(), [&](const v1::PoolTransfer& each) {
      return each.from_pool() == transfer.from_pool() && each.to_pool() == transfer.to_pool();
    });
    if (same == known.end()) {
      *sum.add_transfers() = transfer;
      continue;
    }
    same->set_files(same->files() + transfer.files());
    same->set_size_bytes(same->size_bytes() + transfer.size_bytes());
  }
}

uint64_t SumTransferBytes(const v1::ApplyLayoutResponse& walk) {
  uint64_t bytes = 0;
  for (const v1::PoolTransfer& transfer : walk.transfers()) bytes += transfer.size_bytes();
  return bytes;
}

Status CheckPlanTolerance(const LayoutPlan& plan) {
  for (const v1::PoolTransfer& transfer : plan.walk.transfers()) {
    ASSIGN_OR_RETURN(const TransferPools pools, FindTransferPools(plan.status, transfer));
    if (!LowersTolerance(*pools.from, *pools.to)) {
      // A source that is degraded just now must not make a weaker layout look equal.
      if (CountSpareCopies(pools.to->pool()) >= CountSpareCopies(pools.from->pool())) continue;
      return Status::Error(ErrorCode::kNotEmpty,
                           "moving from {} to {} lowers the redundancy; --less-safe allows that",
                           NumberedPoolText(pools.from->pool()),
                           NumberedPoolText(pools.to->pool()));
    }
    return Status::Error(ErrorCode::kNotEmpty,
                         "moving from {} to {} lowers the fault tolerance from {} to {}; "
                         "--less-safe allows that",
                         NumberedPoolText(pools.from->pool()), NumberedPoolText(pools.to->pool()),
                         PoolToleranceText(*pools.from), PoolToleranceText(*pools.to));
  }
  return OkStatus();
}

Status CheckPlanSpace(const LayoutPlan& plan) {
  std::map<std::string, uint64_t> growth_by_class;  // Pools of one class fill the same disks.
  std::vector<const v1::PoolStatus*> growing;
  for (const v1::PoolTransfer& transfer : plan.walk.transfers()) {
    ASSIGN_OR_RETURN(const TransferPools pools, FindTransferPools(plan.status, transfer));
    const v1::Pool& to = pools.to->pool();
    const uint64_t growth = GrowthOfTransfer(pools.from->pool(), to, transfer.size_bytes());
    growth_by_class[to.disk_class()] += growth;
    if (growth > 0) growing.push_back(pools.to);
  }
  for (const v1::PoolStatus* to : growing) {
    const uint64_t growth = growth_by_class[to->pool().disk_class()];
    const uint64_t available = DiskBytesIn(to->pool(), to->available_bytes());
    if (growth <= available) continue;
    return Status::Error(ErrorCode::kNoSpace,
                         "not enough space: the move needs {} more on the disks of {}, which have "
                         "{} available",
                         FormatBytes(growth), NumberedPoolText(to->pool()), FormatBytes(available));
  }
  return OkStatus();
}

void PrintLayoutPlan(const std::string& path, const LayoutPlan& plan, const Console& console) {
  const v1::ApplyLayoutResponse& walk = plan.walk;
  Table table({"FROM", "TO", "FILES", "SIZE", "ON DISKS", "SURVIVES"});
  for (const v1::PoolTransfer& transfer : walk.transfers()) {
    table.Add(TransferRow(plan.status, transfer));
  }
  console.out << fmt::format("{}: {} examined, {} to move\n", WithoutControls(path),
                             CountText(walk.files(), "file"),
                             table.empty() ? "nothing" : FormatBytes(SumTransferBytes(walk)));
  if (!table.empty()) table.Print(console);
  const auto note = [&](uint64_t count, std::string_view text) {
    if (count > 0) console.out << fmt::format("{}: {}\n", CountText(count, "file"), text);
  };
  if (table.empty()) note(walk.unsettled_files(), "former copies are not removed yet");
  note(walk.small_files(), "too small to move; left in the pool for writes");
  note(walk.uncodable_files(),
       "chunks too small or too many for the code; left in the pool for writes");
  note(walk.other_chunk_sizes(), "chunk size differs from the directory's, and does not change");
  note(walk.shared_files(),
       "some data stays, because a clone, a snapshot or the trash needs it in its pool");
}

Json LayoutPlanJson(const std::string& path, const LayoutPlan& plan) {
  Json answer = {{"path", path}};
  answer.update(ToJson(plan.walk));
  for (int i = 0; i < plan.walk.transfers_size(); ++i) {
    const v1::PoolTransfer& transfer = plan.walk.transfers(i);
    const Result<TransferPools> pools = FindTransferPools(plan.status, transfer);
    if (!pools) continue;
    const auto describe = [&](const v1::PoolStatus& pool) -> Json {
      return {{"layout", PoolLayoutText(pool.pool())},
              {"disk_bytes", std::to_string(DiskBytesIn(pool.pool(), transfer.size_bytes()))},
              {"tolerance", ToJson(pool.tolerance())},
              {"is_readable", pool.is_readable()}};
    };
    Json& entry = answer["transfers"][static_cast<size_t>(i)];
    entry["before"] = describe(*pools->from);
    entry["after"] = describe(*pools->to);
  }
  return answer;
}

}  // namespace cairn
