package kv

import (
	"cmp"
	"context"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
)

const profileAgeMax = time.Second

// findKeys looks where the C++ library does (client/connection/aws_profile.h). The SDK's package config would also ask AWS's
// services and the metadata address for keys, which no cluster knows.
func findKeys() (aws.CredentialsProvider, error) {
	if id := os.Getenv("AWS_ACCESS_KEY_ID"); id != "" {
		keys := aws.Credentials{AccessKeyID: id, SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"),
			SessionToken: os.Getenv("AWS_SESSION_TOKEN")}
		return aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return keys, nil }), nil
	}
	p := &profile{name: cmp.Or(os.Getenv("AWS_PROFILE"), os.Getenv("AWS_DEFAULT_PROFILE"), "default")}
	return p, p.read()
}

// profile rereads an AWS profile, and keeps the previous keys while it cannot.
type profile struct {
	name   string
	mutex  sync.Mutex
	keys   aws.Credentials
	readAt time.Time
}

func (p *profile) Retrieve(context.Context) (aws.Credentials, error) {
	p.mutex.Lock()
	defer p.mutex.Unlock()
	if time.Since(p.readAt) > profileAgeMax {
		_ = p.read()
	}
	return p.keys, nil
}

func (p *profile) read() error {
	p.readAt = time.Now()
	found := map[string]string{}
	if p.name == "default" {
		readSection("AWS_CONFIG_FILE", "config", p.name, found)
	}
	readSection("AWS_CONFIG_FILE", "config", "profile "+p.name, found)
	readSection("AWS_SHARED_CREDENTIALS_FILE", "credentials", p.name, found)
	keys := aws.Credentials{AccessKeyID: found["aws_access_key_id"], SecretAccessKey: found["aws_secret_access_key"],
		SessionToken: found["aws_session_token"]}
	// A profile with role_arn stands for that role, so its own keys would act as the wrong principal.
	if found["role_arn"] != "" || !keys.HasKeys() {
		return failure(ErrInvalid, "a secured cluster needs credentials. Set Credentials or AWS_ACCESS_KEY_ID, or give "+
			"the profile %q an aws_access_key_id and an aws_secret_access_key. role_arn, credential_process and SSO "+
			"are not supported", p.name)
	}
	p.keys = keys
	return nil
}

// readSection adds the settings of one section of a file, which may be missing.
func readSection(variable, file, section string, found map[string]string) {
	home, _ := os.UserHomeDir()
	path := cmp.Or(os.Getenv(variable), "~/.aws/"+file)
	if rest, isAtHome := strings.CutPrefix(path, "~/"); isAtHome {
		path = filepath.Join(home, rest)
	}
	text, _ := os.ReadFile(path)
	isInside := false
	for line := range strings.Lines(strings.TrimPrefix(string(text), "\ufeff")) {
		if heading, isHeading := strings.CutPrefix(strings.TrimSpace(line), "["); isHeading {
			heading, _, _ = strings.Cut(heading, "]")
			isInside = strings.Join(strings.Fields(heading), " ") == section
		} else if name, value, isSetting := strings.Cut(line, "="); isInside && isSetting {
			found[strings.ToLower(strings.TrimSpace(name))] = strings.TrimSpace(value)
		}
	}
}
