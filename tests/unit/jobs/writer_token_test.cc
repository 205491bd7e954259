// Protects the format of a backup location's token, and the rule by which a cluster knows its own.
#include "jobs/backup/writer_token.h"

#include <gtest/gtest.h>

namespace ringleader::backup {
namespace {

TEST(WriterTokenTest, GoldenBytes) {
  EXPECT_EQ(EncodeWriterToken({5, 6, 7, 8}), "writer 1 5 6 7 8\n");
  EXPECT_EQ(EncodeWriterToken(DecodeWriterToken("writer 1 5 6 7 8\n")), "writer 1 5 6 7 8\n");
  EXPECT_EQ(DecodeWriterToken("writer 1 5 6").sequence, 0U);
}

TEST(WriterTokenTest, OnlyATokenThatTheMetadataLacksIsUnknown) {
  v1::KnownLocation known;
  EXPECT_FALSE(WriterToken().IsUnknownTo(known));
  known.set_writer_sequence(5);
  known.set_writer(6);
  EXPECT_FALSE((WriterToken{5, 6}.IsUnknownTo(known)));
  EXPECT_FALSE((WriterToken{4, 9}.IsUnknownTo(known)));
  EXPECT_TRUE((WriterToken{5, 9}.IsUnknownTo(known)));
  EXPECT_TRUE((WriterToken{6, 6}.IsUnknownTo(known)));
}

}  // namespace
}  // namespace ringleader::backup
