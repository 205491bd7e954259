// The incarnation of a table tells its versions from those of other tables (ReadVersion).
//
// An item's version is an index in its partition's log. A table that is created again puts the same
// key into another partition, and a new cluster starts new logs, so the index alone can recur. The
// router therefore returns the incarnation with each get, and checks it in each comparison.
#ifndef RINGLEADER_CLIENT_ROUTING_INCARNATION_H_
#define RINGLEADER_CLIENT_ROUTING_INCARNATION_H_

#include <cstdint>

#include "ringleader/data/v1/data.pb.h"

namespace ringleader::client {

inline constexpr int kItemVersionBits = 44;
// No log reaches this index, so a comparison with it fails.
inline constexpr uint64_t kItemVersionMask = (uint64_t{1} << kItemVersionBits) - 1;

// Returns a number that is not 0, and keeps a version below 2^63. Two tables of one cluster share
// it only if their ids differ by a multiple of 524,287.
constexpr uint32_t TableIncarnation(uint64_t formation, uint64_t table) {
  constexpr uint64_t kIncarnations = (uint64_t{1} << (63 - kItemVersionBits)) - 1;
  return static_cast<uint32_t>((formation % kIncarnations + table) % kIncarnations + 1);
}

// Returns the index that the node must compare. A version without an incarnation comes from an
// older client or from `item_version`, and is compared as it is.
constexpr uint64_t ItemVersionIn(uint32_t incarnation, uint64_t version) {
  const uint64_t given = version >> kItemVersionBits;
  return given == 0 || given == incarnation ? version & kItemVersionMask : kItemVersionMask;
}

// Prepares the `unchanged` of a write or an action for the table that its name has resolved to.
inline void ResolveUnchanged(uint32_t incarnation, data::v1::Request& request) {
  if (!request.has_unchanged()) return;
  request.mutable_unchanged()->set_item_version(
      ItemVersionIn(incarnation, request.unchanged().item_version()));
}

// Keeps a resolved version, which has lost its incarnation, from matching in its table's successor.
inline void OutdateUnchanged(data::v1::Request& request) {
  if (request.unchanged().item_version() != 0)
    request.mutable_unchanged()->set_item_version(kItemVersionMask);
}

}  // namespace ringleader::client

#endif  // RINGLEADER_CLIENT_ROUTING_INCARNATION_H_
