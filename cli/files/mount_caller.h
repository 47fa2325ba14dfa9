// Asks the cluster through a mount of this machine, which needs no certificate and no address.
#pragma once

#include <google/protobuf/message_lite.h>

#include <string>

#include "cairn/v1/admin.pb.h"
#include "cairn/v1/methods.pb.h"
#include "cli/connection/cluster_lookup.h"
#include "cli/files/local_file.h"
#include "common/descriptor.h"
#include "common/status.h"

namespace cairn {

// It keeps a directory open, and follows it wherever it is moved. Confined to one thread.
class MountCaller {
 public:
  // The calls are about `file`, which is at `path`. One that is no directory is named by its entry
  // in the directory above. If the directory may not be read, the calls need another one of the
  // mount that may: one above it, or at or above `near` or the working directory.
  static Result<MountCaller> Open(const std::string& path, const LocalFile& file,
                                  const std::string& near = "");
  // The calls are about this directory. Symbolic links are followed.
  static Result<MountCaller> OpenDirectory(const std::string& path, const std::string& near = "");
  // The calls are about what `path` names now, from the directory of this one.
  Result<MountCaller> OpenBelow(const std::string& path) const;

  // The mount fills in the caller and the inode. It returns within the mount's timeout.
  // kUnimplemented: the mount or the leader is of an older release.
  Status Call(v1::Method method, const google::protobuf::MessageLite& request,
              google::protobuf::MessageLite& response) const;
  // Makes a call that changes something. kOutcomeUnknown: it may have done so.
  Status Change(v1::Method method, const google::protobuf::MessageLite& request,
                google::protobuf::MessageLite& response) const;
  // Lets later calls change files. It fails in a read-only mount, with a message about `shown`.
  Status AllowChanges(const std::string& shown) const;

  int descriptor() const { return directory_.get(); }
  // The path that errors name, which should be the one that the user gave.
  const std::string& shown_path() const { return path_; }
  void set_shown_path(const std::string& path) { path_ = path; }

 private:
  Status OpenUnreadable(const std::string& directory, const std::string& near);
  std::string ProcPath() const;
  Result<std::string> Exchange(uint32_t method, std::string_view request) const;

  Descriptor directory_;
  Descriptor carrier_;  // If it is open, it takes the calls, and `directory_` has O_PATH.
  std::string name_;
  std::string path_;
};

// Prepends "path: " to an error, unless it already begins with that.
Status PrefixWithPath(const std::string& path, const Status& status);
// Adds `path` to an error that identifies its file only by inode number. Call() applies it.
Status ExplainLeaderError(v1::Method method, const std::string& path, const Status& error);

// Returns whether the paths of a call must stay within its directory (common/barriers.h).
bool AreOwnMountsUnknown(const std::string& path);

// Says what layout the file has and where its chunks are. It asks through the mount, unless the
// options name a cluster or the mount cannot tell.
Result<v1::WhereResponse> LocateFile(const std::string& path, const LocalFile& file,
                                     ClusterOptions options);

}  // namespace cairn
