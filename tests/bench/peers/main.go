// peers runs the stores that the benchmarks compare with, and loads them through their usual Go clients.
//
//	peers etcd FLAGS...                                            etcd's own command line
//	peers nats CONFIG                                              one NATS server
//	peers load STORE ENDPOINTS put|get KEYS OUTSTANDING SECONDS BYTES  a closed loop; prints JSON
//	peers if-version ENDPOINTS KEYS OUTSTANDING BYTES              puts each key once, with its version; prints JSON
//	peers time STORE ENDPOINTS watchers|prefix|lock                times a watch or a lock; prints JSON
//
// With 0 seconds, the load puts every key once.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	etcd "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdmain"
	"ringleader.invalid/ringleader.git/client/go/kv"
)

type store struct{ put, get func(key string) error }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func openEtcd(endpoints string, value []byte) store {
	client := must(etcd.New(etcd.Config{Endpoints: strings.Split(endpoints, ",")}))
	return store{
		put: func(key string) error { _, err := client.Put(context.Background(), key, string(value)); return err },
		get: func(key string) error { _, err := client.Get(context.Background(), key); return err },
	}
}

func keyOf(number int) string { return fmt.Sprintf("key%013d", number) }

func openBucket(endpoints string) *kv.Bucket {
	return must(must(kv.Connect(kv.Options{Addresses: strings.Split(endpoints, ",")})).Bucket(context.Background(), "bench"))
}

// putIfVersion reads the versions before the load begins.
func putIfVersion(endpoints string, keys int, value []byte) func(key string) error {
	ctx, bucket, versions := context.Background(), openBucket(endpoints), map[string]uint64{}
	for number := range keys {
		versions[keyOf(number)] = must(bucket.Get(ctx, keyOf(number))).Version
	}
	return func(key string) error { return bucket.Put(ctx, key, value, kv.IfVersion(versions[key])) }
}

func openRingleader(endpoints string, value []byte) store {
	ctx, bucket := context.Background(), openBucket(endpoints)
	return store{
		put: func(key string) error { return bucket.Put(ctx, key, value) },
		get: func(key string) error { _, err := bucket.Get(ctx, key); return err },
	}
}

// openNats connects to the leader of the bucket's stream, which saves each put a hop.
func openNats(endpoints string, value []byte) store {
	ctx := context.Background()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(time.Second) {
		for endpoint := range strings.SplitSeq(endpoints, ",") {
			connection, err := nats.Connect(endpoint)
			if err != nil {
				continue
			}
			streams := must(jetstream.New(connection))
			bucket, err := streams.CreateOrUpdateKeyValue(ctx, jetstream.KeyValueConfig{Bucket: "bench", Replicas: 3})
			if err == nil && must(streams.Stream(ctx, "KV_bench")).CachedInfo().Cluster.Leader == connection.ConnectedServerName() {
				return store{
					put: func(key string) error { _, err := bucket.Put(ctx, key, value); return err },
					get: func(key string) error { _, err := bucket.Get(ctx, key); return err },
				}
			}
			connection.Close()
		}
	}
	return must(store{}, errors.New("NATS elected no leader within a minute"))
}

func load(request func(key string) error, keys, outstanding, seconds int) {
	var next, failed atomic.Int64
	times := make([][]time.Duration, outstanding)
	start := time.Now()
	var workers sync.WaitGroup
	for worker := range outstanding {
		workers.Go(func() {
			for seconds == 0 || time.Since(start).Seconds() < float64(seconds) {
				number := rand.IntN(keys)
				if seconds == 0 {
					if number = int(next.Add(1)) - 1; number >= keys {
						return
					}
				}
				began := time.Now()
				if request(keyOf(number)) != nil {
					failed.Add(1)
				} else {
					times[worker] = append(times[worker], time.Since(began))
				}
			}
		})
	}
	workers.Wait()
	all := slices.Sorted(slices.Values(slices.Concat(times...)))
	if len(all) == 0 {
		log.Fatal("every request failed")
	}
	fmt.Println(string(must(json.Marshal(map[string]any{"count": len(all), "failed": failed.Load(),
		"per_second": float64(len(all)) / time.Since(start).Seconds(),
		"p50_us":     all[len(all)/2].Microseconds(), "p99_us": all[len(all)*99/100].Microseconds()}))))
}

func main() {
	number := func(at int) int { return must(strconv.Atoi(os.Args[at])) }
	switch os.Args[1] {
	case "etcd":
		os.Args = os.Args[1:]
		etcdmain.Main(os.Args)
	case "nats":
		running := must(server.NewServer(must(server.ProcessConfigFile(os.Args[2]))))
		running.ConfigureLogger()
		running.Start()
		running.WaitForShutdown()
	case "time":
		timeCoordination(os.Args[2], os.Args[3], os.Args[4])
	case "if-version":
		load(putIfVersion(os.Args[2], number(3), make([]byte, number(5))), number(3), number(4), 0)
	case "load":
		open := map[string]func(string, []byte) store{"etcd": openEtcd, "nats": openNats, "ringleader": openRingleader}[os.Args[2]]
		opened := open(os.Args[3], make([]byte, number(8)))
		load(map[string]func(string) error{"put": opened.put, "get": opened.get}[os.Args[4]], number(5), number(6), number(7))
	}
}
