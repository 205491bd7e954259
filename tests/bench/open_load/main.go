// open-load offers DynamoDB or Redis requests to a port on loopback, and prints what became of them as JSON.
//
// The body comes from standard input. In it, <N> is a random number below N, and <0> counts up.
// With -rates the loop is open, and a latency counts from the time when its request was due.
// Like an SDK, it keeps one request on a connection, and closes the connection at a timeout.
package main

import (
	"bufio"
	"bytes"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"net"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"
)

var (
	port      = flag.String("port", "8200", "the port on 127.0.0.1")
	operation = flag.String("op", "GetItem", "the operation, or `redis` for a command with a reply of one line")
	rates     = flag.String("rates", "", "open loop: the requests of each second, comma separated")
	workers   = flag.Int("workers", 0, "closed loop: callers")
	seconds   = flag.Int("seconds", 5, "closed loop: its length")
	count     = flag.Int64("count", 1e7, "closed loop: the most requests")
	timeout   = flag.Duration("timeout", time.Second, "of one attempt")
	attempts  = flag.Int("attempts", 1, "for one request, with jittered backoff from 50 ms")
	poolSize  = flag.Int64("pool", 8000, "the most connections; a request that finds none is not sent")
	warm      = flag.Int("warm", 0, "connections that it opens before the load, as a running application has them")
	pause     = flag.Duration("pause", 0, "before each 64 KiB that it reads of a response")
	skip      = flag.Int("skip", 0, "first seconds that the summary leaves out")
	authority = flag.String("ca", "", "turns on TLS, and signatures with the keys in AWS's variables")
	names     = flag.Bool("names", true, "names each call and counts its attempts, as an SDK does")

	texts                         []string // of the body, around its numbers
	bounds                        []int64
	secure                        *tls.Config
	serial, busy, dials, requests atomic.Int64
	scratch                       = make([]byte, 64<<10) // written by all, read by none
	errorType                     = regexp.MustCompile(`#(\w+)`)

	mutex     sync.Mutex
	idle      []*link
	good      []int // by the second in which the request was due
	fast      []int // of those, the answers within 100 ms
	outcomes  = map[string]int{}
	examples  = map[string]string{}
	latencies []time.Duration
)

type link struct {
	net.Conn
	input *bufio.Reader
}

func mac(key []byte, text string) []byte {
	hash := hmac.New(sha256.New, key)
	hash.Write([]byte(text))
	return hash.Sum(nil)
}

var stamp = time.Now().UTC().Format("20060102T150405Z")
var scope = stamp[:8] + "/us-east-1/dynamodb/aws4_request"
var signingKey = mac(mac(mac(mac([]byte("AWS4"+os.Getenv("AWS_SECRET_ACCESS_KEY")), stamp[:8]), "us-east-1"), "dynamodb"), "aws4_request")

// namedCall is equal in all attempts of one request.
type namedCall struct {
	id   string
	body []byte
}

func newCall() namedCall {
	body := []byte(texts[0])
	for i, bound := range bounds {
		number := rand.Int64N(max(bound, 1))
		if bound == 0 {
			number = serial.Add(1) - 1
		}
		body = append(strconv.AppendInt(body, number, 10), texts[i+1]...)
	}
	return namedCall{fmt.Sprintf("%016x%016x", rand.Uint64(), rand.Uint64()), body}
}

