#include "metaserver/machine/usage/sum_check.h"

#include <utility>

#include "metaserver/machine/usage/readiness.h"
#include "metaserver/machine/usage/sums.h"
#include "namespace/rows/scan_rows.h"

namespace cairn {
namespace {

constexpr size_t kMostExamples = 10;
constexpr uint64_t kInodesPerProgress = 4096;

std::string AmountText(const Amount& amount) {
  return fmt::format("{} bytes, {} allocated, {} files, {} directories", amount.bytes,
                     amount.allocated_bytes, amount.files, amount.directories);
}

std::string OwnerText(uint64_t owner) {
  const auto id = static_cast<uint32_t>(owner);
  return fmt::format("{} {}", owner == schema::UserOwner(id) ? "user" : "group", id);
}

class SumCheck {
 public:
  explicit SumCheck(const ReadView& view) : view_(view) {}

  Status AddInodes(const std::function<bool(uint64_t)>& goes_on) {
    uint64_t count = 0;
    bool is_wanted = true;
    const auto add = [&](std::string_view, const v1::InodeRecord& inode) {
      const InodeId id(inode.attributes().inode());
      counted_.Add(id, SummaryOf(inode));
      if (IsDirectory(inode) && id != kRootInode) parents_[id] = InodeId(inode.parent());
      if (++count % kInodesPerProgress == 0 && goes_on) is_wanted = goes_on(count);
      return is_wanted;
    };
    RETURN_IF_ERROR(ScanRows<v1::InodeRecord>(view_, schema::kInodePrefix, add));
    if (!is_wanted) {
      return Status(ErrorCode::kCancelled, "verification of the usage totals was cancelled");
    }
    counted_.AddUpwards([this](InodeId directory) { return ParentOf(directory); });
    return OkStatus();
  }

  Status CompareTrees() {
    const auto compare = [&](std::string_view key, std::string_view row) {
      const InodeId directory(schema::KeyNumber(key.substr(1 + sizeof(uint64_t))));
      const bool is_in_place = schema::KeyInode(key) == ParentOf(directory);
      const Amount counted = is_in_place ? Take(counted_.directories, directory) : Amount();
      Compare(Parse(row), counted, [&] { return fmt::format("directory {}", directory); });
    };
    RETURN_IF_ERROR(VisitRawRows(view_, schema::kTreeSumsPrefix, compare));
    for (const auto& entry : counted_.directories) {
      Compare(Amount(), entry.second, [&] { return fmt::format("directory {}", entry.first); });
    }
    return OkStatus();
  }

  Status CompareOwners() {
    const auto compare = [&](std::string_view key, std::string_view row) {
      const uint64_t owner = schema::KeyNumber(key.substr(1));
      Compare(Parse(row), Take(counted_.owners, owner), [&] { return OwnerText(owner); });
    };
    RETURN_IF_ERROR(VisitRawRows(view_, schema::kOwnerSumsPrefix, compare));
    for (const auto& entry : counted_.owners) {
      Compare(Amount(), entry.second, [&] { return OwnerText(entry.first); });
    }
    return OkStatus();
  }

  WrongSums TakeWrong() { return std::move(wrong_); }

 private:
  InodeId ParentOf(InodeId directory) const {
    const auto found = parents_.find(directory);
    return found == parents_.end() ? InodeId() : found->second;
  }
  template <typename Key>
  static Amount Take(absl::flat_hash_map<Key, Amount>& amounts, Key key) {
    const auto node = amounts.extract(key);
    return node.empty() ? Amount() : node.mapped();
  }
  static Amount Parse(std::string_view row) {
    v1::Sums sums;
    const bool parses = sums.ParseFromArray(row.data(), static_cast<int>(row.size()));
    return parses ? Amount::From(sums) : Amount();
  }
  template <typename Name>
  void Compare(const Amount& stored, const Amount& counted, const Name& name) {
    if (stored == counted || ++wrong_.count > kMostExamples) return;
    wrong_.examples.push_back(
        fmt::format("{}: recorded {}; actual {}", name(), AmountText(stored), AmountText(counted)));
  }

  const ReadView& view_;
  Amounts counted_;
  absl::flat_hash_map<InodeId, InodeId> parents_;
  WrongSums wrong_;
};

}  // namespace

Result<WrongSums> CheckSums(const ReadView& view, const std::function<bool(uint64_t)>& goes_on) {
  ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view));
  RETURN_IF_ERROR(CheckHasSums(state));
  SumCheck check(view);
  RETURN_IF_ERROR(check.AddInodes(goes_on));
  RETURN_IF_ERROR(check.CompareTrees());
  RETURN_IF_ERROR(check.CompareOwners());
  return check.TakeWrong();
}

}  // namespace cairn
