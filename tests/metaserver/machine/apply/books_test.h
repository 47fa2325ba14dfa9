// A namespace with accounting, and readers of its totals and its change feed.
#pragma once

#include <string>
#include <vector>

#include "absl/strings/ascii.h"
#include "metaserver/machine/feed/feed_reader.h"
#include "tests/metaserver/machine/apply/namespace.h"
#include "tests/metaserver/machine/apply/walk.h"
#include "tests/metaserver/store/memory_store.h"

namespace cairn::testing {

class BooksNamespace : public Namespace {
 public:
  explicit BooksNamespace(uint32_t cluster_version = kMaxClusterVersion)
      : Namespace(MakeMemoryStore(), cluster_version) {}

  void Finalize() { CAIRN_REQUIRE(Run(UpgradeTo()) == Code::kOk); }
  void Keep(const v1::KeepBooksCommand& keep) {
    v1::Command command;
    *command.mutable_keep_books() = keep;
    CAIRN_REQUIRE(Run(command) == Code::kOk);
  }
  void Count(uint32_t rows) {
    v1::KeepBooksCommand keep;
    keep.set_count_rows(rows);
    Keep(keep);
  }
  uint64_t Revision() { return State().books().revision(); }
  std::string Fault() { return BooksWalk::FindFault(*store().View()); }
};

class BooksTest : public ::testing::Test {
 protected:
  // Watches the directory from now on.
  void Watch(const std::string& path, const v1::Caller& caller = {}) {
    request_.set_inode(fs_.Resolve(path).value);
    request_.set_after(fs_.Revision());
    *request_.mutable_caller() = caller;
  }
  // Returns the changes since the last call, as "renamed a b".
  std::vector<std::string> Told() {
    const v1::ReadChangesResponse page = ValueOf(ReadFeed(*fs_.store().View(), request_, scope_));
    request_.set_after(page.through());
    std::vector<std::string> lines;
    for (const v1::Change& change : page.changes()) {
      lines.push_back(absl::AsciiStrToLower(v1::ChangeKind_Name(change.kind()).substr(7)) + " " +
                      (change.from().empty() ? "" : change.from() + " ") + change.path());
    }
    return lines;
  }
  Code Refusal() {
    const auto page = ReadFeed(*fs_.store().View(), request_, scope_);
    return page ? Code::kOk : page.error().code();
  }

  BooksNamespace fs_;
  v1::ReadChangesRequest request_;
  FeedScope scope_;
};

}  // namespace cairn::testing
