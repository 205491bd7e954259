#include "redis/collections/bitmap.h"

#include <algorithm>

namespace ringleader::redis {
namespace {

std::string KeyOfChunk(size_t number) {
  std::string key;
  PutBigEndian(number, 4, key);
  return key;
}

}  // namespace

size_t Bitmap::length() const {
  return sparse_.has_value() ? sparse_->length : trees_[0].bytes() - size() * Entry().bytes();
}

void Bitmap::AllowGaps() {
  if (!sparse_.has_value()) sparse_ = Sparse{length(), size()};
}

Span Bitmap::RanksOf(Span bytes) const {
  const auto rank_of = [this](size_t number) {
    return number <= dense_chunks() ? number : trees_[0].RankOf(KeyOfChunk(number));
  };
  const size_t last = (bytes.end - 1) / kChunkBytes;
  const bool is_stored = last < dense_chunks() || trees_[0].Find(KeyOfChunk(last)) != nullptr;
  return {rank_of(bytes.begin / kChunkBytes), rank_of(last) + (is_stored ? 1 : 0)};
}

std::pair<size_t, absl::string_view> Bitmap::PartOf(const Entry& chunk, size_t rank, Span bytes) {
  const size_t first = kChunkBytes * (chunk.key.empty() ? rank : LoadBigEndian(chunk.key));
  const Span part = {std::max(first, bytes.begin), std::min(first + chunk.value.size(), bytes.end)};
  return {std::min(part.begin, bytes.end),
          absl::ClippedSubstr(chunk.value, part.begin - first, part.size())};
}

std::optional<std::string> Bitmap::Read(Span bytes) const {
  bytes.end = std::min(bytes.end, length());
  if (bytes.size() == 0) return "";
  const Span ranks = RanksOf(bytes);
  const Tree::Entries chunks = trees_[0].Range(ranks);
  if (chunks.size() != ranks.size() || trees_[0].lacks_pages()) return std::nullopt;
  std::string text(bytes.size(), '\0');
  for (size_t at = 0; at < chunks.size(); ++at) {
    const auto [offset, part] = PartOf(*chunks[at], ranks.begin + at, bytes);
    text.replace(offset - bytes.begin, part.size(), part.data(), part.size());
  }
  return text;
}

void Bitmap::Visit(Span bytes, absl::FunctionRef<bool(size_t, absl::string_view)> visit) const {
  bytes.end = std::min(bytes.end, length());
  if (bytes.size() == 0) return;
  trees_[0].Visit(RanksOf(bytes), /*is_reversed=*/false, [&](const Entry& chunk, size_t rank) {
    const auto [offset, part] = PartOf(chunk, rank, bytes);
    return part.empty() || visit(offset, part);
  });
}

void Bitmap::RequirePages(Span bytes) const {
  bytes.end = std::min(bytes.end, length());
  if (bytes.size() > 0) trees_[0].Range(RanksOf(bytes));
}

void Bitmap::Write(size_t offset, absl::string_view bytes) {
  const size_t end = offset + bytes.size();
  const size_t begin = sparse_.has_value() ? offset : std::min(offset, length());
  for (size_t number = begin / kChunkBytes; number * kChunkBytes < end; ++number) {
    const size_t first = number * kChunkBytes;
    const size_t last = std::min(end, first + kChunkBytes);
    const size_t from = std::clamp(offset, first, last);
    const absl::string_view part =
        from == last ? absl::string_view() : bytes.substr(from - offset, last - from);
    const Entry* const old = number < dense_chunks() ? &trees_[0].At(number)
                             : sparse_.has_value()   ? trees_[0].Find(KeyOfChunk(number))
                                                     : nullptr;
    const bool adds_zeros = old == nullptr && part.find_first_not_of('\0') == part.npos;
    if (sparse_.has_value() && (part.empty() || adds_zeros)) continue;
    std::string chunk = old == nullptr ? "" : old->value;
    chunk.resize(std::max(chunk.size(), last - first));
    std::copy(part.begin(), part.end(), chunk.begin() + static_cast<int64_t>(from - first));
    if (number < dense_chunks()) {
      trees_[0].SetValueAt(number, std::move(chunk));
    } else if (sparse_.has_value()) {
      trees_[0].Put({KeyOfChunk(number), std::move(chunk)});
    } else {
      trees_[0].InsertAt(number, {"", std::move(chunk)});
    }
  }
  if (sparse_.has_value()) sparse_->length = std::max<uint64_t>(sparse_->length, end);
}

}  // namespace ringleader::redis
