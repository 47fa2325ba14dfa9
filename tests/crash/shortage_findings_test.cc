// What the shortage matrix has found. Each test is one short piece of work, with memory short at
// each of its calls in turn, so that it does not depend on the numbers of the calls.
#include <gtest/gtest.h>

#include <functional>
#include <vector>

#include "common/crc32c.h"
#include "common/logging.h"
#include "tests/common/require.h"
#include "tests/crash/store_check.h"

namespace cairn::crash {
namespace {

class ShortageFindingsTest : public ::testing::Test {
 protected:
  static constexpr ChunkId kChunk{InodeId(40), 0};
  static constexpr PgId kGroup{1};
  static constexpr uint32_t kFarBlock = 70;  // Its CRC is in another row than that of block 0.
  using Work = std::function<Status(StoreMachine&)>;

  ShortageFindingsTest() { spdlog::set_level(spdlog::level::off); }
  ~ShortageFindingsTest() override { spdlog::set_level(spdlog::level::info); }

  static Status Install(StoreMachine& machine, uint64_t counter, uint32_t block,
                        std::vector<uint32_t> absent = {}) {
    const std::vector<std::byte> bytes(kBlockSize, static_cast<std::byte>(counter));
    const std::vector<uint32_t> crcs{Crc32c(bytes)};
    BlockInstall install;
    install.info.id = kChunk;
    install.info.version = {Epoch(1), counter};
    install.group = kGroup;
    install.chunk_size = kMinChunkSize;
    install.first_block = block;
    install.data = bytes;
    install.crcs = crcs;
    install.absent_blocks = std::move(absent);
    return machine.store().InstallBlocks(install);
  }

  // The rows of the chunk are in a table afterwards, and not in memory.
  static Status StoreOneChunk(StoreMachine& machine) {
    RETURN_IF_ERROR(machine.Start());
    RETURN_IF_ERROR(Install(machine, 1, 0));
    RETURN_IF_ERROR(Install(machine, 2, kFarBlock));
    RETURN_IF_ERROR(machine.Close());
    return machine.Start();
  }

  // A store that has paused must open again. One that goes on after an error must be unchanged.
  static void Check(StoreMachine& machine, const Status& done) {
    if (machine.is_paused()) {
      machine.Abandon();
      const Status opened = machine.Start();
      EXPECT_TRUE(opened.ok()) << opened.ToString();
    } else if (!done.ok()) {
      const FoundChunk found = FindChunk(machine.store(), kChunk);
      EXPECT_EQ(found.broken, "");
      EXPECT_EQ(found.info.value().version.counter, 2U);
    }
  }

  static void FailEachCall(const Work& prepare, const Work& work) {
    for (uint64_t call = 1;; ++call) {
      shortage::Episode episode({.lack = shortage::Lack::kMemory, .call = call},
                                [] { return Duration(); });
      StoreMachine machine(CrashBug::kNone, /*ballast_bytes=*/0);
      machine.MakeShort(episode);
      if (prepare) {
        const shortage::Spared spared(&episode);
        RequireOk(prepare(machine));
      }
      const Status done = work(machine);
      if (!episode.has_begun()) return RequireOk(done);
      SCOPED_TRACE(episode.outcome().first_failure);
      Check(machine, done);
      EXPECT_EQ(episode.outcome().violation.value_or(""), "");
    }
  }
};

TEST_F(ShortageFindingsTest, ANewStoreDoesNotBelieveThatItsFilesExist) {
  FailEachCall(nullptr, [](StoreMachine& machine) { return machine.Start(); });
}

TEST_F(ShortageFindingsTest, TheManifestThatCurrentNamesIsNeverRemoved) {
  FailEachCall(StoreOneChunk, [](StoreMachine& machine) {
    machine.Kill();
    return machine.Start();
  });
}

TEST_F(ShortageFindingsTest, ACopyThatFailsChangesNeitherBytesNorVersion) {
  FailEachCall(StoreOneChunk,
               [](StoreMachine& machine) { return Install(machine, 3, 0, {kFarBlock}); });
}

TEST_F(ShortageFindingsTest, AHoleThatFailsLeavesTheVersion) {
  FailEachCall(StoreOneChunk, [](StoreMachine& machine) {
    ChunkWrite write;
    write.id = kChunk;
    write.group = kGroup;
    write.file.chunk_size = kMinChunkSize;
    write.version = {Epoch(1), 3};
    write.fill = FillKind::kHole;
    write.fill_bytes = kBlockSize;
    return machine.store().Write(write);
  });
}

TEST_F(ShortageFindingsTest, NoRowsAreServedWhoseFileWasPutAside) {
  FailEachCall(StoreOneChunk,
               [](StoreMachine& machine) { return machine.store().DropAside(kChunk); });
  FailEachCall(StoreOneChunk, [](StoreMachine& machine) {
    return internal::StatusOf(machine.store().SetAsideNow(kChunk, kGroup));
  });
}

TEST_F(ShortageFindingsTest, AChunkThatWasAdoptedWithoutItsFileDoesNotGetTheOldOneBack) {
  StoreMachine machine(CrashBug::kNone, /*ballast_bytes=*/0);
  RequireOk(machine.Start());
  RequireOk(Install(machine, 1, 0));
  machine.Kill();
  const std::string aside = fmt::format("/store/{}/{}", kAsideFolder, AsideFileName({kChunk, 1}));
  RequireOk(machine.disk().medium().Rename(machine.PathOf(kChunk), aside));
  RequireOk(machine.Start());
  RequireOk(machine.store().Adopt(kChunk));
  RequireOk(machine.Close());
  RequireOk(machine.Start());
  EXPECT_EQ(FindChunk(machine.store(), kChunk).broken, "");
}

}  // namespace
}  // namespace cairn::crash
