package main

import (
	"context"
	"strconv"
	"strings"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

// store is a bucket, or a prefix of etcd's keys, with a connection of its own. A read returns the number of its keys.
type store interface {
	put(key string, value []byte)
	putAll(values map[string][]byte)
	page(prefix, after string) int
	entries(prefix string) (int, error)
	list(prefix string) int
	// update adds 1 to a decimal number, by reading and writing it.
	update(key string)
	// commit puts each key here and in a second bucket, atomically.
	commit(values map[string][]byte)
	// watch keeps the state of a prefix until the context ends, and reports each state.
	watch(ctx context.Context, prefix string, report func())
	// position returns the present end of the changes of a prefix that has no keys.
	position(prefix string) string
	// follow reports the number of changes in each batch after a position, until the context ends.
	follow(ctx context.Context, prefix, position string, report func(changes int))
	// again returns the same store with another connection.
	again() store
}

func plusOne(number []byte) []byte {
	parsed, _ := strconv.Atoi(string(number))
	return strconv.AppendInt(nil, int64(parsed)+1, 10)
}

// checkUnlessEnded accepts any error once the context has ended.
func checkUnlessEnded(ctx context.Context, err error) {
	if ctx.Err() == nil {
		check(err)
	}
}

type bucket struct {
	own, second *kv.Bucket
	addresses   string
}

func connect(addresses string, caches bool) *kv.Client {
	return must(kv.Connect(kv.Options{Addresses: strings.Split(addresses, ","), Timeout: time.Minute, Cache: caches}))
}

func openBucket(addresses, name string, options ...kv.BucketOption) store {
	client := connect(addresses, false)
	return bucket{must(client.Bucket(always, name, options...)), must(client.Bucket(always, "second")), addresses}
}

func (b bucket) again() store                    { return openBucket(b.addresses, b.own.Name()) }
func (b bucket) put(key string, value []byte)    { check(b.own.Put(always, key, value)) }
func (b bucket) putAll(values map[string][]byte) { check(b.own.BatchWrite(always, values, nil)) }

func (b bucket) page(prefix, after string) int {
	return len(must(b.own.Page(always, prefix, kv.After(after), kv.Limit(pageEntries))).Entries)
}

func (b bucket) entries(prefix string) (int, error) {
	found, err := b.own.Entries(always, prefix)
	return len(found), err
}

func (b bucket) list(prefix string) (count int) {
	for _, err := range b.own.List(always, prefix) {
		check(err)
		count++
	}
	return count
}

func (b bucket) update(key string) {
	must(b.own.Update(always, key, func(old kv.Entry) ([]byte, error) { return plusOne(old.Value), nil }))
}

func (b bucket) commit(values map[string][]byte) {
	transaction := b.own.Transaction()
	for key, value := range values {
		b.second.In(transaction.Put(key, value)).Put(key, value)
	}
	check(transaction.Commit(always))
}

func (b bucket) watch(ctx context.Context, prefix string, report func()) {
	for _, err := range b.own.WatchPrefix(ctx, prefix) {
		checkUnlessEnded(ctx, err)
		report()
	}
}

// position deletes a key of its own, because only a batch has a position, and no present entry is a deletion.
func (b bucket) position(prefix string) string {
	b.put(prefix, nil)
	for batch, err := range b.own.Changes(always, prefix) {
		for _, change := range must(batch, err).Changes {
			if !change.Found {
				return batch.Position
			}
			check(b.own.Delete(always, prefix))
		}
	}
	panic("the feed has ended without an error")
}

func (b bucket) follow(ctx context.Context, prefix, position string, report func(int)) {
	for batch, err := range b.own.Changes(ctx, prefix, kv.After(position)) {
		checkUnlessEnded(ctx, err)
		report(len(batch.Changes))
	}
}

type etcdPrefix struct {
	client *etcd.Client
	name   string // begins each key
}

func openEtcd(name string) store {
	return etcdPrefix{must(etcd.New(etcd.Config{Endpoints: strings.Split(*members, ",")})), name}
}

func (e etcdPrefix) again() store { return openEtcd(e.name) }

func (e etcdPrefix) put(key string, value []byte) {
	must(e.client.Put(always, e.name+key, string(value)))
}

func (e etcdPrefix) putUnder(values map[string][]byte, names ...string) {
	var puts []etcd.Op
	for key, value := range values {
		for _, name := range names {
			puts = append(puts, etcd.OpPut(name+key, string(value)))
		}
	}
	must(e.client.Txn(always).Then(puts...).Commit())
}

func (e etcdPrefix) putAll(values map[string][]byte) { e.putUnder(values, e.name) }
func (e etcdPrefix) commit(values map[string][]byte) { e.putUnder(values, e.name, "second") }

func (e etcdPrefix) page(prefix, after string) int {
	within := etcd.WithRange(etcd.GetPrefixRangeEnd(e.name + prefix))
	return len(must(e.client.Get(always, e.name+max(prefix, after)+"\x00", within, etcd.WithLimit(pageEntries))).Kvs)
}

func (e etcdPrefix) entries(prefix string) (int, error) {
	found, err := e.client.Get(always, e.name+prefix, etcd.WithPrefix())
	if err != nil {
		return 0, err
	}
	return len(found.Kvs), nil
}

func (e etcdPrefix) list(prefix string) int {
	return len(must(e.client.Get(always, e.name+prefix, etcd.WithPrefix(), etcd.WithKeysOnly())).Kvs)
}

// update gets the newer value with each failed attempt, as Ringleader's does.
func (e etcdPrefix) update(key string) {
	key = e.name + key
	for found := must(e.client.Get(always, key)).Kvs; ; {
		revision, old := int64(0), []byte(nil)
		if len(found) > 0 {
			revision, old = found[0].ModRevision, found[0].Value
		}
		result := must(e.client.Txn(always).If(etcd.Compare(etcd.ModRevision(key), "=", revision)).
			Then(etcd.OpPut(key, string(plusOne(old)))).Else(etcd.OpGet(key)).Commit())
		if result.Succeeded {
			return
		}
		found = result.Responses[0].GetResponseRange().Kvs
	}
}

func (e etcdPrefix) watch(ctx context.Context, prefix string, report func()) {
	first, state := must(e.client.Get(ctx, e.name+prefix, etcd.WithPrefix())), map[string][]byte{}
	for _, entry := range first.Kvs {
		state[string(entry.Key)] = entry.Value
	}
	changes := e.client.Watch(ctx, e.name+prefix, etcd.WithPrefix(), etcd.WithRev(first.Header.Revision+1))
	report()
	for batch := range changes {
		checkUnlessEnded(ctx, batch.Err())
		for _, event := range batch.Events {
			state[string(event.Kv.Key)] = event.Kv.Value
		}
		report()
	}
}

func (e etcdPrefix) position(prefix string) string {
	return strconv.FormatInt(must(e.client.Get(always, e.name+prefix)).Header.Revision, 10)
}

// follow asks for the old values, which a feed of Ringleader always has.
func (e etcdPrefix) follow(ctx context.Context, prefix, position string, report func(int)) {
	after := etcd.WithRev(must(strconv.ParseInt(position, 10, 64)) + 1)
	for batch := range e.client.Watch(ctx, e.name+prefix, etcd.WithPrefix(), etcd.WithPrevKV(), after) {
		checkUnlessEnded(ctx, batch.Err())
		report(len(batch.Events))
	}
}
