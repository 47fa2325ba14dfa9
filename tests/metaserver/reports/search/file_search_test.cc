#include "metaserver/reports/search/file_search.h"

#include <algorithm>

#include "tests/metaserver/leader/disks/risks_fixture.h"

namespace cairn {
namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;
using ::testing::StartsWith;

class FileSearchTest : public RisksFixture {
 protected:
  FileSearchTest() {
    Build(3, 3);
    risks_.groups[PgId(2)] = {v1::RISK_UNREACHABLE, 0};
  }

  // Returns the end of the search, with the files of all its pages.
  v1::SearchFilesResponse Search(InodeId top = kRootInode, int page_entries = 1000) {
    v1::SearchFilesRequest request;
    request.set_list(true);
    request.mutable_search()->add_stack()->set_directory(top.value);
    v1::SearchFilesResponse all;
    const auto view = state_.View();
    for (pages_ = 0; !request.search().stack().empty(); ++pages_) {
      const auto page = SearchFiles(*view, *Map(), risks_, request, page_entries).value();
      all.mutable_files()->MergeFrom(page.files());
      *all.mutable_search() = *request.mutable_search() = page.search();
    }
    return all;
  }
  static std::vector<std::string> Rows(const v1::SearchFilesResponse& found) {
    std::vector<std::string> rows;
    for (const v1::ShortFile& file : found.files()) {
      rows.push_back(fmt::format("{} {} {}", file.path(), file.copies(), file.bytes_at_risk()));
    }
    std::sort(rows.begin(), rows.end());  // A directory is read in the order of its hashes.
    return rows;
  }

  DataRisks risks_;
  int pages_ = 0;
};

TEST_F(FileSearchTest, EveryPageSizeFindsTheSameFilesAndOnlyTheBytesAtRisk) {
  const InodeId a = AddDirectory(kRootInode, "a");
  AddFile(AddDirectory(a, "b"), "tail\xff", kChunk + 5);
  AddFile(a, "empty", 0);
  AddFile(a, "elsewhere", kChunk);
  AddFile(kRootInode, "middle", 3 * kChunk);
  for (int entries = 1; entries < 9; ++entries) {
    const v1::SearchFilesResponse found = Search(kRootInode, entries);
    EXPECT_THAT(Rows(found), ElementsAre("/a/b/tail? 0 5", "/middle 0 1048576"));
    EXPECT_EQ(found.search().found(0).bytes(), kChunk + 5);
    EXPECT_TRUE(found.search().found(0).complete());
  }
  EXPECT_THAT(Rows(Search(a)), ElementsAre("/b/tail? 0 5"));
}

TEST_F(FileSearchTest, ALongFileMeetsAGroupOnceInEachRoundAndAHoleNever) {
  const auto groups = static_cast<uint64_t>(Groups());
  AddFile(kRootInode, "long", (1000 * groups + 1) * kChunk + 7);
  v1::InodeRecord sparse = FileOf(4 * kChunk);
  sparse.mutable_file()->mutable_runs(0)->set_first(2);
  AddEntry(kRootInode, "sparse", sparse);
  EXPECT_THAT(Rows(Search()), ElementsAre(fmt::format("/long 0 {}", 1000 * kChunk + 7)));
}

TEST_F(FileSearchTest, AFileCountsUnderEachOfItsRisksAndIsListedWithTheWorst) {
  const InodeId file = AddFile(kRootInode, "file", 2 * kChunk + 9);
  risks_.groups[PgId(1)] = {v1::RISK_LAST_COPY, 1};
  risks_.chunks[{file, 2}] = v1::RISK_DAMAGED;
  const v1::SearchFilesResponse found = Search();
  EXPECT_THAT(Rows(found), ElementsAre("/file 0 9"));
  std::vector<v1::Risk> order;
  for (const v1::FilesAtRisk& files : found.search().found()) {
    order.push_back(files.risk());
    EXPECT_THAT(files.paths(), ElementsAre("/file"));
  }
  EXPECT_THAT(order, ElementsAre(v1::RISK_DAMAGED, v1::RISK_UNREACHABLE, v1::RISK_LAST_COPY));
}

TEST_F(FileSearchTest, ASoundFileIsListedIfTheTopPrescribesMoreCopies) {
  risks_ = {};
  v1::Pool richer;
  richer.set_id(2);
  richer.set_copies(4);
  state_.Put(schema::PoolKey(PoolId(2)), richer);
  v1::StateRecord state = state_.State();
  state.set_map_version(state.map_version() + 1);
  state_.Put(schema::StateKey(), state);
  const InodeId precious = AddDirectory(kRootInode, "precious", 2);
  AddFile(AddDirectory(precious, "plain"), "moved", 10);
  AddFile(precious, "empty", 0);
  EXPECT_THAT(Rows(Search(precious)), ElementsAre("/plain/moved 3 0"));
  EXPECT_THAT(Rows(Search()), IsEmpty());
}

TEST_F(FileSearchTest, OnlyTheFirstPathsAreKeptButAllFilesCount) {
  for (int i = 0; i < 300; ++i) AddFile(kRootInode, std::to_string(i), 2 * kChunk);
  const v1::FilesAtRisk found = Search().search().found(0);
  EXPECT_EQ(found.files(), 300u);
  EXPECT_EQ(found.paths_size(), kPathsPerRisk);
}

TEST_F(FileSearchTest, LongPathsEndAPageEarlyAndTooDeepATreeIsSaidToBeLeftOut) {
  InodeId directory = kRootInode;
  for (int depth = 0; depth < kMaxWalkDepth; ++depth) {
    directory = AddDirectory(directory, "directory");
    if (depth != 500) continue;
    for (int i = 0; i < 600; ++i) AddFile(directory, std::to_string(i), 2 * kChunk);
  }
  AddFile(kRootInode, "last", 2 * kChunk);
  const v1::SearchFilesResponse found = Search(kRootInode, 100000);
  EXPECT_GT(pages_, 1);
  EXPECT_EQ(found.files_size(), 601);
  EXPECT_THAT(Rows(found).front(), StartsWith(".../directory/"));
  EXPECT_THAT(Rows(found).back(), StartsWith("/last "));
  EXPECT_FALSE(found.search().found(0).complete());
  EXPECT_EQ(found.search().found(0).failure(), "1 directories are nested deeper than 4096");
}

TEST_F(FileSearchTest, WithoutARiskNothingIsWalked) {
  AddFile(kRootInode, "file", kChunk);
  v1::SearchFilesRequest request;
  request.mutable_search()->add_stack()->set_directory(kRootInode.value);
  const v1::FileSearch search = SearchFiles(*state_.View(), *Map(), {}, request).value().search();
  EXPECT_EQ(search.entries_seen(), 0u);
  EXPECT_THAT(search.stack(), IsEmpty());
}

TEST_F(FileSearchTest, BadRequestsAreRefused) {
  v1::SearchFilesRequest request;
  EXPECT_THAT(SearchFiles(*state_.View(), *Map(), risks_, request),
              StatusIs(ErrorCode::kInvalidArgument));
  request.mutable_search()->add_stack()->set_directory(AddFile(kRootInode, "file", 1).value);
  EXPECT_THAT(SearchFiles(*state_.View(), *Map(), risks_, request),
              StatusIs(ErrorCode::kNotDirectory));
  request.add_without_disks(9);
  EXPECT_THAT(RisksToSearch(request, *Map(), Servers()), StatusIs(ErrorCode::kNotFound));
}

}  // namespace
}  // namespace cairn
