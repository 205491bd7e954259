// Pins the text of a stream position, which applications store.
#include "client/connection/stream_position.h"

#include <gtest/gtest.h>

#include "ringleader/error.h"

namespace ringleader::client {
namespace {

TEST(StreamPositionTest, TheTextIsStable) {
  const StreamPosition position{.formation = 7, .stream = 3, .next = {{1, 0}, {2, 900}}};
  EXPECT_EQ(position.Text(), "1:7:3:1=0,2=900");
  EXPECT_EQ(StreamPosition::Parse("1:7:3:1=0,2=900\n").value().Text(), position.Text());
  for (const char* text : {"", "2:7:3:1=0", "1:7:3:", "1:7:3:1=0,1=5", "1:7:3:1=-1", "1:7:3:1"}) {
    EXPECT_EQ(KindOf(StreamPosition::Parse(text).status()), ErrorKind::kValidation) << text;
  }
}

}  // namespace
}  // namespace ringleader::client
