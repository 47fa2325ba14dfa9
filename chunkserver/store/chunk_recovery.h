// What a start finds: unsealed chunks, each verified block by block, and after an unclean stop
// or damage to the index, files without a row.
#pragma once

#include "chunkserver/store/salvage.h"
#include "chunkserver/store/store_parts.h"

namespace cairn {

// REQUIRES: nobody uses the store yet.
Status RecoverChunks(StoreParts& parts, bool clean_stop, Salvage& salvage);

}  // namespace cairn
