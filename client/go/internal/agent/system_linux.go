package agent

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"os"
	"syscall"
	"time"
)

// ownSession lets the agent answer writers while the application's process group is stopped.
func ownSession() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setsid: true}
}

// dial connects to the agent and waits for its greeting. It maps the agent's board unless that is the known one.
func dial(ctx context.Context, name string, known *board, timeout time.Duration) (*connection, error) {
	address := &net.UnixAddr{Name: fmt.Sprintf("@ringleader-agent-2/%d/%s", os.Geteuid(), name)}
	socket, err := net.DialUnix("unix", nil, address)
	if errors.Is(err, syscall.ECONNREFUSED) {
		return nil, errNoAgent
	} else if err != nil {
		return nil, err
	}
	c := &connection{socket: socket, board: known}
	if err = c.checkUser(); err == nil {
		err = c.within(ctx, timeout, c.takeGreeting)
	}
	if err != nil {
		c.close()
		return nil, err
	}
	return c, nil
}

func (c *connection) checkUser() error {
	raw, err := c.socket.SyscallConn()
	if err != nil {
		return err
	}
	var peer *syscall.Ucred
	_ = raw.Control(func(descriptor uintptr) {
		peer, _ = syscall.GetsockoptUcred(int(descriptor), syscall.SOL_SOCKET, syscall.SO_PEERCRED)
	})
	if peer == nil || int(peer.Uid) != os.Geteuid() {
		return errors.New("the agent's socket belongs to another user")
	}
	return nil
}

func (c *connection) takeGreeting() error {
	greeting, control := make([]byte, 12), make([]byte, syscall.CmsgSpace(4))
	count, controlCount, _, _, err := c.socket.ReadMsgUnix(greeting, control)
	if err != nil {
		return err
	}
	var descriptors []int
	if messages, _ := syscall.ParseSocketControlMessage(control[:controlCount]); len(messages) == 1 {
		descriptors, _ = syscall.ParseUnixRights(&messages[0])
	}
	for _, descriptor := range descriptors {
		defer syscall.Close(descriptor)
	}
	if count != len(greeting) || len(descriptors) != 1 {
		return errNoAgent
	}
	c.pid = int(binary.LittleEndian.Uint32(greeting[8:]))
	if c.board == nil || c.board.id != binary.LittleEndian.Uint64(greeting) {
		c.board, err = mapBoard(descriptors[0])
	}
	return err
}
