//go:build !linux

package agent

import (
	"context"
	"errors"
	"runtime"
	"syscall"
	"time"
)

// No agent runs on this system, so dial fails and all reads go to the endpoint.
type board struct{}

func dial(context.Context, string, *board, time.Duration) (*connection, error) {
	return nil, errors.New("the agent has no program for " + runtime.GOOS)
}

func (*board) check([]byte) (int64, bool) { return 0, false }

// BootNs returns the time of a clock that matters only where an agent runs.
func BootNs() int64 { return 0 }

func ownSession() *syscall.SysProcAttr { return nil }
