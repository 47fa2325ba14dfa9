#include "rpc/missing_certificate.h"

#include <poll.h>

#include <string>

#include "rpc/dial.h"

namespace cairn {

void ReportMissingCertificate(const std::vector<Address>& metaservers) {
  std::string text = "no certificate\n";
  const iovec piece{text.data(), text.size()};
  for (const Address& address : metaservers) {
    if (!address.unix_path.empty()) continue;
    const Deadline deadline = Deadline::After(kRefusalReportTime / std::ssize(metaservers));
    const auto stream = Dial(address, /*tls=*/nullptr, /*resolver=*/nullptr, deadline);
    if (!stream) continue;
    (*stream)->Write({&piece, 1});
    PollUntil((*stream)->descriptor(), POLLIN, deadline);  // The server hangs up once it has read.
  }
}

}  // namespace cairn
