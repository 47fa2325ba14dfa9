// Pools and walks for the tests of `cairn layout`.
#pragma once

#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <string>

#include "cairn/v1/layouts.pb.h"

namespace cairn {

template <typename Message>
Message LayoutMessage(const std::string& text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message)) << text;
  return message;
}

// Each pool has space for 1 GiB of data.
inline v1::LayoutStatus SampleLayoutStatus() {
  return LayoutMessage<v1::LayoutStatus>(R"(
      pools { pool { id: 1 copies: 3 } data_bytes: 1048576 disk_bytes: 3145728
              available_bytes: 1073741824 tolerance { hosts: 2 disks: 2 } is_readable: true }
      pools { pool { id: 2 copies: 1 disk_class: "hdd" code { data_parts: 4 parity_parts: 2 } }
              data_bytes: 4194304 disk_bytes: 6291456
              available_bytes: 1073741824 tolerance { hosts: 2 disks: 2 } is_readable: true }
      pools { pool { id: 3 copies: 2 disk_class: "ssd" }
              available_bytes: 1073741824 tolerance { hosts: 1 disks: 1 } is_readable: true }
      saved_bytes: 6291456)");
}

// A page with one file that has to move.
inline v1::ApplyLayoutResponse PageWithMove(uint32_t from, uint32_t to, uint64_t size_mib) {
  v1::ApplyLayoutResponse page;
  page.set_files(1);
  page.set_unsettled_files(1);
  v1::PoolTransfer& transfer = *page.add_transfers();
  transfer.set_from_pool(from);
  transfer.set_to_pool(to);
  transfer.set_files(1);
  transfer.set_size_bytes(size_mib << 20);
  return page;
}

}  // namespace cairn
