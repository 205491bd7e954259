// The Go driver of the conformance suite (package_drivers.py).
package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"iter"
	"os"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

type command struct {
	ID, On                                     int
	Op, Name, Key, Value, Prefix, Certificates string
	Addresses, Deletes, Credentials            []string
	Keys                                       json.RawMessage
	Puts                                       map[string]string
	Steps                                      [][]any
	Timeout, Term, TTL, Count                  int
	Wait, By                                   *int
	Cache, Ordered                             bool
	MustExist                                  bool   `json:"must_exist"`
	IfAbsent                                   bool   `json:"if_absent"`
	IfVersion                                  string `json:"if_version"`
	WritesEvery                                int    `json:"writes_every"`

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

type watch func() (any, error)

var (
	commands sync.Map
	kinds    = []struct {
		name string
		kind error
	}{{"UnknownOutcome", kv.ErrUnknownOutcome}, {"Cancelled", context.Canceled}, {"Lost", kv.ErrLost},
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

func plainEntry(entry kv.Entry) any {
	if !entry.Found {
		return nil
	}
	return map[string]string{"value": string(entry.Value), "version": strconv.FormatUint(entry.Version, 10)}
}

func plainPrefix(state kv.PrefixState) any {
	values := map[string]string{}
	for key, value := range state.All() {
		values[key] = string(value)
	}
	return map[string]any{"values": values, "changed": append([]string{}, slices.Sorted(slices.Values(state.Changed))...)}
}

func plainHolder(holder kv.Holder) any {
	if holder.Token == 0 {
		return nil
	}
	return map[string]string{"value": string(holder.Value), "token": strconv.FormatUint(holder.Token, 10)}
}

func pulled[State any](states iter.Seq2[State, error], plain func(State) any) watch {
	next, _ := iter.Pull2(states)
	var mutex sync.Mutex
	return func() (any, error) {
		mutex.Lock()
		defer mutex.Unlock()
		state, err, _ := next()
		if err != nil {
			return nil, err
		}
		return plain(state), nil
	}
}

func (c *command) connect() (any, error) {
	options := kv.Options{Addresses: c.Addresses, Timeout: span(c.Timeout), Cache: c.Cache, Certificates: c.Certificates}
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
		for option, isSet := range map[kv.BucketOption]bool{kv.Ordered: c.Ordered, kv.MustExist: c.MustExist} {
			if isSet {
				options = append(options, option)
			}
		}
		return c.made(client.Bucket(c.ctx, c.Name, options...))
	case "lock":
		options := []kv.LockOption{kv.Value(c.Value), kv.Term(span(cmp.Or(c.Term, 30000)))}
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

func (c *command) read(bucket *kv.Bucket) (any, error) {
	switch c.Op {
	case "get":
		entry, err := bucket.Get(c.ctx, c.Key)
		return plainEntry(entry), err
	case "batch_get":
		var keys []string
		_ = json.Unmarshal(c.Keys, &keys)
		entries, err := bucket.BatchGet(c.ctx, keys...)
		found := []any{}
		for _, entry := range entries {
			found = append(found, plainEntry(entry))
		}
		return found, err
	case "entries":
		entries, err := bucket.Entries(c.ctx, c.Prefix)
		found := map[string]string{}
		for key, value := range entries {
			found[key] = string(value)
		}
		return found, err
	case "list":
		keys := []string{}
		for key, err := range bucket.List(c.ctx, c.Prefix) {
			if keys = append(keys, key); err != nil {
				return nil, err
			}
		}
		return keys, nil
	case "watch":
		return c.made(pulled(bucket.Watch(c.ctx, c.Key, c.note), plainEntry), nil)
	case "watch_prefix":
		return c.made(pulled(bucket.WatchPrefix(c.ctx, c.Prefix, c.note), plainPrefix), nil)
	case "measure":
		return c.measure(bucket)
	}
	return c.write(bucket)
}

func (c *command) write(bucket *kv.Bucket) (any, error) {
	var ttl []kv.TTL
	var conditions []kv.IfVersion
	var options []kv.PutOption
	if c.TTL != 0 {
		ttl, options = append(ttl, kv.TTL(span(c.TTL))), append(options, kv.TTL(span(c.TTL)))
	}
	if wanted := kv.IfVersion(version(c.IfVersion)); c.IfVersion != "" {
		conditions, options = append(conditions, wanted), append(options, wanted)
	}
	if c.IfAbsent {
		options = append(options, kv.IfAbsent)
	}
	switch c.Op {
	case "put":
		return nil, bucket.Put(c.ctx, c.Key, []byte(c.Value), options...)
	case "delete":
		return nil, bucket.Delete(c.ctx, c.Key, conditions...)
	case "increment":
		return bucket.Increment(c.ctx, c.Key, int64(*cmp.Or(c.By, aws.Int(1))), ttl...)
	case "touch":
		return nil, bucket.Touch(c.ctx, c.Key, ttl...)
	case "batch_write":
		puts := map[string][]byte{}
		for key, value := range c.Puts {
			puts[key] = []byte(value)
		}
		return nil, bucket.BatchWrite(c.ctx, puts, c.Deletes, ttl...)
	case "delete_prefix":
		return bucket.DeletePrefix(c.ctx, c.Prefix)
	case "keep":
		return c.made(bucket.Keep(c.ctx, c.Key, []byte(c.Value), span(cmp.Or(c.Term, 10000))))
	}
	return nil, c.commit(bucket)
}

func (c *command) commit(bucket *kv.Bucket) error {
	transaction := bucket.Transaction()
	for _, step := range c.Steps {
		switch key, _ := step[1].(string); step[0] {
		case "if_version":
			transaction.IfVersion(key, version(step[2].(string)))
		case "if_absent":
			transaction.IfAbsent(key)
		case "if_present":
			transaction.IfPresent(key)
		case "if_held":
			transaction.IfHeld(objectOf(int(step[1].(float64))).(*kv.Lock))
		case "put":
			transaction.Put(key, []byte(step[2].(string)))
		default:
			transaction.Delete(key)
		}
	}
	return transaction.Commit(c.ctx)
}

func (c *command) measure(bucket *kv.Bucket) (_ any, err error) {
	keys, _ := strconv.Atoi(string(c.Keys))
	var names []string
	for number := range max(keys, 1) {
		names = append(names, c.Key+strconv.Itoa(number))
	}
	began := time.Now()
	for number := 1; number <= c.Count && err == nil; number++ {
		if c.WritesEvery != 0 && number%c.WritesEvery == 0 {
			err = bucket.Put(c.ctx, names[number/c.WritesEvery%len(names)], []byte("v"))
		} else {
			_, err = bucket.Get(c.ctx, names[number%len(names)])
		}
	}
	return time.Since(began).Seconds() / float64(c.Count) * 1e6, err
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
		return objectOf(c.On).(watch)()
	}
	if client, ok := objectOf(c.On).(*kv.Client); ok {
		return c.onClient(client)
	}
	return c.read(objectOf(c.On).(*kv.Bucket))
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
