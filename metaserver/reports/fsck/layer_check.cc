#include "metaserver/reports/fsck/layer_check.h"

#include <map>
#include <optional>
#include <string>

#include "metaserver/leader/retained/layer_holders.h"
#include "metaserver/machine/layers/file_layers.h"
#include "namespace/rows/schema.h"

namespace cairn {
namespace {

class LayerCheck {
 public:
  LayerCheck(const ReadView& view, InodeId first, InodeId last)
      : view_(view), first_(first), last_(last) {}

  Result<std::set<InodeId>> Run() && {
    const std::string users_from = LayerUserKey(first_, {LayerUser::Kind::kNone, InodeId()});
    RETURN_IF_ERROR(Check(users_from, [this](InodeId, std::string_view key, std::string_view) {
      return IsUserSound(key);
    }));
    RETURN_IF_ERROR(Check(schema::LayerKey(first_), [this](InodeId number, auto key, auto value) {
      return IsLayerSound(number, key, value);
    }));
    for (const auto& [layer, count] : users_) broken_.insert(layer);  // These have no row.
    // No live file has layers in era 0, so such a cluster is spared the scan.
    ASSIGN_OR_RETURN(const v1::StateRecord state, LoadState(view_));
    if (state.books().era() == 0) return std::move(broken_);
    RETURN_IF_ERROR(Check(schema::InodeKey(first_), [this](InodeId number, auto key, auto value) {
      return IsFileSound(number, key, value);
    }));
    return std::move(broken_);
  }

 private:
  template <typename IsSound>
  Status Check(const std::string& from, const IsSound& is_sound) {
    Status status;
    const auto visit = [&](std::string_view key, std::string_view value) {
      if (!IsWholeKey(key)) return true;
      const InodeId number = schema::KeyInode(key);
      if (number > last_) return false;
      const Result<bool> sound = is_sound(number, key, value);
      if (!sound.value_or(true)) broken_.insert(number);
      status = internal::StatusOf(sound);
      return status.ok();
    };
    RETURN_IF_ERROR(view_.Scan(from.substr(0, 1), from, visit));
    return status;
  }

  Result<bool> HasRow(const std::string& key) const {
    ASSIGN_OR_RETURN(const std::optional<std::string> row, view_.Get(key));
    return row.has_value();
  }

  // Layer 0 stands for none.
  Result<bool> IsUserOf(uint64_t layer, const LayerUser& user) const {
    if (layer == 0) return true;
    return HasRow(LayerUserKey(InodeId(layer), user));
  }

  Result<bool> IsUserSound(std::string_view key) {
    const auto [layer, user] = ParseLayerUserKey(key);
    ++users_[layer];
    if (user.kind == LayerUser::Kind::kLayer) {
      ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> upper, FindLayer(view_, user.id));
      return upper && upper->below() == layer.value;
    }
    ASSIGN_OR_RETURN(const std::optional<v1::InodeRecord> row, FindHoldingRow(view_, user));
    return row && row->file().layers().base() == layer.value;
  }

  Result<bool> IsLayerSound(InodeId number, std::string_view key, std::string_view value) {
    v1::LayerRecord layer;
    RETURN_IF_ERROR(ParseRow(key, value, layer));
    const auto counted = users_.extract(number);
    if (layer.users() != (counted.empty() ? 0 : counted.mapped())) return false;
    if (layer.state() == v1::LayerRecord::TOP) {
      const InodeId writer(layer.inode());
      ASSIGN_OR_RETURN(const auto file, FindHoldingRow(view_, {LayerUser::Kind::kFile, writer}));
      return file && TopLayerOf(writer, file->file()) == number;
    }
    ASSIGN_OR_RETURN(const bool is_marked, HasRow(schema::LayerMarkKey(number)));
    if (layer.users() == 0 && !is_marked) return false;
    return IsUserOf(layer.below(), {LayerUser::Kind::kLayer, number});
  }

  Result<bool> IsFileSound(InodeId number, std::string_view key, std::string_view value) const {
    v1::InodeRecord file;
    RETURN_IF_ERROR(ParseRow(key, value, file));
    if (!file.file().has_layers()) return true;
    const InodeId top(file.file().layers().top());
    if (top != InodeId() && top != number) {
      ASSIGN_OR_RETURN(const std::optional<v1::LayerRecord> layer, FindLayer(view_, top));
      const bool is_its_top =
          layer && layer->state() == v1::LayerRecord::TOP && layer->inode() == number.value;
      if (!is_its_top) return false;
    }
    return IsUserOf(file.file().layers().base(), {LayerUser::Kind::kFile, number});
  }

  const ReadView& view_;
  const InodeId first_;
  const InodeId last_;
  std::map<InodeId, uint64_t> users_;
  std::set<InodeId> broken_;
};

}  // namespace

Result<std::set<InodeId>> FindBrokenLayers(const ReadView& view, InodeId first, InodeId last) {
  return LayerCheck(view, first, last).Run();
}

}  // namespace cairn
