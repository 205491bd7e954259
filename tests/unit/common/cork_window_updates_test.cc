// Protects the rule that only small window updates wait in the kernel for the next message.
#include <arpa/inet.h>
#include <gtest/gtest.h>
#include <linux/sockios.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <string>

namespace {

class CorkWindowUpdatesTest : public testing::Test {
 protected:
  void SetUp() override {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof(address);
    auto* const generic = reinterpret_cast<sockaddr*>(&address);
    const int yes = 1;
    ASSERT_EQ(bind(listener_, generic, size), 0);
    ASSERT_EQ(listen(listener_, 1), 0);
    ASSERT_EQ(getsockname(listener_, generic, &size), 0);
    ASSERT_EQ(connect(sender_, generic, size), 0);
    ASSERT_EQ(setsockopt(sender_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof(yes)), 0);
  }
  ~CorkWindowUpdatesTest() override {
    close(sender_);
    close(listener_);
  }
  // Returns the bytes that have not left the socket afterwards.
  int Send(std::string bytes) const {
    iovec part{bytes.data(), bytes.size()};
    msghdr message{};
    message.msg_iov = &part;
    message.msg_iovlen = 1;
    EXPECT_EQ(sendmsg(sender_, &message, 0), std::ssize(bytes));
    int unsent = -1;
    EXPECT_EQ(ioctl(sender_, SIOCOUTQNSD, &unsent), 0);
    return unsent;
  }
  // The increment is a multiple of 256.
  static std::string Update(char increment) {
    return std::string("\0\0\4\x8\0\0\0\0\1\0\0", 11) + increment + '\0';
  }

  const int listener_ = socket(AF_INET, SOCK_STREAM, 0);
  const int sender_ = socket(AF_INET, SOCK_STREAM, 0);
};

// The kernel's timer may send an update while this process is paused, so one of many is enough.
TEST_F(CorkWindowUpdatesTest, SmallUpdatesLeaveWithTheNextMessage) {
  int held = 0;
  for (int round = 0; round < 100 && held == 0; ++round) held = Send(Update(1) + Update(1));
  EXPECT_EQ(held, 26);
  EXPECT_EQ(Send("thirteen byte"), 0);
}

TEST_F(CorkWindowUpdatesTest, UpdatesLeaveOnceTheyAddUp) {
  EXPECT_EQ(Send(Update(32)), 0);
  Send(Update(16));
  EXPECT_EQ(Send(Update(16)), 0);
}

}  // namespace
