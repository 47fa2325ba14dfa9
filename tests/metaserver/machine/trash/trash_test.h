// A namespace whose trash keeps all for an hour. Each command takes a second.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "metaserver/machine/trash/trash_reader.h"
#include "tests/metaserver/machine/apply/books_test.h"

namespace cairn::testing {

class TrashTest : public ::testing::Test {
 protected:
  using Paths = std::vector<std::string>;

  TrashTest() { CAIRN_REQUIRE(Keep("/", 3600) == Code::kOk); }

  // Entries are written without a look at what their keys had, which the hash must not notice.
  void TearDown() override {
    EXPECT_EQ(fs_.State().state_hash(), HashOf(*fs_.store().View()).value_or(0));
  }

  Code Keep(const std::string& path, std::optional<uint32_t> seconds, const v1::Caller& who = {}) {
    v1::Command command;
    v1::TrashCommand::Set& set = *command.mutable_trash()->mutable_set();
    *set.mutable_caller() = who;
    set.set_directory(fs_.Resolve(path).value);
    if (seconds) set.set_seconds(*seconds);
    return fs_.Run(command);
  }
  void Purge(const v1::TrashCommand::Purge& purge = {}) {
    v1::Command command;
    *command.mutable_trash()->mutable_purge() = purge;
    CAIRN_REQUIRE(fs_.Run(command) == Code::kOk);
  }
  void Pass(int seconds) {
    for (; seconds > 0; --seconds) (void)fs_.Complete({});
  }
  void MakeLarge(const std::string& path) {
    CAIRN_REQUIRE(fs_.MakeFile(path) == Code::kOk);
    CAIRN_REQUIRE(fs_.Commit(path, kMinChunkSize, {{0, 1}}, 0) == Code::kOk);
  }
  void MakeAndRemove(const std::string& path) {
    CAIRN_REQUIRE(fs_.MakeFile(path) == Code::kOk && fs_.Unlink(path) == Code::kOk);
  }

  // Returns the entries of the tree, sorted.
  Paths Listed(const std::string& top = "/", const v1::Caller& who = {}) {
    v1::ListTrashRequest request;
    request.set_inode(fs_.Resolve(top).value);
    *request.mutable_caller() = who;
    request.set_depth(v1::ListTrashRequest::TREE);
    const std::unique_ptr<ReadView> view = fs_.store().View();
    Paths paths;
    do {
      const v1::ListTrashResponse page = ValueOf(TrashReader(*view, request).List(request, {}));
      for (const v1::TrashItem& item : page.items()) paths.push_back(item.path());
      request.set_cursor(page.cursor());
    } while (!request.cursor().empty());
    std::ranges::sort(paths);
    return paths;
  }
  size_t RowsOf(std::string_view letters) {
    size_t rows = 0;
    for (const char& letter : letters) {
      const std::string_view prefix(&letter, 1);
      RequireOk(fs_.store().View()->Scan(prefix, prefix, [&](auto, auto) { return ++rows > 0; }));
    }
    return rows;
  }
  v1::TrashBooks Trash() { return fs_.State().books().trash(); }
  bool IsWhollyEmpty() {
    const v1::TrashBooks trash = Trash();
    return RowsOf("rVMKny") == 0 && trash.sums().ByteSizeLong() == 0 && trash.awaited() == 0 &&
           trash.small().rows() == 0 && trash.large().rows() == 0;
  }

  BooksNamespace fs_;
};

}  // namespace cairn::testing
