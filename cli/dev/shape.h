// What a dev cluster consists of, as kept in D/cluster.toml from its birth on.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/status.h"

namespace cairn {

inline constexpr int kMaxDevServers = 64;
inline constexpr int kMaxDevMetaservers = 9;
inline constexpr int kMaxDevDisks = 16;  // of one chunkserver

struct MetaserverPorts {
  uint16_t frames = 0;
  uint16_t grpc = 0;
};

struct Shape {
  std::string cluster_id;
  int meta = 3;           // processes, whether they are in the group or not
  int founders = 3;       // the first so many founded the group; mounts are told of these
  int chunk = 3;
  int added_chunk = 0;    // so many of them came by `dev add chunk`
  int disks = 1;          // of each chunkserver
  int copies = 3;
  int min_active = 0;     // 0: the default for that many copies
  bool founded = false;   // a metaserver that is unborn after that has lost its directory
  std::vector<MetaserverPorts> meta_ports;   // [0] is of metaserver 1
  std::vector<uint16_t> chunk_ports;
  // By the name of the server. A cluster made by release 0.1 has none until its next `dev up`.
  std::map<std::string, uint16_t> http_ports;
  std::vector<std::string> mounts;           // [0] is served by client 1
  std::optional<uint32_t> trash_seconds;     // It serves the birth, and is not kept in the file.
};

// What `dev up` was asked for; what was not said keeps its value.
struct ShapeFlags {
  std::optional<int> meta;
  std::optional<int> chunk;
  std::optional<int> disks;
  std::optional<int> copies;
  std::optional<int> min_active;
  std::optional<uint32_t> trash_seconds = std::nullopt;
};

// A new shape with a fresh cluster id and free ports. kInvalidArgument names the flag at fault.
Result<Shape> NewShape(const ShapeFlags& flags);
// One more server, with ports that no server of the shape has. kInvalidArgument: enough.
Status AddMetaserver(Shape& shape);
Status AddChunkserver(Shape& shape);
// Gives each server that has no HTTP port a free one.
Status AddHttpPorts(Shape& shape);
// kInvalidArgument names the flag that differs from what it was made with, both values, and what
// to do instead. `dir_option` is appended to the commands that it advises.
Status CheckSameShape(const Shape& shape, const ShapeFlags& flags,
                      const std::string& dir_option = "");

std::string FormatShape(const Shape& shape);
Result<Shape> ParseShape(const std::string& name, std::string_view text);

// `count` TCP ports that nothing on 127.0.0.1 listens on, below the range that the kernel hands out
// to outgoing connections: they are free again at the next start.
Result<std::vector<uint16_t>> ChooseFreePorts(size_t count);

}  // namespace cairn
