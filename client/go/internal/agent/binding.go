package agent

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Keys are the credentials of a caller.
type Keys struct{ ID, Secret, Token string }

const (
	patienceMin = 50 * time.Millisecond
	// The first responses are slow for other reasons than distance.
	timedResponsesMin = 8
	confirmAfter      = 3 * time.Second
	labelLife         = 8 * time.Second
)

// ConfirmationTimeout is the time that remains of a label when it is due for a confirmation.
const ConfirmationTimeout = labelLife - confirmAfter

// Binding is the cluster that an endpoint leads to, with the agent of that cluster. Its label stays valid while the
// endpoint repeats it.
type Binding struct {
	Label    string
	Link     *Link // nil if the endpoint names no cluster
	Counters *Counters

	// By the boot clock, the label is due for a confirmation at the first time, and ends at the second.
	dueNs, endsNs atomic.Int64
	question      atomic.Pointer[func() string]

	mutex     sync.Mutex
	responses int64
	fastest   time.Duration
}

func isSecured(label string) bool {
	return strings.Contains(label, "/secured/")
}

// Confirm notes that a request of that time has got the label. `question` returns the endpoint's present label, or
// nothing.
func (b *Binding) Confirm(sentNs int64, question func() string) {
	b.question.Store(&question)
	b.extend(sentNs)
}

func (b *Binding) extend(sentNs int64) {
	if endsNs := sentNs + int64(labelLife); endsNs > b.endsNs.Load() {
		b.endsNs.Store(endsNs)
		b.dueNs.Store(sentNs + int64(confirmAfter))
	}
}

// Holds returns whether the label still counts, and confirms it in the background when that is due.
func (b *Binding) Holds(nowNs int64) bool {
	dueNs := b.dueNs.Load()
	if nowNs < dueNs {
		return true
	}
	endsNs := b.endsNs.Load()
	if nowNs >= endsNs {
		return false
	}
	if b.dueNs.CompareAndSwap(dueNs, min(nowNs+int64(confirmAfter), endsNs)) {
		go b.askEndpoint(nowNs)
	}
	return true
}

func (b *Binding) askEndpoint(sentNs int64) {
	if current := (*b.question.Load())(); current == b.Label {
		b.extend(sentNs)
	} else if current != "" {
		b.endsNs.Store(0)
		b.dueNs.Store(0)
	}
}

// NoteResponse notes how long the endpoint has taken.
func (b *Binding) NoteResponse(took time.Duration) {
	b.mutex.Lock()
	defer b.mutex.Unlock()
	if b.responses++; b.responses == 1 || took < b.fastest {
		b.fastest = took
	}
}

// Patience returns how long a read waits for the agent. It grows with the distance to the cluster, and leaves most of
// the time before a deadline to the endpoint.
func (b *Binding) Patience(ctx context.Context) time.Duration {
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

// Ask sends one request to the agent, and counts a new failure.
func (b *Binding) Ask(ctx context.Context, signer Keys, operation string, body []byte, patience time.Duration) *Reply {
	var sent Keys // An open cluster has no use for the secret.
	if isSecured(b.Label) {
		sent = signer
	}
	lines := strings.Join([]string{operation, b.Label, sent.ID, sent.Secret, sent.Token, ""}, "\n")
	answer := b.Link.ask(ctx, append([]byte(lines), body...), patience)
	if answer.Kind == KindFailed && b.Counters.failure.Swap(answer) != answer {
		b.Counters.Fail(string(answer.Body))
	}
	return answer
}
