// Protects the checker that every simulation relies on: it must accept what one copy could have
// done, and nothing else.
#include "tests/simulation/checkers/linearizability.h"

#include <gtest/gtest.h>

#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include "common/env/random.h"

namespace ringleader::simulation {
namespace {

using Op = RegisterOperation;
using Result = LinearizabilityResult;

RegisterEvent Write(int64_t value, int64_t call, int64_t returned) {
  return {.operation = Op::kWrite, .input = value, .call = call, .returned = returned};
}
RegisterEvent Read(int64_t value, int64_t call, int64_t returned) {
  return {.operation = Op::kRead, .output = value, .call = call, .returned = returned};
}
RegisterEvent Unknown(RegisterEvent event) {
  event.known = false;
  return event;
}

Result::Verdict Check(std::vector<RegisterEvent> history) {
  return CheckRegister(std::move(history), 0, 1'000'000).verdict;
}

TEST(LinearizabilityTest, ASequentialHistoryPasses) {
  EXPECT_EQ(Check({Write(1, 0, 1), Read(1, 2, 3), Write(2, 4, 5), Read(2, 6, 7)}),
            Result::kLinearizable);
}

TEST(LinearizabilityTest, AStaleReadIsAViolation) {
  EXPECT_EQ(Check({Write(1, 0, 1), Write(2, 2, 3), Read(1, 4, 5)}), Result::kViolation);
}

TEST(LinearizabilityTest, ALostWriteIsAViolation) {
  EXPECT_EQ(Check({Write(1, 0, 1), Read(0, 2, 3)}), Result::kViolation);
}

TEST(LinearizabilityTest, ConcurrentOperationsMayTakeEffectInEitherOrder) {
  EXPECT_EQ(Check({Write(1, 0, 10), Write(2, 0, 10), Read(1, 11, 12)}), Result::kLinearizable);
  EXPECT_EQ(Check({Write(1, 0, 10), Write(2, 0, 10), Read(2, 11, 12)}), Result::kLinearizable);
}

TEST(LinearizabilityTest, TwoReadsMustAgreeOnTheOrderOfConcurrentWrites) {
  EXPECT_EQ(Check({Write(1, 0, 10), Write(2, 0, 10), Read(1, 11, 12), Read(2, 13, 14)}),
            Result::kViolation);
}

TEST(LinearizabilityTest, AnUnknownOutcomeMayHappenLateOrNever) {
  EXPECT_EQ(Check({Write(1, 0, 1), Unknown(Write(2, 2, 0)), Read(1, 5, 6), Read(2, 7, 8)}),
            Result::kLinearizable);
  EXPECT_EQ(Check({Write(1, 0, 1), Unknown(Write(2, 2, 0)), Read(1, 7, 8)}), Result::kLinearizable);
  EXPECT_EQ(Check({Write(1, 0, 1), Unknown(Write(2, 2, 0)), Read(2, 5, 6), Read(1, 7, 8)}),
            Result::kViolation);
}

TEST(LinearizabilityTest, AnAddThatHappenedTwiceIsAViolation) {
  const RegisterEvent add = {
      .operation = Op::kAdd, .input = 1, .output = 1, .call = 0, .returned = 1};
  EXPECT_EQ(Check({add, Read(1, 2, 3)}), Result::kLinearizable);
  EXPECT_EQ(Check({add, Read(2, 2, 3)}), Result::kViolation);
}

TEST(LinearizabilityTest, SeveralUnknownAddsMayAllHaveHappened) {
  const RegisterEvent add = {.operation = Op::kAdd, .input = 1, .call = 0, .known = false};
  EXPECT_EQ(Check({add, add, add, Read(3, 5, 6)}), Result::kLinearizable);
  EXPECT_EQ(Check({add, add, add, Read(4, 5, 6)}), Result::kViolation);
}

TEST(LinearizabilityTest, ASwapTellsWhatWasThereBefore) {
  const RegisterEvent swap = {
      .operation = Op::kSwap, .input = 5, .output = 1, .call = 2, .returned = 3};
  EXPECT_EQ(Check({Write(1, 0, 1), swap, Read(5, 4, 5)}), Result::kLinearizable);
  EXPECT_EQ(Check({Write(2, 0, 1), swap, Read(5, 4, 5)}), Result::kViolation);
  EXPECT_EQ(Check({Write(2, 0, 1), Unknown(swap), Read(5, 4, 5)}), Result::kLinearizable);
}

TEST(LinearizabilityTest, AFailedCompareAndSetIsARead) {
  RegisterEvent failed = {.operation = Op::kCompareAndSet,
                          .input = 5,
                          .expected = 1,
                          .output = 0,
                          .call = 2,
                          .returned = 3};
  EXPECT_EQ(Check({Write(2, 0, 1), failed, Read(2, 4, 5)}), Result::kLinearizable);
  EXPECT_EQ(Check({Write(1, 0, 1), failed, Read(1, 4, 5)}), Result::kViolation);
}

// Protects runs in which something stood still: what waited ends all at once, and may have taken
// effect in any order.
TEST(LinearizabilityTest, ManyThatWaitedTogetherAreDecided) {
  std::vector<RegisterEvent> history = {Write(1, 0, 1)};
  for (int i = 0; i < 40; ++i) history.push_back(Write(100 + i, 2 + i, 1000));
  for (int i = 0; i < 40; ++i) history.push_back(Read(1, 50 + 10 * i, 55 + 10 * i));
  history.push_back(Read(117, 2000, 2001));
  EXPECT_EQ(Check(history), Result::kLinearizable);
  history.push_back(Read(1, 2002, 2003));
  EXPECT_EQ(Check(history), Result::kViolation);

  history = {};
  for (int i = 0; i < 40; ++i) {
    history.push_back(Read(i % 20, i, 1000));
    history.push_back(
        {.operation = Op::kAdd, .input = 1, .output = i + 1, .call = i, .returned = 1000});
    history.push_back(Unknown({.operation = Op::kAdd, .input = 1, .call = 900}));
  }
  EXPECT_EQ(Check(history), Result::kLinearizable);
}

TEST(LinearizabilityTest, AWriteOfWhatIsThereMayBeNeededLater) {
  EXPECT_EQ(Check({Write(0, 0, 10), Read(0, 1, 2), Write(21, 3, 4), Read(0, 11, 12)}),
            Result::kLinearizable);
}

TEST(LinearizabilityTest, GivingUpIsNotPassing) {
  std::vector<RegisterEvent> history;
  for (int i = 1; i <= 12; ++i) history.push_back(Write(i, 0, 100));
  history.push_back(Read(99, 101, 102));
  EXPECT_EQ(CheckRegister(history, 0, 50).verdict, Result::kUndecided);
}

// Protects the bound on time: any 7 of the 14 open writes explain the refusals, and each such set
// is compared with thousands of others, in few steps of the search.
TEST(LinearizabilityTest, ComparingWhatWasSeenCountsAsSteps) {
  std::vector<RegisterEvent> history;
  for (int i = 1; i <= 14; ++i) history.push_back(Unknown(Write(i, 0, 0)));
  for (int at = 100; at <= 700; at += 100) {
    history.push_back(Write(at, at, at + 1));
    history.push_back(
        {.operation = Op::kCompareAndSet, .expected = at, .call = at + 2, .returned = at + 3});
  }
  history.push_back(Read(999, 1000, 1001));
  EXPECT_EQ(CheckRegister(history, 0, 2'000'000).verdict, Result::kUndecided);
  EXPECT_EQ(CheckRegister(history, 0, kCheckStepsMax).verdict, Result::kViolation);
}

// Protects runs in which many changes were not answered: the search does not try them all in vain.
TEST(LinearizabilityTest, ManyOfUnknownOutcomeAreDecided) {
  std::ifstream file(RINGLEADER_SOURCE_DIR
                     "/tests/scenarios/histories/many-of-unknown-outcome.txt");
  std::vector<RegisterEvent> history;
  for (std::string line; std::getline(file, line);) {
    if (line.empty() || line[0] == '#') continue;
    std::istringstream fields(line);
    RegisterEvent event;
    int operation = 0;
    fields >> operation >> event.input >> event.expected >> event.output >> event.call >>
        event.returned >> event.known >> event.output_known;
    ASSERT_TRUE(fields) << line;
    event.operation = static_cast<Op>(operation);
    history.push_back(event);
  }
  ASSERT_EQ(history.size(), 220u);
  EXPECT_EQ(Check(std::move(history)), Result::kLinearizable);
}

// Histories made by a real register pass, and the same with one read's value changed to a value
// never written fail.
TEST(LinearizabilityTest, RandomTrueHistoriesPassAndFalsifiedOnesFail) {
  Random random(5);
  for (int round = 0; round < 3000; ++round) {
    const bool few_values = round % 2 == 1;  // the same again and again
    std::vector<RegisterEvent> history;
    int64_t value = 0;
    int64_t next_value = 1;
    for (int i = 0; i < 30; ++i) {
      const int64_t point = 10 * (i + 1);  // when it takes effect
      RegisterEvent event = {.call = point - random.Between(0, 25),
                             .returned = point + random.Between(0, 25)};
      if (random.Chance(0.5)) {
        event.operation = Op::kRead;
        event.output = value;
      } else {
        const Op operations[] = {Op::kWrite, Op::kSwap, Op::kCompareAndSet, Op::kAdd};
        event.operation = operations[random.Below(4)];
        event.input = few_values ? random.Between(0, 3) : next_value++;
        event.expected = random.Chance(0.5) ? value : random.Between(0, 3);
        event.output = value;
        if (event.operation == Op::kAdd) {
          event.output = value += event.input;
        } else if (event.operation != Op::kCompareAndSet || event.expected == value) {
          value = event.input;
          if (event.operation == Op::kCompareAndSet) event.output = 1;
        } else {
          event.output = 0;
        }
        event.known = random.Chance(0.8);
      }
      history.push_back(event);
    }
    EXPECT_EQ(Check(history), Result::kLinearizable) << round;
    for (RegisterEvent& event : history) {
      if (event.operation != Op::kRead) continue;
      event.output = 1'000'000;
      EXPECT_EQ(Check(history), Result::kViolation) << round;
      break;
    }
  }
}

}  // namespace
}  // namespace ringleader::simulation
