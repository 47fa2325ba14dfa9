#include "cli/dev/shape.h"

#include <set>

#include "cli/output/output.h"
#include "common/config.h"
#include "common/hash.h"

namespace cairn {

namespace {
constexpr size_t kClusterIdBytes = 16;

std::vector<std::string> ServerNames(const Shape& shape) {
  std::vector<std::string> names;
  for (int i = 1; i <= shape.meta; ++i) names.push_back(fmt::format("meta{}", i));
  for (int i = 1; i <= shape.chunk; ++i) names.push_back(fmt::format("chunk{}", i));
  return names;
}

std::string Ports(const Shape& shape) {
  std::string text;
  for (size_t i = 0; i < shape.meta_ports.size(); ++i) {
    text += fmt::format("\n[meta{}]\nframes = {}\ngrpc = {}\n", i + 1, shape.meta_ports[i].frames,
                        shape.meta_ports[i].grpc);
  }
  for (size_t i = 0; i < shape.chunk_ports.size(); ++i) {
    text += fmt::format("\n[chunk{}]\nframes = {}\n", i + 1, shape.chunk_ports[i]);
  }
  if (!shape.http_ports.empty()) text += "\n[http]\n";
  for (const auto& [name, port] : shape.http_ports) text += fmt::format("{} = {}\n", name, port);
  return text;
}

uint16_t ReadPort(ConfigReader& reader, const std::string& key) {
  return static_cast<uint16_t>(reader.Integer(key, 0, 1, 65535));
}

Status CheckRange(const char* flag, int value, int least, int most) {
  if (value >= least && value <= most) return OkStatus();
  return Status::Error(ErrorCode::kInvalidArgument, "{} {}: must be from {} to {}", flag, value,
                       least, most);
}

// `other_way` says how to get what was asked for without a new cluster, if that is possible.
Status CheckSame(const char* flag, int kept, const std::optional<int>& asked,
                 const std::string& other_way) {
  if (!asked || *asked == kept) return OkStatus();
  return Status::Error(
      ErrorCode::kInvalidArgument,
      "{0} {1} was requested, but this cluster was created with {0} {2}; omit {0} to start it; {3}",
      flag, *asked, kept,
      other_way.empty() ? "use another --dir to create a second cluster" : other_way);
}

// Servers that were added since the first `up` may be counted or not.
Status CheckSameServers(const char* kind, int first, int now, const std::optional<int>& asked,
                        const std::string& dir_option) {
  if (!asked || *asked == now) return OkStatus();
  const std::string add = fmt::format("'cairn dev add {}{}' adds one", kind, dir_option);
  return CheckSame(fmt::format("--{}", kind).c_str(), first, asked, *asked > now ? add : "");
}

Status CheckCopies(const Shape& shape, const ShapeFlags& flags) {
  const int disks = shape.chunk * shape.disks;
  if (shape.copies <= disks) return CheckRange("--copies", shape.copies, 1, disks);
  return Status::Error(ErrorCode::kInvalidArgument,
                       "--copies {0}{1} needs {0} {2}, not {3}; {4} --copies {3}", shape.copies,
                       flags.copies ? "" : " (the default)",
                       shape.disks == 1 ? "chunkservers" : "disks", disks,
                       flags.copies ? "increase --chunk, or use" : "add");
}

Status CheckShape(const Shape& shape, const ShapeFlags& flags) {
  if (shape.meta != 1 && shape.meta != 3 && shape.meta != 5) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "--meta {}: a new cluster requires 1, 3 or 5 metaservers", shape.meta);
  }
  RETURN_IF_ERROR(CheckRange("--chunk", shape.chunk, 1, kMaxDevServers));
  RETURN_IF_ERROR(CheckRange("--disks", shape.disks, 1, kMaxDevDisks));
  RETURN_IF_ERROR(CheckCopies(shape, flags));
  if (shape.min_active > shape.copies) {
    return Status::Error(ErrorCode::kInvalidArgument,
                         "--min-active {} is more than the number of copies, which is {}",
                         shape.min_active, shape.copies);
  }
  return CheckRange("--min-active", shape.min_active, 0, shape.copies);
}

// Returns at least `count` free ports that no server of the shape has.
Result<std::vector<uint16_t>> PortsOutside(const Shape& shape, size_t count) {
  std::set<uint16_t> taken(shape.chunk_ports.begin(), shape.chunk_ports.end());
  for (const MetaserverPorts& ports : shape.meta_ports) taken.insert({ports.frames, ports.grpc});
  for (const auto& [name, port] : shape.http_ports) taken.insert(port);
  // A server that is down does not hold its ports.
  ASSIGN_OR_RETURN(std::vector<uint16_t> ports, ChooseFreePorts(taken.size() + count));
  std::erase_if(ports, [&](uint16_t port) { return taken.contains(port); });
  return ports;
}
}  // namespace

Result<Shape> NewShape(const ShapeFlags& flags) {
  Shape shape;
  shape.meta = flags.meta.value_or(3);
  shape.founders = shape.meta;
  shape.chunk = flags.chunk.value_or(3);
  shape.disks = flags.disks.value_or(1);
  shape.copies = flags.copies.value_or(3);
  shape.min_active = flags.min_active.value_or(0);
  shape.trash_seconds = flags.trash_seconds;
  RETURN_IF_ERROR(CheckShape(shape, flags));
  shape.cluster_id = RandomHex(kClusterIdBytes);
  const auto meta = static_cast<size_t>(shape.meta);
  const auto chunk = static_cast<size_t>(shape.chunk);
  ASSIGN_OR_RETURN(const std::vector<uint16_t> ports, ChooseFreePorts(2 * meta + chunk));
  for (size_t i = 0; i < meta; ++i) shape.meta_ports.push_back({ports[2 * i], ports[2 * i + 1]});
  shape.chunk_ports.assign(ports.begin() + static_cast<std::ptrdiff_t>(2 * meta), ports.end());
  RETURN_IF_ERROR(AddHttpPorts(shape));
  return shape;
}

