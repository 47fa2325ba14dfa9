// Rows by id, in pages that copies of the table share. A copy with a few changed rows is cheap, so
// every state of a large map can be immutable (decision 0039).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <type_traits>
#include <utility>
#include <vector>

#include "common/status.h"

namespace cairn {

// It is used like a std::map. Each row also has a version, by which changes are found. Copies are
// independent of each other. Thread-compatible.
template <typename Id, typename Row>
class IdTable {
 public:
  using value_type = std::pair<const Id, Row>;  // NOLINT(readability-identifier-naming)

 private:
  static constexpr uint32_t kPageRows = 256;
  struct Page {
    uint64_t newest = 0;
    std::array<uint64_t, kPageRows> versions{};
    std::array<std::shared_ptr<value_type>, kPageRows> rows;
  };
  struct NumberedPage {
    uint32_t number = 0;
    std::shared_ptr<Page> page;
  };

  // NOLINTBEGIN(readability-identifier-naming): the standard library asks for these names.
  template <typename Value>
  class Iterator {
   public:
    using iterator_category = std::forward_iterator_tag;
    using difference_type = std::ptrdiff_t;
    using value_type = std::remove_const_t<Value>;
    using pointer = Value*;
    using reference = Value&;

    Iterator() = default;
    // Stands at the first row from this place on.
    Iterator(const std::vector<NumberedPage>& pages, size_t page, uint32_t slot)
        : pages_(&pages), page_(page), slot_(slot) {
      SkipEmptySlots();
    }

    Value& operator*() const { return *row_; }
    Value* operator->() const { return row_; }
    Iterator& operator++() {
      ++slot_;
      SkipEmptySlots();
      return *this;
    }
    Iterator operator++(int) {
      Iterator before = *this;
      ++*this;
      return before;
    }
    template <typename Other>
    bool operator==(const Iterator<Other>& other) const {
      return row_ == other.operator->();
    }

   private:
    void SkipEmptySlots() {
      for (; page_ < pages_->size(); ++page_, slot_ = 0) {
        for (; slot_ < kPageRows; ++slot_) {
          row_ = (*pages_)[page_].page->rows[slot_].get();
          if (row_ != nullptr) return;
        }
      }
      row_ = nullptr;
    }

    const std::vector<NumberedPage>* pages_ = nullptr;
    size_t page_ = 0;
    uint32_t slot_ = 0;
    Value* row_ = nullptr;
  };

 public:
  Iterator<const value_type> begin() const { return {pages_, 0, 0}; }
  Iterator<const value_type> end() const { return {}; }
  // These two are for changing every row, so the table ceases to share any.
  Iterator<value_type> begin() {
    for (NumberedPage& each : pages_) {
      for (std::shared_ptr<value_type>& row : Unshare(each.page).rows) {
        if (row != nullptr) Unshare(row);
      }
    }
    return {pages_, 0, 0};
  }
  Iterator<value_type> end() { return {}; }

  size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  bool contains(Id id) const { return Find(id) != nullptr; }
  Iterator<const value_type> find(Id id) const {
    return contains(id) ? Iterator<const value_type>(pages_, PlaceOf(id), SlotOf(id)) : end();
  }
  const Row& at(Id id) const {
    const Row* row = Find(id);
    CAIRN_CHECK(row != nullptr);
    return *row;
  }
  Row& at(Id id) {
    CAIRN_CHECK(contains(id));
    return (*this)[id];
  }
  Row& operator[](Id id) {
    std::shared_ptr<value_type>& row = OwnPage(id).rows[SlotOf(id)];
    if (row != nullptr) return Unshare(row).second;
    ++size_;
    row = std::make_shared<value_type>(id, Row());
    return row->second;
  }
  void erase(Id id) {
    if (!contains(id)) return;
    Page& page = OwnPage(id);
    page.rows[SlotOf(id)] = nullptr;
    page.versions[SlotOf(id)] = 0;
    --size_;
  }
  // NOLINTEND(readability-identifier-naming)

  // Returns null if there is no such row.
  const Row* Find(Id id) const {
    const Page* page = FindPage(id);
    const value_type* row = page == nullptr ? nullptr : page->rows[SlotOf(id)].get();
    return row == nullptr ? nullptr : &row->second;
  }
  // Replaces the row without copying the old one. Its version stays.
  void Put(Id id, Row row) {
    std::shared_ptr<value_type>& slot = OwnPage(id).rows[SlotOf(id)];
    if (slot == nullptr) ++size_;
    slot = std::make_shared<value_type>(id, std::move(row));
  }

  uint64_t VersionOf(Id id) const {
    const Page* page = FindPage(id);
    return page == nullptr ? 0 : page->versions[SlotOf(id)];
  }
  void SetVersion(Id id, uint64_t version) {
    if (VersionOf(id) == version) return;
    Page& page = OwnPage(id);
    page.versions[SlotOf(id)] = version;
    page.newest = std::max(page.newest, version);
  }
  // Visits in order the rows behind `after` whose version is above `since`, until `visit` returns
  // false.
  template <typename Visit>
  void VisitNewer(uint64_t since, Id after, const Visit& visit) const {
    for (size_t place = PlaceOf(after); place < pages_.size(); ++place) {
      const Page& page = *pages_[place].page;
      if (page.newest <= since) continue;
      for (uint32_t slot = 0; slot < kPageRows; ++slot) {
        if (page.versions[slot] <= since || page.rows[slot] == nullptr) continue;
        const value_type& row = *page.rows[slot];
        if (row.first > after && !visit(row.first, row.second)) return;
      }
    }
  }

 private:
  static uint32_t NumberOf(Id id) { return id.value / kPageRows; }
  static uint32_t SlotOf(Id id) { return id.value % kPageRows; }

  template <typename Shared>
  static Shared& Unshare(std::shared_ptr<Shared>& shared) {
    if (shared.use_count() > 1) shared = std::make_shared<Shared>(*shared);
    return *shared;
  }

  // Returns where the id's page is or would be. Ids are given out in order, so there seldom is a
  // gap.
  size_t PlaceOf(Id id) const {
    const uint32_t number = NumberOf(id);
    if (number < pages_.size() && pages_[number].number == number) return number;
    const auto found = std::ranges::lower_bound(pages_, number, {}, &NumberedPage::number);
    return static_cast<size_t>(found - pages_.begin());
  }
  const Page* FindPage(Id id) const {
    const size_t place = PlaceOf(id);
    const bool exists = place < pages_.size() && pages_[place].number == NumberOf(id);
    return exists ? pages_[place].page.get() : nullptr;
  }
  Page& OwnPage(Id id) {
    const size_t place = PlaceOf(id);
    if (FindPage(id) == nullptr) {
      pages_.insert(pages_.begin() + static_cast<std::ptrdiff_t>(place),
                    {NumberOf(id), std::make_shared<Page>()});
    }
    return Unshare(pages_[place].page);
  }

  std::vector<NumberedPage> pages_;
  size_t size_ = 0;
};

}  // namespace cairn
