// Where servers listen, as people write it.
#include "rpc/address.h"
#include "tests/fuzz/target.h"

namespace cairn {

CAIRN_FUZZ_TARGET(address, std::string_view bytes) {
  const Result<Address> address = ParseAddress(bytes, 7400);
  if (address.has_value()) {
    CAIRN_CHECK(address->host.empty() != address->unix_path.empty());
    CAIRN_CHECK(ParseAddress(address->ToString(), 1) == *address);
  }
  const Result<std::vector<Address>> list = ParseAddresses(bytes, 7400);
  if (!list.has_value()) return;
  std::string text;
  for (const Address& one : *list) text += one.ToString() + ",";
  text.pop_back();
  CAIRN_CHECK(ParseAddresses(text, 1) == *list);
}

}  // namespace cairn
