// Package ringleadertest starts Ringleader for a test.
//
//	server := ringleadertest.Start(t)
//	client, err := kv.Connect(kv.Options{Addresses: []string{server.GRPCAddress}})
package ringleadertest

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

const stopTimeout = 30 * time.Second

// Server is a running process with temporary data.
type Server struct {
	GRPCAddress string // the host:port for kv.Options and for the SDK cache
	Endpoint    string // the URL of the DynamoDB API
	RedisURL    string
	ConsoleURL  string
	PID         int
}

// Start runs `ringleader start` on free ports, and returns when it is ready. The arguments are further options, such as
// "--tables=template.yaml". The program is in the folder RINGLEADER_BIN or on the PATH. The process ends with the test,
// or with the test's program at the latest.
func Start(t testing.TB, arguments ...string) *Server {
	t.Helper()
	program := "ringleader"
	if folder := os.Getenv("RINGLEADER_BIN"); folder != "" {
		program, _ = filepath.Abs(filepath.Join(folder, program))
	}
	command := exec.Command(program, append([]string{"start", "--stop-with-stdin"}, arguments...)...)
	// A variable such as RING_DATA must not direct a test to real data.
	command.Env = append(slices.DeleteFunc(os.Environ(), func(variable string) bool {
		return strings.HasPrefix(variable, "RING_")
	}), "RING_DYNAMODB_LISTEN=127.0.0.1:0")
	var messages bytes.Buffer
	command.Stderr = &messages
	input, inputErr := command.StdinPipe()
	output, outputErr := command.StdoutPipe()
	if err := cmp.Or(inputErr, outputErr, command.Start()); err != nil {
		t.Fatalf("cannot start Ringleader; put ringleader on the PATH or set RINGLEADER_BIN: %v", err)
	}
	t.Cleanup(func() {
		_ = input.Close()
		defer time.AfterFunc(stopTimeout, func() { _ = command.Process.Kill() }).Stop()
		if err := command.Wait(); err != nil || t.Failed() && messages.Len() > 0 {
			t.Logf("Ringleader has ended with %v:\n%s", command.ProcessState, &messages)
		}
	})
	printed := map[string]string{}
	for lines := bufio.NewScanner(output); lines.Scan(); {
		if lines.Text() == "Ringleader is ready." {
			go func() { _, _ = io.Copy(io.Discard, output) }() // A full pipe would block the server.
			return &Server{printed["gRPC"], printed["DynamoDB"], printed["Redis"], printed["Console"], command.Process.Pid}
		}
		name, value, _ := strings.Cut(lines.Text(), " ")
		printed[name] = strings.TrimSpace(value)
	}
	t.Fatal("Ringleader has ended before it was ready")
	return nil
}

// Setenv directs the package kv, the AWS SDK and ringctl to the server until the end of the test, which must not be
// parallel.
func (s *Server) Setenv(t testing.TB) {
	for name, value := range map[string]string{"RING_COORDINATORS": s.GRPCAddress, "RING_CERTIFICATES": "",
		"AWS_ENDPOINT_URL_DYNAMODB": s.Endpoint, "AWS_ENDPOINT_URL_DYNAMODB_STREAMS": s.Endpoint,
		"AWS_REGION": cmp.Or(os.Getenv("AWS_REGION"), "us-east-1"), "AWS_ACCESS_KEY_ID": "local",
		"AWS_SECRET_ACCESS_KEY": "local", "REDIS_URL": s.RedisURL} {
		t.Setenv(name, value)
	}
}
