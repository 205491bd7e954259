package kv

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// The name that all servers share would also match a node, which must never receive a secret.
var serverNames = []string{"coordinator.ringleader.internal", "gateway.ringleader.internal"}

// security holds the certificates and the keys for a secured cluster. It is nil for another cluster.
type security struct {
	folder       string
	certificates atomic.Pointer[certificates]
	keys         aws.CredentialsProvider
}

type certificates struct {
	authority *x509.CertPool
	identity  tls.Certificate
}

func newSecurity(folder string, keys aws.CredentialsProvider) (*security, error) {
	if folder == "" && keys != nil {
		return nil, failure(ErrInvalid, "credentials are sent only over TLS; set Certificates or RING_CERTIFICATES too")
	} else if folder == "" {
		return nil, nil
	}
	folder, err := filepath.Abs(folder)
	s := &security{folder: folder, keys: keys}
	if err = errors.Join(err, s.load()); err != nil {
		return nil, failure(ErrInvalid, "Certificates must be the folder `client` of `ringctl security init`: %v", err)
	}
	if keys == nil {
		s.keys, err = findKeys()
	}
	return s, err
}

// load keeps the previous certificates if it fails, because a renewal may be replacing the files at this moment.
func (s *security) load() error {
	authority, err := os.ReadFile(filepath.Join(s.folder, "ca.pem"))
	if err != nil {
		return err
	}
	identity, err := os.ReadFile(filepath.Join(s.folder, "identity.pem"))
	if err != nil {
		return err
	}
	loaded := &certificates{authority: x509.NewCertPool()}
	if !loaded.authority.AppendCertsFromPEM(authority) {
		return errors.New("ca.pem has no certificate")
	}
	if loaded.identity, err = tls.X509KeyPair(identity, identity); err == nil {
		s.certificates.Store(loaded)
	}
	return err
}

func (s *security) transport() credentials.TransportCredentials {
	if s == nil {
		return insecure.NewCredentials()
	}
	return credentials.NewTLS(&tls.Config{
		// The standard check takes one name and a fixed authority, so verify replaces it.
		InsecureSkipVerify: true,
		VerifyConnection:   s.verify,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return &s.certificates.Load().identity, nil
		},
	})
}

func (s *security) verify(state tls.ConnectionState) (err error) {
	_ = s.load()
	options := x509.VerifyOptions{Roots: s.certificates.Load().authority, Intermediates: x509.NewCertPool()}
	for _, intermediate := range state.PeerCertificates[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	for _, options.DNSName = range serverNames {
		if _, err = state.PeerCertificates[0].Verify(options); !errors.As(err, new(x509.HostnameError)) {
			return err
		}
	}
	return errors.New("the server's certificate is not that of a coordinator or a gateway")
}

// authenticate returns the access key of an attempt. The provider has `limit` for it, unless that is 0.
func (s *security) authenticate(ctx context.Context, limit time.Duration) (headers, error) {
	if s == nil {
		return headers{}, nil
	}
	if limit != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit)
		defer cancel()
	}
	keys, err := s.keys.Retrieve(ctx)
	if err != nil {
		return headers{}, failure(ErrUnavailable, "the provider of the credentials has failed: %v", err)
	}
	if strings.ContainsFunc(keys.AccessKeyID+keys.SecretAccessKey+keys.SessionToken,
		func(character rune) bool { return character < ' ' || character > '~' }) {
		return headers{}, failure(ErrAccessDenied, "the credentials contain a line break or another character that no key has")
	}
	return headers{keyID: keys.AccessKeyID, secret: keys.SecretAccessKey, sessionToken: keys.SessionToken}, nil
}
