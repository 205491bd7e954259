// Protects the recall for entries that lie far from the centroid of their cell.
#include <gtest/gtest.h>

#include <algorithm>
#include <numeric>
#include <string>
#include <vector>

#include "common/env/random.h"
#include "node/nearest/distance.h"
#include "node/nearest/index.h"
#include "node/nearest/space.h"

namespace ringleader::nearest {
namespace {

class TopicRecallTest : public testing::TestWithParam<Distance> {
 protected:
  using Floats = std::vector<float>;
  static constexpr size_t kTopicDimensions = 64;
  static constexpr size_t kWanted = 3;

  static Floats UnitSum(Floats a, float weight, const Floats& b) {
    for (size_t i = 0; i < a.size(); ++i) a[i] += weight * b[i];
    const auto length = static_cast<float>(LengthOf(a));
    for (float& value : a) value /= length;
    return a;
  }
  Floats Direction() {
    Floats vector(kTopicDimensions);
    for (float& value : vector)
      value =
          static_cast<float>(random_.Fraction() + random_.Fraction() + random_.Fraction() - 1.5);
    return UnitSum(vector, 0, vector);
  }
  std::vector<Floats> AddTopics(size_t topics, int documents) {
    std::vector<Floats> centers(topics);
    for (Floats& center : centers) {
      center = Direction();
      for (int i = 0; i < documents; ++i) {
        stored_.push_back(UnitSum(center, 0.3F, Direction()));
        index_.Put(std::to_string(stored_.size() - 1), stored_.back(), {});
      }
    }
    return centers;
  }
  auto StoredReader() {
    return [this](absl::string_view key, std::span<float> vector) {
      std::ranges::copy(stored_[std::stoul(std::string(key))], vector.begin());
      return true;
    };
  }
  void Build() {
    while (index_.NeedsMaintenance()) index_.Maintain(StoredReader());
  }
  // A question mixes a topic with another document. All distances rank unit vectors alike.
  double RecallFor(const std::vector<Floats>& topics, float other_weight, int questions) {
    int found = 0;
    for (int i = 0; i < questions; ++i) {
      const Floats& topic = topics[random_.Below(topics.size())];
      const Floats question = UnitSum(topic, other_weight, stored_[random_.Below(stored_.size())]);
      std::vector<double> scores(stored_.size());
      for (size_t at = 0; at < scores.size(); ++at)
        scores[at] = Score(Distance::kDotProduct, question, stored_[at]);
      Search search(index_, {.vector = question, .count = kWanted});
      while (!search.Step(StoredReader())) {
      }
      for (const Match& match : search.matches()) {
        const auto is_better = [own = scores[std::stoul(match.key)]](double score) {
          return score > own;
        };
        if (static_cast<size_t>(std::ranges::count_if(scores, is_better)) < kWanted) ++found;
      }
    }
    return static_cast<double>(found) / kWanted / questions;
  }

  Random random_{5};
  std::vector<Floats> stored_;
  Index index_{{.dimensions = kTopicDimensions, .distance = GetParam()}};
};

TEST_P(TopicRecallTest, RareTopicsInASmallIndex) {
  AddTopics(80, 75);
  const std::vector<Floats> rare = AddTopics(100, 3);
  Build();
  EXPECT_GE(RecallFor(rare, 0.8F, 150), 0.95);
}

TEST_P(TopicRecallTest, RareTopicsAfterEasyQuestions) {
  const std::vector<Floats> common = AddTopics(200, 200);
  const std::vector<Floats> rare = AddTopics(300, 3);
  Build();
  EXPECT_GE(RecallFor(common, 0.1F, 40), 0.95);
  EXPECT_GE(RecallFor(rare, 0.8F, 150), 0.95);
}

TEST_P(TopicRecallTest, TopicsThatArriveAfterTheBuild) {
  const std::vector<Floats> common = AddTopics(200, 200);
  Build();
  EXPECT_GE(RecallFor(common, 0.1F, 40), 0.95);
  const std::vector<Floats> later = AddTopics(1000, 10);
  ASSERT_FALSE(index_.NeedsMaintenance());
  EXPECT_GE(RecallFor(later, 0.8F, 150), 0.95);
}

INSTANTIATE_TEST_SUITE_P(Distances, TopicRecallTest,
                         testing::Values(Distance::kCosine, Distance::kEuclidean,
                                         Distance::kDotProduct));

}  // namespace

}  // namespace ringleader::nearest
