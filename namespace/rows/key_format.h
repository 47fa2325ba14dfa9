// The encoding of row keys: a letter, then the fields. Numbers are big-endian, so that the rows of
// one object are adjacent and scans return them in order.
#pragma once

#include <concepts>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>

#include "common/hash.h"

namespace cairn::schema {

// A field is an unsigned integer, an id, or one of these.
using Name = std::string_view;
using RowKey = std::string_view;  // The key of another row.
struct HashedName {};             // A name, preceded by its 8-byte NameHash.

template <typename Field>
using Argument = std::conditional_t<std::same_as<Field, HashedName>, Name, Field>;

template <typename Field>
inline constexpr size_t kNumberBytesOf = sizeof(Field);
template <>
inline constexpr size_t kNumberBytesOf<Name> = 0;
template <>
inline constexpr size_t kNumberBytesOf<HashedName> = sizeof(uint64_t);

template <typename Field>
void AppendField(std::string& key, Argument<Field> field) {
  if constexpr (std::same_as<Argument<Field>, Name>) {
    if constexpr (std::same_as<Field, HashedName>) AppendField<uint64_t>(key, NameHash(field));
    key.append(field);
  } else if constexpr (std::unsigned_integral<Field>) {
    for (int shift = static_cast<int>(sizeof(Field)) * 8 - 8; shift >= 0; shift -= 8) {
      key.push_back(static_cast<char>(uint64_t{field} >> shift));
    }
  } else {
    AppendField<decltype(field.value)>(key, field.value);
  }
}

// Builds the keys of one kind of row. The fields are given as the parameters of a function type.
template <typename Signature>
struct KeyFormat;

template <typename... Fields>
struct KeyFormat<void(Fields...)> {
  static constexpr size_t kNumberBytes = (kNumberBytesOf<Fields> + ... + 0);
  static constexpr bool kHasName = (std::same_as<Argument<Fields>, Name> || ...);

  std::string operator()(Argument<Fields>... fields) const {
    std::string key(1, letter);
    (AppendField<Fields>(key, fields), ...);
    return key;
  }

  char letter;
};

// Builds the prefix of all keys with the same first field, or the same first two.
template <typename Signature>
struct PrefixFormat {
  char letter;
};

template <typename First, typename Second, typename... Rest>
struct PrefixFormat<void(First, Second, Rest...)> {
  std::string operator()(Argument<First> first) const {
    return KeyFormat<void(First)>{letter}(first);
  }
  std::string operator()(Argument<First> first, Argument<Second> second) const {
    return KeyFormat<void(First, Second)>{letter}(first, second);
  }

  char letter;
};

}  // namespace cairn::schema
