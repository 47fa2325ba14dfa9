// The words in which the tests of the core tell what the map and the members say.
#pragma once

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "chunkserver/replication/core/group_row.h"
#include "chunkserver/replication/core/wire.h"

namespace cairn::rows {

inline constexpr PgId kId{9};
inline constexpr ServerId kSelf{1};
inline constexpr ServerId kSecond{2};
inline constexpr ServerId kThird{3};
inline constexpr Incarnation kStart{1};
inline constexpr ChunkId kFirstChunk{InodeId(1), 0};
inline constexpr ChunkId kSecondChunk{InodeId(2), 0};

// One letter for each server from 1 on: active, syncing, leaving, or '-' for no member. The epoch
// is activated unless the letters end in '?'.
inline v1::PlacementGroup Message(uint64_t epoch, const std::string& letters) {
  v1::PlacementGroup message;
  message.set_id(kId.value);
  message.set_epoch(epoch);
  message.set_activated_epoch(letters.ends_with('?') ? epoch - 1 : epoch);
  message.set_changed_at(epoch + message.activated_epoch());
  for (size_t i = 0; i < letters.size(); ++i) {
    if (letters[i] == '-' || letters[i] == '?') continue;
    v1::Member& member = *message.add_members();
    member.set_server(static_cast<uint32_t>(i + 1));
    member.set_incarnation(kStart.value);
    member.set_state(letters[i] == 'a'   ? v1::MEMBER_ACTIVE
                     : letters[i] == 's' ? v1::MEMBER_SYNCING
                                         : v1::MEMBER_LEAVING);
  }
  return message;
}

inline GroupRow Row(uint64_t epoch, const std::string& letters) {
  return *GroupRowOf(Message(epoch, letters));
}

inline Assignment Assigned(uint64_t epoch, const std::string& letters, ServerId self = kSelf) {
  GroupRowPtr row = GroupRowOf(Message(epoch, letters));
  const OwnRole role = RoleIn(*row, self, kStart);
  return {std::move(row), role};
}

// One letter for each block. It is the block's CRC, and '-' is a hole. The version is 1.`counter`.
inline ChunkBlocks Blocks(const std::string& letters, uint64_t counter = 1, uint64_t stamp = 1) {
  ChunkBlocks blocks;
  blocks.info.id = kFirstChunk;
  blocks.info.version = {Epoch(1), counter};
  blocks.info.generation = stamp;
  for (const char letter : letters) {
    blocks.crcs.push_back(letter == '-' ? 0 : static_cast<uint32_t>(letter));
    blocks.present.push_back(letter != '-');
    blocks.suspect.push_back(false);
    blocks.info.digest = blocks.info.digest * 131 + blocks.crcs.back();
  }
  return blocks;
}

inline v1::ListBlocksResponse Listed(const ChunkBlocks& blocks) {
  v1::ListBlocksResponse listed;
  *listed.mutable_summary() = SummaryOf(blocks.info);
  listed.mutable_crcs()->Add(blocks.crcs.begin(), blocks.crcs.end());
  listed.set_present(PackBits(blocks.present));
  listed.set_suspect(PackBits(blocks.suspect));
  return listed;
}

}  // namespace cairn::rows
