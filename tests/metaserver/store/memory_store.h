// An ordered map behind the store's interface, for the simulator and for tests. A view copies the
// map the first time something is written while it lives.
#pragma once

#include <map>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "metaserver/store/state_home.h"

namespace cairn {

namespace memory_store {

using Rows = std::map<std::string, std::string, std::less<>>;

class MemoryView final : public ReadView {
 public:
  explicit MemoryView(std::shared_ptr<const Rows> rows) : rows_(std::move(rows)) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    auto row = rows_->find(key);
    if (row == rows_->end()) return std::optional<std::string>();
    return std::optional<std::string>(row->second);
  }

  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    for (auto row = rows_->lower_bound(std::max(prefix, from)); row != rows_->end(); ++row) {
      if (!row->first.starts_with(prefix) || !visit(row->first, row->second)) break;
    }
    return OkStatus();
  }

 private:
  std::shared_ptr<const Rows> rows_;
};

class MemoryStore final : public KvStore {
 public:
  std::unique_ptr<ReadView> View() override {
    absl::MutexLock lock(&mu_);
    return std::make_unique<MemoryView>(rows_);
  }

  Status Write(const RowChanges& changes, bool /*sync*/) override {
    absl::MutexLock lock(&mu_);
    if (rows_.use_count() > 1) rows_ = std::make_shared<Rows>(*rows_);
    for (const auto& [key, value] : changes) {
      value ? (void)rows_->insert_or_assign(key, *value) : (void)rows_->erase(key);
    }
    return OkStatus();
  }

 private:
  absl::Mutex mu_;
  std::shared_ptr<Rows> rows_ ABSL_GUARDED_BY(mu_) = std::make_shared<Rows>();
};

}  // namespace memory_store

inline std::unique_ptr<KvStore> MakeMemoryStore() {
  return std::make_unique<memory_store::MemoryStore>();
}

inline std::unique_ptr<StateHome> MakeMemoryHome() {
  class MemoryHome final : public StateHome {
   public:
    Result<std::unique_ptr<KvStore>> Open() override { return MakeMemoryStore(); }
    Result<std::unique_ptr<KvStore>> BeginAnother() override { return MakeMemoryStore(); }
    Status Switch() override { return OkStatus(); }
  };

  return std::make_unique<MemoryHome>();
}

}  // namespace cairn
