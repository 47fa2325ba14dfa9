// What a mount takes from this host's configuration when its command line leaves it out.
#pragma once

#include <string>

#include "common/config_keys.h"
#include "common/status.h"
#include "fuse_client/mount_options.h"

namespace cairn {

// Puts the metaservers of client.toml in `directory` before a source of the form ":/DIRECTORY".
// Any other source is returned as it is. kInvalidArgument: the file is wrong or names none.
Result<std::string> CompleteMountSource(const std::string& source,
                                        const std::string& directory = kConfigDirectory);

// Fills in those of ca=, cert= and key= that were not given, from client.toml or from tls/ in
// `directory`. kInvalidArgument: there are none, and no metaserver is reached by a UNIX socket.
Status CompleteCertificates(MountArguments& arguments,
                            const std::string& directory = kConfigDirectory);

// Says which metaservers a mount is waiting for, and for how long.
std::string MountWaitText(const MountOptions& options);

}  // namespace cairn