func (c namedCall) request(number int) []byte {
	body := c.body
	if *operation == "redis" {
		return append(body, "\r\n"...)
	}
	head := "host:127.0.0.1\r\nx-amz-date:" + stamp + "\r\nx-amz-target:DynamoDB_20120810." + *operation + "\r\n"
	if secure != nil {
		const signed = "host;x-amz-date;x-amz-target"
		canonical := fmt.Appendf(nil, "POST\n/\n\n%s\n%s\n%x", strings.ReplaceAll(head, "\r", ""), signed, sha256.Sum256(body))
		head += fmt.Sprintf("authorization:AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%x\r\n", os.Getenv("AWS_ACCESS_KEY_ID"),
			scope, signed, mac(signingKey, fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", stamp, scope, sha256.Sum256(canonical))))
	}
	if *names {
		head += "amz-sdk-invocation-id:" + c.id + "\r\namz-sdk-request:attempt=" + strconv.Itoa(number) + "\r\n"
	}
	return fmt.Appendf(nil, "POST / HTTP/1.1\r\n%scontent-type:application/x-amz-json-1.0\r\ncontent-length:%d\r\n\r\n%s", head, len(body), body)
}

func deferPort(_, _ string, socket syscall.RawConn) error {
	const bindAddressNoPort = 24
	return socket.Control(func(fd uintptr) { _ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_IP, bindAddressNoPort, 1) })
}

func takeLink(deadline time.Time) (*link, error) {
	mutex.Lock()
	if last := len(idle) - 1; last >= 0 {
		defer mutex.Unlock()
		taken := idle[last]
		idle = idle[:last]
		return taken, nil
	}
	mutex.Unlock()
	// With one source address, the search for a free port would limit the generator before the server.
	source := &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(1+dials.Add(1)%250))}
	conn, err := (&net.Dialer{Deadline: deadline, KeepAlive: -1, LocalAddr: source, Control: deferPort}).Dial("tcp4", "127.0.0.1:"+*port)
	if err == nil && secure != nil {
		conn = tls.Client(conn, secure)
	}
	return &link{conn, bufio.NewReader(conn)}, err
}

// openLinks fills the pool. One core cannot open a connection for each request, so a generator that starts at a high
// rate without any would fall behind whatever the server does.
func openLinks(count int) {
	opened := make([]*link, count)
	for i := range opened {
		l, err := takeLink(time.Now().Add(time.Minute))
		if secured, isTLS := l.Conn.(*tls.Conn); isTLS {
			err = secured.Handshake()
		}
		if err != nil {
			log.Fatal(err)
		}
		opened[i] = l
	}
	idle = opened
	runtime.GC()
}

// headerValue returns nil unless the line begins with the name, in any case.
func headerValue(line []byte, name string) []byte {
	if len(line) < len(name) || !bytes.EqualFold(line[:len(name)], []byte(name)) {
		return nil
	}
	return bytes.TrimSpace(line[len(name):])
}

// exchange returns the body of a refusal, or nil after a success.
func (l *link) exchange(request []byte) (refusal []byte, closes bool, err error) {
	_, err = l.Write(request)
	if err == nil && *operation == "redis" {
		line, err := l.input.ReadBytes('\n')
		if err == nil && line[0] == '-' {
			refusal = append([]byte("#"), line[1:]...)
		}
		return refusal, false, err
	}
	left, ok := 0, false
	for line := []byte(nil); err == nil && len(line) != 2; {
		line, err = l.input.ReadSlice('\n')
		ok = ok || bytes.HasPrefix(line, []byte("HTTP/1.1 200"))
		closes = closes || string(headerValue(line, "connection:")) == "close"
		if length := headerValue(line, "content-length:"); length != nil {
			left, _ = strconv.Atoi(string(length))
		}
	}
	if err == nil && !ok {
		refusal = make([]byte, left)
		_, err = io.ReadFull(l.input, refusal)
	}
	for ; err == nil && ok && left > 0; left -= len(scratch) {
		time.Sleep(*pause)
		_, err = io.ReadFull(l.input, scratch[:min(left, len(scratch))])
	}
	return
}