Status AddMetaserver(Shape& shape) {
  if (shape.meta >= kMaxDevMetaservers) {
    return Status::Error(ErrorCode::kInvalidArgument, "a dev cluster has at most {} metaservers",
                         kMaxDevMetaservers);
  }
  ASSIGN_OR_RETURN(const std::vector<uint16_t> ports, PortsOutside(shape, 2));
  shape.meta_ports.push_back({ports[0], ports[1]});
  ++shape.meta;
  return AddHttpPorts(shape);
}

Status AddChunkserver(Shape& shape) {
  if (shape.chunk >= kMaxDevServers) {
    return Status::Error(ErrorCode::kInvalidArgument, "a dev cluster has at most {} chunkservers",
                         kMaxDevServers);
  }
  ASSIGN_OR_RETURN(const std::vector<uint16_t> ports, PortsOutside(shape, 1));
  shape.chunk_ports.push_back(ports[0]);
  ++shape.chunk;
  ++shape.added_chunk;
  return AddHttpPorts(shape);
}

Status AddHttpPorts(Shape& shape) {
  std::vector<std::string> names = ServerNames(shape);
  std::erase_if(names, [&](const std::string& name) { return shape.http_ports.contains(name); });
  if (names.empty()) return OkStatus();
  ASSIGN_OR_RETURN(const std::vector<uint16_t> ports, PortsOutside(shape, names.size()));
  for (size_t i = 0; i < names.size(); ++i) shape.http_ports[names[i]] = ports[i];
  return OkStatus();
}

Status CheckSameShape(const Shape& shape, const ShapeFlags& flags, const std::string& dir_option) {
  RETURN_IF_ERROR(CheckSameServers("meta", shape.founders, shape.meta, flags.meta, dir_option));
  RETURN_IF_ERROR(CheckSameServers("chunk", shape.chunk - shape.added_chunk, shape.chunk,
                                   flags.chunk, dir_option));
  RETURN_IF_ERROR(CheckSame("--disks", shape.disks, flags.disks, ""));
  RETURN_IF_ERROR(CheckSame("--copies", shape.copies, flags.copies,
                            "'cairn layout set -R DIRECTORY --copies N' changes it for new files"));
  return CheckSame("--min-active", shape.min_active, flags.min_active,
                   fmt::format("'cairn pool set --min-active N{}' changes it", dir_option));
}

std::string FormatShape(const Shape& shape) {
  std::string mounts;
  for (const std::string& mount : shape.mounts) {
    mounts += (mounts.empty() ? "" : ", ") + QuoteToml(mount);
  }
  return fmt::format(
             "# Written by 'cairn dev up'.\ncluster_id = {}\nmeta = {}\nfounders = {}\nchunk = {}\n"
             "disks = {}\ncopies = {}\nmin_active = {}\nfounded = {}\nmounts = [{}]\n",
             QuoteToml(shape.cluster_id), shape.meta, shape.founders, shape.chunk, shape.disks,
             shape.copies, shape.min_active, shape.founded, mounts) +
         (shape.added_chunk == 0 ? "" : fmt::format("added_chunk = {}\n", shape.added_chunk)) +
         Ports(shape);
}

Result<Shape> ParseShape(const std::string& name, std::string_view text) {
  ConfigReader reader(name, text);
  Shape shape;
  shape.cluster_id = reader.RequiredString("cluster_id");
  shape.meta = static_cast<int>(reader.Integer("meta", 1, 1, kMaxDevMetaservers));
  shape.founders = static_cast<int>(reader.Integer("founders", shape.meta, 1, shape.meta));
  shape.chunk = static_cast<int>(reader.Integer("chunk", 3, 1, kMaxDevServers));
  shape.added_chunk = static_cast<int>(reader.Integer("added_chunk", 0, 0, shape.chunk - 1));
  shape.disks = static_cast<int>(reader.Integer("disks", 1, 1, kMaxDevDisks));
  const int most_copies = shape.chunk * shape.disks;
  shape.copies = static_cast<int>(reader.Integer("copies", 3, 1, most_copies));
  shape.min_active = static_cast<int>(reader.Integer("min_active", 0, 0, most_copies));
  shape.founded = reader.Boolean("founded", false);
  shape.mounts = reader.Strings("mounts");
  bool complete = true;
  for (int i = 1; i <= shape.meta; ++i) {
    const std::string table = fmt::format("meta{}.", i);
    const MetaserverPorts ports{ReadPort(reader, table + "frames"),
                                ReadPort(reader, table + "grpc")};
    complete = complete && ports.frames != 0 && ports.grpc != 0;
    shape.meta_ports.push_back(ports);
  }
  for (int i = 1; i <= shape.chunk; ++i) {
    shape.chunk_ports.push_back(ReadPort(reader, fmt::format("chunk{}.frames", i)));
    complete = complete && shape.chunk_ports.back() != 0;
  }
  for (const std::string& server : ServerNames(shape)) {
    if (const uint16_t port = ReadPort(reader, "http." + server)) shape.http_ports[server] = port;
  }
  RETURN_IF_ERROR(reader.Finish());
  if (!complete) return Fail(ErrorCode::kInvalidArgument, "{}: a server has no port", name);
  return shape;
}

}  // namespace cairn
