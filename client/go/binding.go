package ringleader

import (
	"context"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

type keys struct{ id, secret, token string }

func keysOf(credentials aws.Credentials) keys {
	return keys{credentials.AccessKeyID, credentials.SecretAccessKey, credentials.SessionToken}
}

// grant lets a client use the results of a scope until a time of the boot clock, while its binding holds.
type grant struct {
	scope    uint64
	untilNs  int64
	endpoint url.URL
	bound    *binding
}

const (
	patienceMin = 50 * time.Millisecond
	// The first responses are slow for other reasons than distance.
	timedResponsesMin = 8
)

// binding is the cluster that a route leads to, with the agent of that cluster.
type binding struct {
	label     string
	firstKeys keys
	link      *link // nil if the endpoint names no cluster
	counters  *counters
	confirmed confirmation

	mutex     sync.Mutex
	responses int64
	fastest   time.Duration
}

func isSecured(label string) bool {
	return strings.Contains(label, "/secured/")
}

func (b *binding) holds(nowNs int64) bool {
	return b.confirmed.holds(b.label, nowNs)
}

func (b *binding) noteResponse(took time.Duration) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.responses++; b.responses == 1 || took < b.fastest {
		b.fastest = took
	}
}

// patience returns how long a read waits for the agent. It grows with the distance to the cluster, and leaves most of
// the time before a deadline to the endpoint.
func (b *binding) patience(ctx context.Context) time.Duration {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	patience := patienceMin
	if b.responses >= timedResponsesMin {
		patience = max(patience, 3*b.fastest)
	}
	if deadline, exists := ctx.Deadline(); exists {
		return min(patience, time.Until(deadline)/3)
	}
	return patience
}

func (b *binding) ask(ctx context.Context, signer keys, operation string, body []byte, patience time.Duration) *reply {
	var sent keys // An open cluster has no use for the secret.
	if isSecured(b.label) {
		sent = signer
	}
	lines := strings.Join([]string{operation, b.label, sent.id, sent.secret, sent.token, ""}, "\n")
	answer := b.link.ask(ctx, append([]byte(lines), body...), patience)
	if answer.kind == kindFailed && b.counters.failure.Swap(answer) != answer {
		b.counters.fail(string(answer.body))
	}
	return answer
}
