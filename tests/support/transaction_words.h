// Short words for the conditions and the steps of transactions.
#pragma once

#include <string>
#include <vector>

#include "cairn/v1/transaction.pb.h"
#include "common/ids.h"

namespace cairn::testing {

using Steps = std::vector<v1::Step>;
using Conditions = std::vector<v1::Condition>;

inline v1::Step Do(v1::Step::Kind kind, const std::string& path, uint32_t seconds = 0) {
  v1::Step step;
  step.set_kind(kind);
  step.set_path(path);
  step.set_seconds(seconds);
  return step;
}
inline v1::Step From(v1::Step::Kind kind, const std::string& source, const std::string& path) {
  v1::Step step = Do(kind, path);
  step.set_source(source);
  return step;
}
inline v1::Step Put(const std::string& path, const std::string& data = "", uint32_t seconds = 0) {
  v1::Step step = Do(v1::Step::PUT, path, seconds);
  step.set_data(data);
  return step;
}
inline v1::Step Ephemeral(const std::string& path) {
  v1::Step step = Put(path);
  step.set_is_ephemeral(true);
  return step;
}
inline v1::Step Sequential(const std::string& path) {
  v1::Step step = Put(path);
  step.set_is_sequential(true);
  return step;
}
inline v1::Step Get(const std::string& path) {
  return Do(v1::Step::GET, path);
}
inline v1::Step Mkdir(const std::string& path, uint32_t mode = 0755) {
  v1::Step step = Do(v1::Step::MKDIR, path);
  step.set_mode(mode);
  return step;
}
inline v1::Step Remove(const std::string& path) {
  return Do(v1::Step::REMOVE, path);
}
inline v1::Step Release(uint64_t inode) {
  v1::Step step = Do(v1::Step::RELEASE, "");
  step.set_inode(inode);
  return step;
}

inline v1::Condition If(v1::Condition::Kind kind, const std::string& path) {
  v1::Condition condition;
  condition.set_kind(kind);
  condition.set_path(path);
  return condition;
}
inline v1::Condition IfTag(const std::string& path, const std::string& tag) {
  v1::Condition condition = If(v1::Condition::TAG, path);
  condition.set_tag(tag);
  return condition;
}
inline v1::Condition IfLocked(const std::string& path, uint64_t token) {
  v1::Condition condition = If(v1::Condition::LOCKED, path);
  condition.set_token(token);
  return condition;
}

// It is root's, and its paths begin at the root.
inline v1::TransactRequest TransactionOf(const Steps& steps, const Conditions& conditions = {}) {
  v1::TransactRequest request;
  request.set_inode(kRootInode.value);
  request.set_owner(1);
  request.mutable_steps()->Add(steps.begin(), steps.end());
  request.mutable_conditions()->Add(conditions.begin(), conditions.end());
  return request;
}

}  // namespace cairn::testing
