#include "tests/compatibility/command_log/command_log.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/io/zero_copy_stream_impl_lite.h>
#include <google/protobuf/util/delimited_message_util.h>
#include <zlib.h>

#include <array>

#include "common/cluster_version.h"
#include "metaserver/machine/apply/apply.h"
#include "namespace/rows/state_hash.h"
#include "tests/common/require.h"

namespace cairn::testing {
namespace {

namespace protobuf = google::protobuf;

std::string LoadUncompressed(const std::string& path) {
  gzFile file = gzopen(path.c_str(), "rb");
  CAIRN_REQUIRE(file != nullptr);
  std::string bytes;
  std::array<char, 65536> buffer{};
  int count = 0;
  while ((count = gzread(file, buffer.data(), buffer.size())) > 0) {
    bytes.append(buffer.data(), static_cast<size_t>(count));
  }
  CAIRN_REQUIRE(gzclose(file) == Z_OK && count == 0);
  return bytes;
}

RecordedCommand DecodeRecord(protobuf::io::CodedInputStream& in) {
  RecordedCommand record;
  uint32_t starts_run = 0;
  CAIRN_REQUIRE(in.ReadVarint32(&starts_run) && in.ReadVarint64(&record.term) &&
                in.ReadVarint64(&record.index) &&
                protobuf::util::ParseDelimitedFromCodedStream(&record.command, &in, nullptr) &&
                protobuf::util::ParseDelimitedFromCodedStream(&record.outcome, &in, nullptr) &&
                in.ReadLittleEndian64(&record.hash));
  record.starts_run = starts_run != 0;
  return record;
}

}  // namespace

std::string EncodeRecord(const RecordedCommand& record) {
  std::string bytes;
  {
    protobuf::io::StringOutputStream stream(&bytes);
    protobuf::io::CodedOutputStream out(&stream);
    out.WriteVarint32(record.starts_run ? 1 : 0);
    out.WriteVarint64(record.term);
    out.WriteVarint64(record.index);
    protobuf::util::SerializeDelimitedToCodedStream(record.command, &out);
    protobuf::util::SerializeDelimitedToCodedStream(record.outcome, &out);
    out.WriteLittleEndian64(record.hash);
  }
  return bytes;
}

std::vector<RecordedRun> LoadCommandLog(const std::string& path) {
  const std::string bytes = LoadUncompressed(path);
  const int size = static_cast<int>(bytes.size());
  protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(bytes.data()), size);
  std::vector<RecordedRun> runs;
  while (in.CurrentPosition() < size) {
    RecordedCommand record = DecodeRecord(in);
    if (record.starts_run || runs.empty()) runs.emplace_back();
    runs.back().push_back(std::move(record));
  }
  return runs;
}

void SaveCommandLog(const std::string& path, const std::vector<RecordedRun>& runs) {
  std::string bytes;
  for (const RecordedRun& run : runs) {
    for (const RecordedCommand& record : run) bytes += EncodeRecord(record);
  }
  gzFile file = gzopen(path.c_str(), "wb9");
  CAIRN_REQUIRE(file != nullptr);
  const size_t written = gzfwrite(bytes.data(), 1, bytes.size(), file);
  CAIRN_REQUIRE(gzclose(file) == Z_OK && written == bytes.size());
}

ReplayResult Replay(const RecordedCommand& record, KvStore& store) {
  ReplayResult result;
  {
    // A memory store copies all its rows if it is written while a view exists.
    const std::unique_ptr<ReadView> view = store.View();
    MetadataTransaction txn = ValueOf(MetadataTransaction::Begin(*view));
    txn.SetEntry(Term(record.term), LogIndex(record.index));
    result.outcome = ApplyCommand(record.command, txn);
    RequireOk(txn.store_status());
    result.cluster_version = ClusterVersionFrom(txn.state().cluster_version());
    result.rows = ValueOf(txn.Finish());
  }
  RequireOk(store.Write(result.rows, /*sync=*/false));
  // The state row contains the hash of all other rows.
  result.hash = RowHash("state", ValueOf(LoadState(*store.View())).SerializeAsString());
  return result;
}

}  // namespace cairn::testing