func attempt(named *namedCall, number int, deadline time.Time) string {
	defer busy.Add(-1)
	if busy.Add(1) > *poolSize || time.Now().After(deadline) {
		return "unsent"
	}
	requests.Add(1)
	if number == 1 {
		*named = newCall()
	}
	var refusal []byte
	var closes bool
	l, err := takeLink(deadline)
	if err == nil {
		l.SetDeadline(deadline)
		if refusal, closes, err = l.exchange(named.request(number)); err != nil || closes {
			l.Close()
		}
	}
	if os.IsTimeout(err) {
		return "timeout"
	} else if err != nil {
		return "reset"
	}
	mutex.Lock()
	defer mutex.Unlock()
	if !closes {
		idle = append(idle, l)
	}
	if refusal == nil {
		return "ok"
	}
	name := strings.TrimPrefix(string(errorType.Find(refusal)), "#")
	examples[name] = string(refusal)
	return name
}

func call(start, due time.Time) string {
	var named namedCall
	outcome := attempt(&named, 1, due.Add(*timeout))
	for n := 1; n < *attempts && outcome != "ok" && outcome != "unsent"; n++ {
		time.Sleep(rand.N(25 * time.Millisecond << n))
		outcome = attempt(&named, n+1, time.Now().Add(*timeout))
	}
	second := min(int(due.Sub(start).Seconds()), len(good)-1)
	mutex.Lock()
	defer mutex.Unlock()
	if outcome == "ok" {
		good[second]++
		if time.Since(due) < 100*time.Millisecond {
			fast[second]++
		}
	}
	if second >= *skip {
		if outcomes[outcome]++; outcome == "ok" {
			latencies = append(latencies, time.Since(due))
		}
	}
	return outcome
}

func milliseconds(percent int) float64 {
	if len(latencies) == 0 {
		return 0
	}
	return float64(latencies[(len(latencies)-1)*percent/100].Microseconds()/100) / 10
}

func main() {
	flag.Parse()
	// Collections and a growing table of descriptors pause the generator, which then opens needless connections.
	debug.SetGCPercent(2000)
	debug.SetMemoryLimit(2 << 30)
	_ = syscall.Dup3(0, int(*poolSize)+100, 0)
	body, _ := io.ReadAll(os.Stdin)
	number := regexp.MustCompile(`<(\d+)>`)
	texts = number.Split(string(body), -1)
	for _, match := range number.FindAllSubmatch(body, -1) {
		bound, _ := strconv.ParseInt(string(match[1]), 10, 64)
		bounds = append(bounds, bound)
	}
	if pem, err := os.ReadFile(*authority); err == nil {
		secure = &tls.Config{RootCAs: x509.NewCertPool(), ServerName: "127.0.0.1", CurvePreferences: []tls.CurveID{tls.X25519},
			ClientSessionCache: tls.NewLRUClientSessionCache(1)}
		secure.RootCAs.AppendCertsFromPEM(pem)
	}
	plan := strings.Split(*rates, ",")
	if *workers == 0 {
		*seconds = len(plan)
	}
	good, fast = make([]int, *seconds), make([]int, *seconds)
	openLinks(*warm)
	var calls sync.WaitGroup
	spawn := func(work func()) {
		calls.Add(1)
		go func() {
			defer calls.Done()
			work()
		}()
	}
	start := time.Now()
	for range *workers {
		spawn(func() {
			for time.Since(start).Seconds() < float64(*seconds) && atomic.AddInt64(count, -1) >= 0 {
				if call(start, time.Now()) != "ok" {
					time.Sleep(rand.N(100 * time.Millisecond))
				}
			}
		})
	}
	for second, text := range plan {
		rate, _ := strconv.Atoi(text)
		for i := range rate {
			due := start.Add(time.Duration(second*1e9 + i*1e9/rate))
			time.Sleep(time.Until(due))
			spawn(func() { call(start, due) })
		}
	}
	calls.Wait()
	slices.Sort(latencies)
	json.NewEncoder(os.Stdout).Encode(map[string]any{"good": good, "fast": fast, "goodput": len(latencies) / (*seconds - *skip), "p50": milliseconds(50),
		"p99": milliseconds(99), "outcomes": outcomes, "examples": examples, "sent": requests.Load(), "dials": dials.Load(),
		"seconds": time.Since(start).Round(10 * time.Millisecond).Seconds()})
}
