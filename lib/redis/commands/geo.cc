// The commands for sorted sets of places.
#include <algorithm>
#include <cmath>
#include <optional>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "redis/commands/command.h"
#include "redis/commands/geohash.h"
#include "redis/protocol/numbers.h"

namespace ringleader::redis {
namespace {

absl::StatusOr<Place> PlaceAt(const Call& call, size_t at) {
  const std::optional<double> longitude = ParseDouble(call[at]);
  const std::optional<double> latitude = ParseDouble(call[at + 1]);
  if (!longitude.has_value() || !latitude.has_value()) return Refusal("value is not a valid float");
  if (std::abs(*longitude) > 180 || std::abs(*latitude) > kLatitudeMax)
    return Refusal(absl::StrFormat("invalid longitude,latitude pair %f,%f", *longitude, *latitude));
  return Place{*longitude, *latitude};
}

absl::StatusOr<double> MetresPerUnit(absl::string_view unit) {
  for (const auto& [name, metres] :
       {std::pair("m", 1.0), {"km", 1000}, {"ft", 0.3048}, {"mi", 1609.34}}) {
    if (IsWord(unit, name)) return metres;
  }
  return Refusal("unsupported unit provided. please use M, KM, FT, MI");
}

std::string DistanceText(double distance) { return absl::StrFormat("%.4f", distance); }

void WritePlace(const Place& place, ReplyWriter& reply) {
  reply.Array(2);
  for (const double degrees : {place.longitude, place.latitude})
    reply.DoubleText(FormatLongDouble(degrees));
}

absl::Status GeoAdd(Call& call) {
  Arguments scored = {"zadd", call[1]};
  size_t at = 2;
  bool if_absent = false;
  bool if_present = false;
  for (; at < call.size(); ++at) {
    if (!IsWord(call[at], "nx") && !IsWord(call[at], "xx") && !IsWord(call[at], "ch")) break;
    if_absent |= IsWord(call[at], "nx");
    if_present |= IsWord(call[at], "xx");
    scored.push_back(call[at]);
  }
  if ((call.size() - at) % 3 != 0 || at == call.size() || (if_absent && if_present))
    return SyntaxError();
  for (; at < call.size(); at += 3) {
    ASSIGN_OR_RETURN(const Place place, PlaceAt(call, at));
    scored.insert(scored.end(), {FormatDouble(ScoreOfPlace(place)), call[at + 2]});
  }
  Call add{scored, call.keyspace, call.reply, call.database, call.random, call.guard};
  return FindCommand("zadd")->run(add);
}

// Implements GEOHASH and GEOPOS.
template <bool is_hash>
absl::Status GeoLocate(Call& call) {
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  call.reply.Array(call.size() - 2);
  for (size_t at = 2; at < call.size(); ++at) {
    const std::optional<double> score = set->Find(call[at]);
    if (!score.has_value()) {
      is_hash ? call.reply.Null() : call.reply.NullArray();
    } else {
      is_hash ? call.reply.Bulk(GeohashText(PlaceOfScore(*score)))
              : WritePlace(PlaceOfScore(*score), call.reply);
    }
  }
  return absl::OkStatus();
}

absl::Status GeoDistance(Call& call) {
  if (call.size() > 5) return SyntaxError();
  ASSIGN_OR_RETURN(const double unit, call.size() == 5 ? MetresPerUnit(call[4]) : 1);
  ASSIGN_OR_RETURN(const SortedSet* const set, call.Open<SortedSet>(1));
  const std::optional<double> from = set->Find(call[2]);
  const std::optional<double> to = set->Find(call[3]);
  if (!from.has_value() || !to.has_value()) return call.ReplyNull();
  return call.ReplyBulk(DistanceText(MetresBetween(PlaceOfScore(*from), PlaceOfScore(*to)) / unit));
}

enum class SearchForm : uint8_t { kRadius, kRadiusByMember, kSearch, kSearchStore };

struct GeoSearch {
  const SortedSet* set = nullptr;
  Area area;
  double unit = 1;
  int centres = 0;
  int shapes = 0;
  bool with_distance = false;
  bool with_hash = false;
  bool with_place = false;
  bool takes_any = false;
  bool stores_distance = false;
  int order = 0;  // 1: the nearest first; -1: the farthest
  size_t count = 0;
  size_t store_at = 0;
};

// Both move `at` to the last argument that they read.
absl::Status ReadCentre(const Call& call, bool is_member, size_t& at, GeoSearch& search) {
  ++search.centres;
  if (!is_member) {
    ASSIGN_OR_RETURN(search.area.centre, PlaceAt(call, at + 1));
    at += 2;
    return absl::OkStatus();
  }
  const std::optional<double> score = search.set->Find(call[++at]);
  if (!score.has_value() && !search.set->empty())
    return Refusal("could not decode requested zset member");
  search.area.centre = PlaceOfScore(score.value_or(0));
  return absl::OkStatus();
}

absl::Status ReadShape(const Call& call, bool is_box, size_t& at, GeoSearch& search) {
  ++search.shapes;
  const std::optional<double> width = ParseDouble(call[++at]);
  const std::optional<double> height = is_box ? ParseDouble(call[++at]) : 0;
  if (!width.has_value()) return Refusal(is_box ? "need numeric width" : "need numeric radius");
  if (!height.has_value()) return Refusal("need numeric height");
  if (*width < 0 || *height < 0)
    return Refusal(is_box ? "height or width cannot be negative" : "radius cannot be negative");
  ASSIGN_OR_RETURN(search.unit, MetresPerUnit(call[++at]));
  search.area.radius = *width * search.unit / (is_box ? 2 : 1);
  if (is_box) search.area.half_height = *height * search.unit / 2;
  return absl::OkStatus();
}

absl::Status ReadSearchOption(const Call& call, SearchForm form, bool may_store, size_t& at,
                              GeoSearch& search) {
  const std::string word = absl::AsciiStrToLower(call[at]);
  const size_t left = call.size() - at - 1;
  const bool is_search = form >= SearchForm::kSearch;
  bool* const flag = word == "withdist"    ? &search.with_distance
                     : word == "withhash"  ? &search.with_hash
                     : word == "withcoord" ? &search.with_place
                     : word == "any"       ? &search.takes_any
                     : word == "storedist" && form == SearchForm::kSearchStore
                         ? &search.stores_distance
                         : nullptr;
  if (flag != nullptr) {
    *flag = true;
  } else if (word == "asc" || word == "desc") {
    search.order = word == "asc" ? 1 : -1;
  } else if (word == "count" && left >= 1) {
    ASSIGN_OR_RETURN(const int64_t count, IntegerOf(call[++at]));
    if (count <= 0) return Refusal("COUNT must be > 0");
    search.count = static_cast<size_t>(count);
  } else if ((word == "store" || word == "storedist") && left >= 1 && may_store && !is_search) {
    search.stores_distance = word == "storedist";
    search.store_at = ++at;
  } else if (is_search && search.centres == 0 &&
             (word == "frommember" ? left >= 1 : word == "fromlonlat" && left >= 2)) {
    return ReadCentre(call, word == "frommember", at, search);
  } else if (is_search && search.shapes == 0 &&
             (word == "bybox" ? left >= 3 : word == "byradius" && left >= 2)) {
    return ReadShape(call, word == "bybox", at, search);
  } else {
    return SyntaxError();
  }
  return absl::OkStatus();
}

absl::StatusOr<GeoSearch> GeoSearchOf(Call& call, SearchForm form, bool may_store) {
  const bool is_store = form == SearchForm::kSearchStore;
  GeoSearch search{.store_at = is_store ? 1U : 0U};
  size_t at = is_store ? 2 : 1;
  ASSIGN_OR_RETURN(search.set, call.Open<SortedSet>(at));
  if (form < SearchForm::kSearch) {
    RETURN_IF_ERROR(ReadCentre(call, form == SearchForm::kRadiusByMember, at, search));
    RETURN_IF_ERROR(ReadShape(call, /*is_box=*/false, at, search));
  }
  while (++at < call.size()) RETURN_IF_ERROR(ReadSearchOption(call, form, may_store, at, search));
  if (search.store_at != 0 && (search.with_distance || search.with_hash || search.with_place)) {
    return Refusal(
        absl::StrCat(is_store ? "GEOSEARCHSTORE" : "STORE option in GEORADIUS",
                     " is not compatible with WITHDIST, WITHHASH and WITHCOORD options"));
  }
  if (search.centres == 0)
    return Refusal("exactly one of FROMMEMBER or FROMLONLAT can be specified for " + call[0]);
  if (search.shapes == 0)
    return Refusal("exactly one of BYRADIUS and BYBOX can be specified for " + call[0]);
  if (search.takes_any && search.count == 0)
    return Refusal("the ANY argument requires COUNT argument");
  if (search.count != 0 && search.order == 0 && !search.takes_any) search.order = 1;
  return search;
}

struct FoundPlace {
  SortedSet::Entry entry;
  double distance = 0;  // in the search's unit
};

std::vector<FoundPlace> FindPlaces(const GeoSearch& search) {
  std::vector<FoundPlace> found;
  const SortedSet& set = *search.set;
  for (const auto& [low, high] : search.area.ScoreRanges()) {
    if (search.takes_any && found.size() >= search.count) break;
    for (SortedSet::Entry& entry : set.Range({set.RankOf(low), set.RankOf(high)})) {
      if (search.takes_any && found.size() >= search.count) break;
      if (const std::optional<double> metres = search.area.Reach(PlaceOfScore(entry.first)))
        found.push_back({std::move(entry), *metres / search.unit});
    }
  }
  std::stable_sort(found.begin(), found.end(), [&](const FoundPlace& a, const FoundPlace& b) {
    return search.order * a.distance < search.order * b.distance;
  });
  if (search.count != 0 && found.size() > search.count) found.resize(search.count);
  return found;
}

template <SearchForm form, bool may_store>
absl::Status SearchPlaces(Call& call) {
  ASSIGN_OR_RETURN(const GeoSearch search, GeoSearchOf(call, form, may_store));
  const std::vector<FoundPlace> found = FindPlaces(search);
  if (search.store_at != 0) {
    if (call[search.store_at].size() > kKeyBytesMax) return SyntaxError();
    RETURN_IF_ERROR(Check(call.guard, Action::kWrite, call.database, &call[search.store_at]));
    auto result = call.keyspace.NewCollection<SortedSet>();
    for (const auto& [entry, distance] : found)
      result.Put(entry.second, search.stores_distance ? distance : entry.first);
    return call.StoreAndReply(search.store_at, std::move(result));
  }
  const int extras = int{search.with_distance} + int{search.with_hash} + int{search.with_place};
  call.reply.Array(found.size());
  for (const auto& [entry, distance] : found) {
    if (extras > 0) call.reply.Array(1 + extras);
    call.reply.Bulk(entry.second);
    if (search.with_distance) call.reply.Bulk(DistanceText(distance));
    if (search.with_hash) call.reply.Integer(static_cast<int64_t>(entry.first));
    if (search.with_place) WritePlace(PlaceOfScore(entry.first), call.reply);
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<Command> GeoCommands() {
  using enum SearchForm;
  return {{"geoadd", -5, kGrows, GeoAdd},
          {"geohash", -2, kReads, GeoLocate<true>},
          {"geopos", -2, kReads, GeoLocate<false>},
          {"geodist", -4, kReads, GeoDistance},
          {"georadius", -6, kGrows | kOtherKeys, SearchPlaces<kRadius, true>},
          {"georadius_ro", -6, kReads, SearchPlaces<kRadius, false>},
          {"georadiusbymember", -5, kGrows | kOtherKeys, SearchPlaces<kRadiusByMember, true>},
          {"georadiusbymember_ro", -5, kReads, SearchPlaces<kRadiusByMember, false>},
          {"geosearch", -7, kReads, SearchPlaces<kSearch, false>},
          {"geosearchstore", -8, kGrows, SearchPlaces<kSearchStore, true>, kTwoKeys}};
}

}  // namespace ringleader::redis
