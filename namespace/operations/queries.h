// Answers to questions about rows. The leader gives them, and so does a mount that has the rows
// under a delegation.
#pragma once

#include "cairn/v1/metadata.pb.h"
#include "cairn/v1/records.pb.h"
#include "common/status.h"
#include "namespace/rows/read_view.h"

namespace cairn {

// Returns an inode as clients see it.
v1::EntryResponse EntryOf(v1::InodeRecord inode);
// Leaves out the contents of a small file, and its layout to show that. An open brings both.
v1::EntryResponse WithoutContents(v1::EntryResponse entry);

// With `may_read` the caller's right to read was checked when it opened the directory.
Result<v1::ReadDirectoryResponse> ListDirectory(const ReadView& view,
                                                const v1::ReadDirectoryRequest& request,
                                                bool may_read);

Result<v1::GetXattrResponse> ReadXattr(const ReadView& view, const v1::Attributes& attributes,
                                       const v1::GetXattrRequest& request);
Result<v1::ListXattrsResponse> ListXattrNames(const ReadView& view,
                                              const v1::Attributes& attributes,
                                              const v1::ListXattrsRequest& request);

}  // namespace cairn
