// A table of leases with three mounts that listen, and a leader that asks them.
#pragma once

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "metaserver/leader/sessions/lease_table.h"

namespace cairn::testing {

inline constexpr SessionId kA{1};
inline constexpr SessionId kB{2};
inline constexpr SessionId kC{3};
inline constexpr InodeId kThis{100};
inline constexpr InodeId kThat{101};

class LeaseTableTest : public ::testing::Test {
 protected:
  void SetUp() override {
    for (const SessionId session : {kA, kB, kC}) {
      table_.Admit(session);
      Listen(session);
    }
  }
  void Listen(SessionId session) {
    notices_.Listen(session, std::chrono::seconds(1),
                    {[this, session](const v1::ListenResponse& news) {
                       for (const v1::Recall& recall : news.recalls()) {
                         asked_[session.value].push_back(recall);
                       }
                     },
                     [this, session] { return gone_ == session; }});
  }
  std::vector<v1::Recall> Asked(SessionId session) {
    return std::exchange(asked_[session.value], {});
  }
  void Answer(SessionId session, uint64_t size = 0) {
    for (const v1::Recall& recall : Asked(session)) {
      v1::RecallAnswer answer;
      answer.set_number(recall.number());
      answer.set_size(size);
      table_.TakeAnswer(session, answer);
    }
    Listen(session);
  }
  // Runs until End(name).
  void Change(const std::string& name, SessionId session, std::vector<InodeId> inodes) {
    table_.BeginChange(session, std::move(inodes),
                       [this, name](LeaseTable::Change change) { Keep(name, change); });
  }
  void Commit(const std::string& name, SessionId session, InodeId inode) {
    table_.BeginCommit(session, inode,
                       [this, name](LeaseTable::Change change) { Keep(name, change); });
  }
  void Write(const std::string& name, SessionId session, InodeId inode, bool flushes = false) {
    table_.BeginWriting(session, inode, flushes,
                        [this, name, session, inode](LeaseTable::Change change) {
                          table_.MakeWriter(session, inode);
                          Keep(name, change);
                        });
  }
  // When an earlier one of that name ends by it, others begin: not in the midst of an assignment.
  void Keep(const std::string& name, const LeaseTable::Change& change) {
    const LeaseTable::Change earlier = std::exchange(changes_[name], change);
  }
  bool Runs(const std::string& name) const { return changes_.contains(name); }
  void End(const std::string& name) {
    const auto ended = changes_.extract(name);  // others begin when it goes
  }
  std::vector<SessionId> TickAfter(Duration time) {
    clock_.Advance(time);
    notices_.Tick();
    return table_.Tick();
  }

  ManualClock clock_;
  Notices notices_{clock_};
  std::map<uint64_t, std::vector<v1::Recall>> asked_;
  SessionId gone_;
  LeaseTable table_{clock_, notices_};
  std::map<std::string, LeaseTable::Change> changes_;
};

}  // namespace cairn::testing
