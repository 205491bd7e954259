package kv

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// The kinds of errors, for errors.Is. A call whose context has ended also returns the context's error.
var (
	// ErrInvalid means that the call never succeeds as it is.
	ErrInvalid = errors.New("invalid call")
	// ErrConditionFailed means that a condition does not hold, or that a lock was not free in time.
	ErrConditionFailed = errors.New("condition failed")
	// ErrFenceLost means that the lock of a transaction's IfHeld is lost, so a retry cannot succeed. It is also an
	// ErrConditionFailed.
	ErrFenceLost = fmt.Errorf("%w: a lock is lost", ErrConditionFailed)
	// ErrPositionLost means that the changes after a feed's position are gone. Begin again without a position.
	ErrPositionLost = errors.New("position lost")
	// ErrNotFound means that the bucket does not exist. A missing key is not an error.
	ErrNotFound = errors.New("not found")
	// ErrAccessDenied means that the credentials or their policies do not allow the call.
	ErrAccessDenied = errors.New("access denied")
	// ErrUnavailable means that no server has answered in time. The call has changed no key.
	ErrUnavailable = errors.New("unavailable")
	// ErrUnknownOutcome means that a write has no definite answer. It may have been applied, or may still be.
	ErrUnknownOutcome = errors.New("unknown outcome")
	// ErrLost means that a lock or a kept key no longer belongs to this client.
	ErrLost = errors.New("lost")
	// ErrClosed means that the client was closed.
	ErrClosed = errors.New("the client is closed")

	errUnexpected = errors.New("unexpected answer")
	errProxyLimit = fmt.Errorf("%w", ErrInvalid)
	errAborted    = fmt.Errorf("%w", ErrUnavailable)
)

// ConditionError is an ErrConditionFailed that names the key whose condition does not hold. Use errors.As to get it.
type ConditionError struct {
	Bucket, Key string
	cause       error
}

func (e *ConditionError) Error() string { return e.Unwrap().Error() }

// Unwrap returns an ErrConditionFailed.
func (e *ConditionError) Unwrap() error { return cmp.Or(e.cause, ErrConditionFailed) }

func failure(kind error, format string, arguments ...any) error {
	return fmt.Errorf("%w: %w", kind, fmt.Errorf(format, arguments...))
}

func timedOut(lastAttempt error) error {
	return fmt.Errorf("no server has answered in time; the last attempt was %w", lastAttempt)
}

// unknownOutcome hides the kind of its cause, because the other kinds promise that nothing was written.
func unknownOutcome(cause error) error {
	return failure(ErrUnknownOutcome, "the write may or may not have been applied; read its keys to find out (%v)", cause)
}

// gRPC reports the status of a proxy only in its text.
func isTooLargeForProxy(err error) bool {
	return strings.HasPrefix(status.Convert(err).Message(), "unexpected HTTP status code received from server: 413")
}

// errorOf translates gRPC's error. ErrUnavailable means that another attempt may succeed.
func errorOf(address string, err error) error {
	code, message := status.Code(err), status.Convert(err).Message()
	if isTooLargeForProxy(err) {
		return failure(errProxyLimit, "the proxy at %s has refused the request as too large (HTTP status 413); send less at "+
			"once, or raise its limit, which is client_max_body_size in nginx", address)
	}
	switch code {
	case codes.Unavailable, codes.Unknown, codes.DeadlineExceeded, codes.ResourceExhausted, codes.Canceled:
		return failure(ErrUnavailable, "%s: %v: %s", address, code, message)
	case codes.Aborted:
		return failure(errAborted, "%s: %v: %s", address, code, message)
	case codes.OutOfRange:
		return failure(ErrPositionLost, "%s", message)
	case codes.InvalidArgument:
		return failure(ErrInvalid, "%s", message)
	case codes.FailedPrecondition:
		return failure(ErrConditionFailed, "%s", message)
	case codes.NotFound:
		return failure(ErrNotFound, "%s", message)
	case codes.Unauthenticated, codes.PermissionDenied:
		return failure(ErrAccessDenied, "%s", message)
	case codes.Unimplemented:
		return failure(errUnexpected, "%s does not serve this call. It must be a coordinator or a gateway of an "+
			"upgraded cluster: %s", address, message)
	case codes.Internal:
		if strings.Contains(message, "error while marshaling") {
			return failure(ErrInvalid, "keys and names must be UTF-8: %s", message)
		}
		if strings.Contains(message, "RST_STREAM") || strings.Contains(message, "without sending trailers") {
			return failure(ErrUnavailable, "%s: %s", address, message)
		}
	}
	return failure(errUnexpected, "%s: %v: %s", address, code, message)
}
