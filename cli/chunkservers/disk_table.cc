#include "cli/chunkservers/disk_table.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "cli/chunkservers/chunkservers.h"
#include "common/clock.h"
#include "common/disk_room.h"
#include "health/item.h"

namespace cairn {

namespace {
struct Filling {
  std::string word = "?";  // OK, NEAR_FULL, FULL
  std::string used = "?";
  Colour colour = Colour::kNone;
};

// A size of 0 has not been told yet.
Filling FillingOf(const v1::ChunkserverStatus& disk, bool led) {
  if (!led || disk.total_bytes() == 0) return {};
  const std::string used = fmt::format("{} %", UsedPercent(disk));
  const uint64_t available = disk.total_bytes() - UsedBytes(disk);
  if (IsFull(disk.total_bytes(), available)) {
    return {HealthCodeName(HealthCode::kFull), used, Colour::kBad};
  }
  if (IsNearFull(disk.total_bytes(), available)) {
    return {HealthCodeName(HealthCode::kNearFull), used, Colour::kWarning};
  }
  return {"OK", used, Colour::kNone};
}

uint32_t GroupsOn(const v1::ChunkserverStatus& disk) {
  return disk.active_groups() + disk.syncing_groups();
}

Json DiskJson(const v1::ChunkserverStatus& disk, bool led) {
  return {{"server", disk.server()},
          {"chunkserver", ChunkserverOf(disk)},
          {"host", disk.host()},
          {"rack", disk.rack()},
          {"up", led && disk.up()},
          {"server_state", v1::ServerState_Name(disk.state())},
          {"total_bytes", std::to_string(disk.total_bytes())},
          {"used_bytes", std::to_string(UsedBytes(disk))},
          {"available_bytes", std::to_string(disk.available_bytes())},
          {"state", FillingOf(disk, led).word},
          {"groups", GroupsOn(disk)},
          {"bad_blocks", std::to_string(disk.checksum_errors())},
          {"damaged_chunks", disk.damaged_chunks()},
          {"uuid", disk.disk_uuid()},
          {"class", disk.disk_class()}};
}
}  // namespace

void PrintDisks(const std::vector<v1::ChunkserverStatus>& disks, bool led,
                const Console& console) {
  const WallTime now = SystemClock().WallNow();
  Table table({"DISK", "SERVER", "STATE", "HOST", "RACK", "SIZE", "FREE", "USED", "FILL", "GROUPS",
               "BAD BLOCKS", "DAMAGED", "UUID", "CLASS"});
  const auto heard = [led](std::string text) { return led ? std::move(text) : "?"; };
  for (const v1::ChunkserverStatus& disk : disks) {
    const Filling filling = FillingOf(disk, led);
    const bool sized = filling.word != "?";
    const Colour state = led ? ServerColour(disk, now) : Colour::kNone;
    table.Add(
        {std::to_string(disk.server()), std::to_string(ChunkserverOf(disk)),
         heard(ServerStateText(disk, now)), disk.host(), disk.rack().empty() ? "-" : disk.rack(),
         sized ? FormatBytes(disk.total_bytes()) : "?",
         sized ? FormatBytes(disk.available_bytes()) : "?", filling.used, filling.word,
         std::to_string(GroupsOn(disk)), heard(std::to_string(disk.checksum_errors())),
         heard(std::to_string(disk.damaged_chunks())), disk.disk_uuid(),
         disk.disk_class().empty() ? "-" : disk.disk_class()},
        state == Colour::kNone ? filling.colour : state);
  }
  table.Print(console);
}

Json DisksJson(const std::vector<v1::ChunkserverStatus>& disks, bool led) {
  Json list = Json::array();
  for (const auto& disk : disks) list.push_back(DiskJson(disk, led));
  return list;
}

}  // namespace cairn
