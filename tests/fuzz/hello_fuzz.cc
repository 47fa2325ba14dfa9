// The first words of a peer, and its last ones.
#include "rpc/hello.h"
#include "tests/fuzz/target.h"

namespace cairn {
namespace {

Frame FrameOf(FrameKind kind, unsigned char code, std::string_view body) {
  Frame frame;
  frame.header.kind = kind;
  frame.header.code = code;
  frame.body = body;
  return frame;
}

void TryHello(std::string_view body) {
  const Result<v1::Hello> theirs = ParseHello(FrameOf(FrameKind::kHello, 0, body));
  if (!theirs.has_value()) return;
  v1::Hello ours;
  ours.set_cluster_id("5d1f0c");
  ours.set_server(2);
  ours = WithVersions(ours);
  // Both sides come to the same end.
  CAIRN_CHECK(CheckHello(ours, *theirs) == CheckHello(*theirs, ours));
  (void)WithVersions(*theirs);
}

// An error stays one on its way through any number of servers, and its words arrive.
void TryDetail(unsigned char code, std::string_view body) {
  const Status heard = ParseDetail(FrameOf(FrameKind::kResponse, code, body));
  CAIRN_CHECK(!heard.ok());
  const Status own(ErrorCode::kNotFound, std::string(body));
  for (const Status& status : {heard, own}) {
    const v1::StatusDetail detail = MakeDetail(status);
    const Status passed_on =
        ParseDetail(FrameOf(FrameKind::kGoodbye, 0, detail.SerializeAsString()));
    CAIRN_CHECK(passed_on.code() == status.code());
    CAIRN_CHECK(passed_on.message() == detail.message());
  }
}

}  // namespace

CAIRN_FUZZ_TARGET(hello, std::string_view bytes) {
  const unsigned char code = TakeByte(bytes);
  TryHello(bytes);
  TryDetail(code, bytes);
}

}  // namespace cairn
