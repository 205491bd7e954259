#include "standalone/agent/programs.h"

#include <sys/socket.h>

#include <algorithm>
#include <string>
#include <utility>

namespace ringleader::agent {

Handler Programs::HandlerFor(int connection) {
  ucred peer = {};
  socklen_t bytes = sizeof(peer);
  // The processes of other namespaces all have pid 0, which at worst releases the leases early.
  if (getsockopt(connection, SOL_SOCKET, SO_PEERCRED, &peer, &bytes) != 0) peer.pid = 0;
  std::erase_if(programs_, [](const auto& each) { return each.second.expired(); });
  std::shared_ptr<Program> program = programs_[peer.pid].lock();
  if (program == nullptr)
    programs_[peer.pid] = program = std::make_shared<Program>(Program{peer.pid});
  return [self = shared_from_this(), program](const std::string& request, Respond respond) {
    program->has_left = request.starts_with("Leave\n");
    if (program->has_left) return self->Leave(*program, respond);
    self->dispatcher_.Handle(request, std::move(respond));
  };
}

void Programs::Leave(const Program& program, const Respond& respond) {
  const bool is_last = program.pid == 1 || std::ranges::all_of(programs_, [](const auto& each) {
                         const std::shared_ptr<Program> other = each.second.lock();
                         return other == nullptr || other->has_left;
                       });
  if (!stops_when_unused_ || !is_last) return respond({Reply::kAnswer});
  dispatcher_.ReleaseLeases([respond] { respond({Reply::kAnswer}); });
}

}  // namespace ringleader::agent
