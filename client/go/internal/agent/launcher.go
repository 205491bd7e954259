package agent

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

const startTimeout = 30 * time.Second

// Settings select and start an agent.
type Settings struct {
	Coordinators                 []string
	BytesMax                     int64
	Certificates, Agent, Program string
	ClientName                   string // the option, which may be empty
}

// ClientName returns the name under which the cluster shows this process, whose option may be empty.
func ClientName(option string) string {
	host, _ := os.Hostname()
	program := ""
	if len(os.Args) > 0 {
		program = filepath.Base(os.Args[0])
	}
	return cmp.Or(option, os.Getenv("RINGLEADER_CLIENT_NAME"), program+"@"+host)
}

// Check checks the memory and the agent's name, and fills in the default memory.
func (s *Settings) Check(bytesOption string) error {
	if s.BytesMax = cmp.Or(s.BytesMax, 64<<20); s.BytesMax < 1<<20 || s.BytesMax > 1<<40 {
		return fmt.Errorf("%s must be from 1 MiB to 1 TiB, not %d", bytesOption, s.BytesMax)
	}
	if len(s.Agent) > 64 {
		return fmt.Errorf("the option Agent must be a name of at most 64 bytes, not %q", s.Agent)
	}
	return nil
}

// launcher starts the agent that all processes with the same user, cluster and settings share.
type launcher struct {
	name      string
	program   string
	variables []string
	refusal   error       // why it may not start an agent
	ended     chan string // receives the standard error of the running agent at its end
	nextStart time.Time
}

func newLauncher(options Settings, label string) *launcher {
	l := &launcher{name: options.Agent, program: options.Program}
	if folder := os.Getenv("RINGLEADER_BIN"); folder != "" {
		l.program = cmp.Or(l.program, filepath.Join(folder, "ringleader"))
	}
	l.variables = []string{"RING_COORDINATORS=" + strings.Join(options.Coordinators, ","),
		"RING_CACHE_BYTES=" + strconv.FormatInt(options.BytesMax/2, 10),
		"RING_ROUTE=" + cmp.Or(os.Getenv("RING_ROUTE"), "auto")}
	if isSecured(label) {
		l.variables = append(l.variables, "RING_CERTIFICATES="+options.Certificates)
		if options.Certificates == "" {
			l.refusal = errors.New("the cluster is secured; set the option Certificates or RING_CERTIFICATES")
		}
	}
	if l.name != "" {
		l.refusal = fmt.Errorf("this user runs no agent called %s; start `ringleader agent --name %[1]s`", l.name)
		return l
	}
	cluster, _, _ := strings.Cut(label, "/")
	named := "2\n" + cluster
	for _, variable := range l.variables {
		_, value, _ := strings.Cut(variable, "=")
		named += "\n" + value
	}
	if options.ClientName != "" {
		named += "\n" + options.ClientName
	}
	l.variables = append(l.variables, "RINGLEADER_CLIENT_NAME="+ClientName(options.ClientName))
	digest := sha256.Sum256([]byte(named))
	l.name = hex.EncodeToString(digest[:16])
	return l
}

// connect returns a connection, and starts the agent if none runs. Only one goroutine may call it at a time.
func (l *launcher) connect(lifetime context.Context, known *board) (*connection, error) {
	hasStarted := false
	for end := time.Now().Add(startTimeout); time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if first, err := dial(lifetime, l.name, known, startTimeout); !errors.Is(err, errNoAgent) {
			return first, err
		}
		if err := cmp.Or(l.refusal, lifetime.Err()); err != nil {
			return nil, err
		}
		select {
		case message := <-l.ended:
			// An agent ends without a message if another process has started one first.
			if l.ended = nil; hasStarted && message != "" {
				return nil, errors.New("the agent has ended: " + message)
			}
		default:
		}
		if l.ended == nil && time.Now().After(l.nextStart) {
			hasStarted, l.nextStart = true, time.Now().Add(time.Second)
			if err := l.start(lifetime); err != nil {
				return nil, fmt.Errorf("cannot start the agent; put ringleader on the PATH or set Program: %w", err)
			}
		}
	}
	return nil, errors.New("the agent has not started within 30 s")
}

// start runs an agent, which lives while a process is connected to it or holds the pipe of its standard error.
func (l *launcher) start(lifetime context.Context) error {
	program, err := exec.LookPath(cmp.Or(l.program, "ringleader"))
	if err == nil {
		program, err = filepath.Abs(program)
	}
	if err != nil {
		return err
	}
	command := exec.Command(program, "agent", "--stop-when-unused", "--name="+l.name)
	command.Dir, command.SysProcAttr = "/", ownSession()
	command.Env = append(slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "RING_") || strings.HasPrefix(variable, "AWS_")
	}), l.variables...)
	pipe, err := command.StderrPipe()
	if err != nil {
		return err
	}
	if err := command.Start(); err != nil {
		return err
	}
	ended := make(chan string, 1)
	l.ended = ended
	go func() {
		defer context.AfterFunc(lifetime, func() { _ = pipe.Close() })()
		message, _ := io.ReadAll(io.LimitReader(pipe, 4096))
		_, _ = io.Copy(io.Discard, pipe)
		_ = command.Wait()
		ended <- strings.TrimSpace(string(message))
	}()
	return nil
}
