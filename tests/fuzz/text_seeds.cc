#include "cli/mirror/target_state.h"
#include "tests/fuzz/seeds.h"

namespace cairn {
namespace {

// Every key that there is.
constexpr char kChunkserver[] = R"(directories = ["/srv/a", '/srv/b']
listen = "[::]:7410"
unix_socket = "/run/cairn/chunk.sock"
metaservers = ["m1:7401", "[::1]:7401"]
host = "c1"
rack = "r\u00e4ck"
tls.ca = "ca.crt"
tls.certificate = "c1.crt"
tls.key = "c1.key"
[log]
file = "/var/log/cairn"
level = "debug"
)";
constexpr char kMetaserver[] = R"(# one of three
directory = "/srv/meta"
listen = "10.0.0.1"
grpc_listen = "m1:7401"
unix_socket = ""
[tls]
ca = "ca.crt"
certificate = "m1.crt"
key = "m1.key"
[raft]
segment_bytes = 65_536
kept_log_bytes = 0x1000000
)";

constexpr char kMountInfo[] =
    "22 1 8:1 / / rw,relatime - ext4 /dev/sda1 rw\n"
    "30 22 0:44 / /mnt/a rw shared:1 master:2 - fuse.cairn m1,m2:7400:/a\\134,b rw,user_id=0\n"
    "31 22 0:45 / /mnt/with\\040blank rw - fuse.cairn unix\\134:/run/x rw\n";

// Every kind and key that there is.
constexpr char kConditionsJson[] = R"({"conditions":[{"kind":"exists","path":"a"},
{"kind":"absent","path":"\u00e4"},{"kind":"tag","path":"a","tag":"1-2-3"},
{"kind":"locked","path":"l","token":"18446744073709551615"},{"kind":"locked","path":"l","token":7}],
"steps":[{"kind":"remove","path":"a/b"}]})";
constexpr char kPutsJson[] = R"({"steps":[
{"kind":"put","path":"b/","data":"x\n","mode":"640","ttl":"2m","sequential":true},
{"kind":"put","path":"c","data_base64":"/wA="},{"kind":"put","path":"d","source":"e"}]})";
constexpr char kNamesJson[] = R"({"steps":[{"kind":"mkdir","path":"d","mode":"0755"},
{"kind":"symlink","path":"s","target":"../t"},{"kind":"link","source":"a","path":"b"},
{"kind":"rename","source":"c","path":"d/c"},{"kind":"exchange","source":"e","path":"f"}]})";
constexpr char kKeepJson[] = R"({"steps":[{"kind":"keep","path":"a","ttl":"49710d"}]})";

std::vector<std::string> TransactionTexts() {
  std::string little_endian = "\xff\xfe";
  std::string big_endian = "\xfe\xff";
  for (const char ascii : std::string(kKeepJson)) {
    little_endian += {ascii, '\0'};
    big_endian += {'\0', ascii};
  }
  return {kConditionsJson, kPutsJson, kNamesJson, std::string("\xef\xbb\xbf") + kKeepJson,
          little_endian,   big_endian};
}

}  // namespace

Seeds TextSeeds() {
  return {
      {"address", {"host", "10.0.0.1:1,[fe80::2]:9,host:7400", "unix:/run/x.sock", "[::1]"}},
      {"http_request", {"GET /a%20b?after=1&c=%2b+ HTTP/1.1\r\nAccept-Encoding: gzip\r\n\r\n"}},
      {"role_uri", {"cairn://metaserver/node1", "cairn://admin/ann@example.org", "spiffe://a/b"}},
      {"size", {"4096", "1.5GiB", "500 gb", ".5T", "1e12", "7E"}},
      {"duration", {"600", "1d12h", "1.5 hours", "02:00:00", "daily", "1y6mo", "500ms"}},
      {"point_in_time", {"2026-12-30T23:00:00+01:00", "23:00", "yesterday 9:30", "10m ago"}},
      {"txn_json", TransactionTexts()},
      {"copy_state",
       {R"({"unsynced":[[1,2]],"partial_files":{"a":{"source":"b","copied":[[0,4],[8,9]]}}})",
        mirroring::FormatTargetState({})}},
      {"config", {kChunkserver, kMetaserver}},
      {"mount_table", {kMountInfo, "m1,[::1]:/home/a,b", "unix:/a\\:/b\\,c:/sub", "ro,a=\\,b"}},
      {"mount_options",
       {"m1,[::1]:7400:/home\nrw,noatime,nosuid,timeout=2m,sync=close,ca=/a\\,b,allow_other",
        "unix:/run/m.sock\nroot_squash,anonuid=99,anongid=99,no-unix,log-level=debug,x-a,remount",
        "m1\nread_ahead=64M,write_window=4M,metadata_cache=2G,io_threads=4,rack=r1",
        "m1\nno_all_squash,relatime,dirsync,ro,no_allow_other,cert=c,key=k,client_id=1,user=u"}}};
}

}  // namespace cairn
