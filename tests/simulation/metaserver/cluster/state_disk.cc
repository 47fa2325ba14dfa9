#include "tests/simulation/metaserver/cluster/state_disk.h"

#include <algorithm>
#include <forward_list>
#include <utility>

namespace cairn::testing {

struct RowVersions {
  struct Version {
    uint64_t write;
    std::optional<std::string> value;
  };
  using Row = std::forward_list<Version>;  // Newest first.

  static const std::string* ValueAt(const Row& row, uint64_t write) {
    for (const Version& version : row) {
      if (version.write <= write) return version.value ? &*version.value : nullptr;
    }
    return nullptr;
  }

  std::map<std::string, Row, std::less<>> rows;
  uint64_t writes = 0;
  uint64_t synced_writes = 0;
};

namespace {

class VersionView final : public ReadView {
 public:
  explicit VersionView(std::shared_ptr<const RowVersions> all) : all_(std::move(all)) {}

  Result<std::optional<std::string>> Get(std::string_view key) const override {
    const auto row = all_->rows.find(key);
    const auto* value =
        row == all_->rows.end() ? nullptr : RowVersions::ValueAt(row->second, write_);
    return value == nullptr ? std::optional<std::string>() : *value;
  }
  Status Scan(std::string_view prefix, std::string_view from,
              const std::function<bool(std::string_view, std::string_view)>& visit) const override {
    for (auto row = all_->rows.lower_bound(std::max(prefix, from));
         row != all_->rows.end() && row->first.starts_with(prefix); ++row) {
      const std::string* value = RowVersions::ValueAt(row->second, write_);
      if (value != nullptr && !visit(row->first, *value)) break;
    }
    return OkStatus();
  }

 private:
  const std::shared_ptr<const RowVersions> all_;
  const uint64_t write_ = all_->writes;
};

class VersionStore final : public KvStore {
 public:
  VersionStore(std::shared_ptr<RowVersions> all, StateDisk::WriteObserver on_write)
      : all_(std::move(all)), on_write_(std::move(on_write)) {}

  std::unique_ptr<ReadView> View() override { return std::make_unique<VersionView>(all_); }
  Status Write(const RowChanges& changes, bool sync) override {
    ++all_->writes;
    for (const auto& [key, value] : changes) all_->rows[key].push_front({all_->writes, value});
    if (sync) all_->synced_writes = all_->writes;
    on_write_(View());
    return OkStatus();
  }

 private:
  const std::shared_ptr<RowVersions> all_;
  const StateDisk::WriteObserver on_write_;
};

}  // namespace

class StateDisk::Home final : public StateHome {
 public:
  Home(StateDisk& disk, WriteObserver on_write, std::function<void()> on_install)
      : disk_(disk), on_write_(std::move(on_write)), on_install_(std::move(on_install)) {}

  Result<std::unique_ptr<KvStore>> Open() override { return MakeStore(current_); }
  Result<std::unique_ptr<KvStore>> BeginAnother() override {
    return MakeStore(next_ = std::make_shared<RowVersions>());
  }
  Status Switch() override {
    if (disk_.rows_ == current_) disk_.rows_ = next_;
    current_ = next_;
    on_install_();
    return OkStatus();
  }

 private:
  std::unique_ptr<KvStore> MakeStore(const std::shared_ptr<RowVersions>& rows) const {
    return std::make_unique<VersionStore>(rows, on_write_);
  }

  StateDisk& disk_;
  const WriteObserver on_write_;
  const std::function<void()> on_install_;
  std::shared_ptr<RowVersions> current_ = disk_.rows_;
  std::shared_ptr<RowVersions> next_;
};

StateDisk::StateDisk() : rows_(std::make_shared<RowVersions>()) {}

std::unique_ptr<StateHome> StateDisk::MakeHome(WriteObserver on_write,
                                               std::function<void()> on_install) {
  return std::make_unique<Home>(*this, std::move(on_write), std::move(on_install));
}

uint64_t StateDisk::LosePower(simulation::Random& random) {
  const auto before = std::exchange(rows_, std::make_shared<RowVersions>());
  const uint64_t lost = random.Below(before->writes - before->synced_writes + 1);
  for (const auto& [key, row] : before->rows) {
    const std::string* value = RowVersions::ValueAt(row, before->writes - lost);
    if (value != nullptr) rows_->rows[key].push_front({0, *value});
  }
  return lost;
}

}  // namespace cairn::testing
