// The main function of a script process. ring-coordinator starts itself under kScriptProcessName,
// without its environment and its files, so the process holds no secrets. Before it reads a script,
// the process limits its memory and gives up all system calls that reach beyond its socket.
#ifndef RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_PROCESS_H_
#define RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_PROCESS_H_

namespace ringleader::redis {

// Returns true if the program was started as a script process.
bool IsScriptProcess(int argc, char** argv);

// Runs scripts until the gateway closes the socket or a script meets a limit. Returns the exit
// code.
int RunScriptProcess();

}  // namespace ringleader::redis

#endif  // RINGLEADER_GATEWAY_REDIS_SCRIPTS_SCRIPT_PROCESS_H_
