#include "cli/files/layout_text.h"

#include <gmock/gmock.h>

#include <sstream>

#include "cli/files/pool_table.h"
#include "tests/cli/files/sample_layouts.h"

namespace cairn {
namespace {

using testing::HasSubstr;

std::string PrintedLayoutStatus(const std::string& more) {
  v1::LayoutStatus status = SampleLayoutStatus();
  status.MergeFrom(LayoutMessage<v1::LayoutStatus>(more));
  std::ostringstream out;
  PrintLayoutStatus(status, Console{out, out});
  return out.str();
}

TEST(LayoutTextTest, ACodeHasTwoToTwelveDataPartsAndOneToFourParityParts) {
  for (const char* text : {"2+1", "4+2", "12+4"}) {
    EXPECT_EQ(CodeName(ParseErasureCode(text).value()), text);
  }
  EXPECT_EQ(CodeName(ParseErasureCode("off").value()), "0+0");
  for (const char* text : {"4+0", "1+2", "20+9", "4,2", "0+0", "13+1", "4+5", "", "+", "4+",
                           "4+2+1", "-4+2", "4+2x", "4294967300+2"}) {
    const Result<v1::ErasureCode> code = ParseErasureCode(text);
    ASSERT_FALSE(code.has_value()) << text;
    EXPECT_THAT(code.error().message(), HasSubstr("2 to 12 data parts and 1 to 4 parity parts"));
  }
}

TEST(LayoutTextTest, IdleFilesAreCodedOrChangeTheirClass) {
  const auto text = [](const std::string& where) {
    return IdleFilesText(LayoutMessage<v1::WhereResponse>(where));
  };
  EXPECT_EQ(text(""), "");
  EXPECT_EQ(text("later_pool { code { data_parts: 4 parity_parts: 2 } } after_seconds: 86400"),
            "are coded with 4+2 after 1 day without changes");
  EXPECT_EQ(text("later_pool { copies: 3 disk_class: 'hdd' }"),
            "move to 3 copies on hdd as soon as they are written");
}

TEST(LayoutTextTest, AFileIsDescribedByThePoolsOfItsLayers) {
  const auto text = [](const std::string& places) {
    return StoredLayoutText(LayoutMessage<v1::WhereResponse>("copies: 3 " + places));
  };
  const std::string coded = "places { pool { copies: 1 code { data_parts: 4 parity_parts: 2 } } }";
  EXPECT_EQ(text("disk_class: 'ssd'"), "3 copies on ssd");
  EXPECT_EQ(text(coded + coded), "coded with 4+2");
  EXPECT_EQ(text("places { pool { copies: 3 } }" + coded),
            "partly 3 copies, partly coded with 4+2");
}

TEST(LayoutTextTest, ACodedPoolHasNoCopiesInThePoolTable) {
  v1::GetStatusResponse status;
  *status.add_pools() = SampleLayoutStatus().pools(1).pool();
  std::ostringstream out;
  PoolTable(status).Print(Console{out, out});
  EXPECT_THAT(out.str(), testing::ContainsRegex("CODE\n2 +- .* hdd +4\\+2\n"));
}

TEST(LayoutTextTest, TheStatusHasPoolsSavingsAndBacklog) {
  EXPECT_EQ(PrintedLayoutStatus("pools { pool { id: 4 copies: 1 } } load_bytes_per_second: 1024 "
                                "waiting { count: 2 size_bytes: 2048 is_partial: true } "
                                "due { count: 1 size_bytes: 4096 } bytes_per_second: 1024 "
                                "seconds_left: 4"),
            "POOL  LAYOUT           DATA     ON DISKS  FREE FOR DATA  SURVIVES\n"
            "1     3 copies         1.0 MiB  3.0 MiB   1.0 GiB        2 hosts, 2 disks\n"
            "2     4+2 on hdd       4.0 MiB  6.0 MiB   1.0 GiB        2 hosts, 2 disks\n"
            "3     2 copies on ssd  0 B      0 B       1.0 GiB        1 host, 1 disk\n"
            "4     1 copy           0 B      0 B       0 B            unreadable\n"
            "space saved by coding: 6.0 MiB\n"
            "waiting until idle: at least 2.0 KiB in 2 files\n"
            "due to move: 4.0 KiB in 1 file, 1.0 KiB/s, about 4 s\n");
}

TEST(LayoutTextTest, TheStatusSaysWhatHoldsMovesUp) {
  EXPECT_THAT(PrintedLayoutStatus("is_paused: true is_urgent: true load_bytes_per_second: 1024 "
                                  "obstacles: 'pool 2 is full' stuck_inodes: [7, 9]"),
              testing::AllOf(HasSubstr("moves are paused"), HasSubstr("limited to 1.0 KiB/s"),
                             HasSubstr("obstacle: pool 2 is full"), HasSubstr("inodes 7, 9")));
}

}  // namespace
}  // namespace cairn
