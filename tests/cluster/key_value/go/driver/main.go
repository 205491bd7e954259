// The Go driver of the conformance suite (package_drivers.py).
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

type command struct {
	ID, On                                         int
	Op, Name, Key, Prefix, Certificates            string
	After, Append, Codec                           string
	Value                                          any
	Addresses, Deletes, Credentials                []string
	Keys                                           json.RawMessage
	Puts                                           map[string]any
	Steps                                          [][]any
	Timeout, Term, TTL, Count, Size                int
	Wait, By, Limit                                *int
	Cache, Ordered, History, Reverse, Remove, Fail bool
	MustExist                                      bool   `json:"must_exist"`
	IfAbsent                                       bool   `json:"if_absent"`
	IfVersion                                      string `json:"if_version"`
	WritesEvery                                    int    `json:"writes_every"`

	ctx     context.Context
	cancel  context.CancelFunc
	mutex   sync.Mutex
	object  any
	reports []string
}

type claim interface {
	Context() context.Context
	IsHeld() bool
	Release() error
}

var (
	commands    sync.Map
	errFunction = errors.New("the function has failed")
	errTimeout  = errors.New("nothing has arrived in time")
	kinds       = []struct {
		name string
		kind error
	}{{"UnknownOutcome", kv.ErrUnknownOutcome}, {"Cancelled", context.Canceled}, {"Lost", kv.ErrLost},
		{"FenceLost", kv.ErrFenceLost}, {"PositionLost", kv.ErrPositionLost}, {"Function", errFunction}, {"Timeout", errTimeout},
		{"Validation", kv.ErrInvalid}, {"ConditionFailed", kv.ErrConditionFailed}, {"NotFound", kv.ErrNotFound},
		{"AccessDenied", kv.ErrAccessDenied}, {"Unavailable", kv.ErrUnavailable}, {"current", nil}}
)

func kindOf(err error) string {
	for _, each := range kinds {
		if errors.Is(err, each.kind) {
			return each.name
		}
	}
	return "Ringleader"
}

func commandOf(id int) *command {
	found, _ := commands.Load(id)
	return found.(*command)
}

func objectOf(id int) any {
	maker := commandOf(id)
	maker.mutex.Lock()
	defer maker.mutex.Unlock()
	return maker.object
}

func (c *command) made(object any, err error) (any, error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.object = object
	if held, ok := object.(claim); ok && err == nil {
		context.AfterFunc(held.Context(), func() {
			if cause := context.Cause(held.Context()); errors.Is(cause, kv.ErrLost) {
				c.note(cause)
			}
		})
	}
	return "object", err
}

func (c *command) note(err error) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.reports = append(c.reports, kindOf(err))
}

func span(ms int) time.Duration { return time.Duration(ms) * time.Millisecond }

func version(text string) uint64 {
	number, _ := strconv.ParseUint(text, 10, 64)
	return number
}

func plainHolder(holder kv.Holder) any {
	if holder.Token == 0 {
		return nil
	}
	return map[string]string{"value": string(holder.Value), "token": strconv.FormatUint(holder.Token, 10)}
}

func (c *command) connect() (any, error) {
	options := kv.Options{Addresses: c.Addresses, Timeout: span(c.Timeout), Cache: c.Cache, Certificates: c.Certificates,
		Name: c.Name}
	if c.Credentials != nil {
		options.Credentials = aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return aws.Credentials{AccessKeyID: c.Credentials[0], SecretAccessKey: c.Credentials[1]}, nil
		})
	}
	return c.made(kv.Connect(options))
}

func (c *command) onClient(client *kv.Client) (any, error) {
	switch c.Op {
	case "bucket":
		var options []kv.BucketOption
		for option, isSet := range map[kv.BucketOption]bool{kv.Ordered: c.Ordered, kv.MustExist: c.MustExist, kv.History: c.History} {
			if isSet {
				options = append(options, option)
			}
		}
		opened, err := client.Bucket(c.ctx, c.Name, options...)
		if c.Codec == "json" {
			return c.made(jsonBucket(opened), err)
		}
		return c.made(textBucket(opened), err)
	case "commit_across":
		return nil, c.commitAcross()
	case "lock":
		options := []kv.LockOption{kv.Value(bytesOf(c.Value)), kv.Term(span(cmp.Or(c.Term, 30000)))}
		if c.Wait != nil {
			options = append(options, kv.WaitMax(span(*c.Wait)))
		}
		return c.made(client.Lock(c.ctx, c.Name, options...))
	case "watch_lock":
		return c.made(pulled(client.WatchLock(c.ctx, c.Name, c.note), plainHolder), nil)
	case "statistics":
		return client.CacheStatistics(), nil
	case "prometheus":
		return client.CacheStatistics().PrometheusText(), nil
	}
	return nil, client.Close()
}

func (c *command) run() (any, error) {
	switch c.Op {
	case "connect":
		return c.connect()
	case "cancel":
		commandOf(c.On).cancel()
		return nil, nil
	case "reports":
		maker := commandOf(c.On)
		maker.mutex.Lock()
		defer maker.mutex.Unlock()
		return append([]string{}, maker.reports...), nil
	case "is_held":
		return objectOf(c.On).(claim).IsHeld(), nil
	case "release":
		return nil, objectOf(c.On).(claim).Release()
	case "token":
		return strconv.FormatUint(objectOf(c.On).(*kv.Lock).Token(), 10), nil
	case "next":
		return objectOf(c.On).(*watch).next(span(c.Timeout))
	case "close":
		if _, isWatch := objectOf(c.On).(*watch); isWatch {
			commandOf(c.On).cancel()
			return nil, nil
		}
	}
	if client, ok := objectOf(c.On).(*kv.Client); ok {
		return c.onClient(client)
	}
	return objectOf(c.On).(anyBucket).run(c)
}

func main() {
	var output sync.Mutex
	for input := json.NewDecoder(os.Stdin); ; {
		c := &command{}
		if input.Decode(c) != nil {
			break
		}
		c.ctx, c.cancel = context.WithCancel(context.Background())
		commands.Store(c.ID, c)
		go func() {
			result, err := c.run()
			answer := map[string]any{"id": c.ID, "result": result}
			if err != nil {
				answer = map[string]any{"id": c.ID, "error": kindOf(err), "message": err.Error()}
			}
			if failed := new(kv.ConditionError); errors.As(err, &failed) {
				answer["bucket"], answer["key"] = failed.Bucket, failed.Key
			}
			output.Lock()
			defer output.Unlock()
			_ = json.NewEncoder(os.Stdout).Encode(answer)
		}()
	}
	// Go has no hook at the end of a program, so a program defers Close.
	for id := range commands.Range {
		if client, ok := objectOf(id.(int)).(*kv.Client); ok {
			_ = client.Close()
		}
	}
}
