package ec2

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/sts"
	"github.com/aws/smithy-go"
)

const (
	// reloadAfter is how long a key is used before it is read again, so that rotating it needs no restart.
	reloadAfter = 30 * time.Second
	// renewBefore is how long before their expiry temporary credentials are renewed.
	renewBefore = 10 * time.Minute
)

var (
	errCredentials = errors.New("no valid AWS credentials")
	// rejectedKeyCodes are the errors of STS for an unusable key. A region that is not enabled rejects every key.
	rejectedKeyCodes = []string{"InvalidClientTokenId", "SignatureDoesNotMatch", "ExpiredToken"}
)

// session holds credentials and the account that they belong to.
type session struct {
	credentials aws.Credentials
	account     string
	// endpoint replaces the endpoints of all regions, if it is set.
	endpoint string
}

func (c *client) session(ctx context.Context) (session, error) {
	return c.sessions.Get(ctx, time.Now().Add(-reloadAfter))
}

// home returns the scope of new instances.
func (c *client) home(ctx context.Context) (scope, error) {
	s, err := c.session(ctx)
	return scope{s.account, c.settings.Region}, err
}

func (s session) url(region string) string {
	return cmp.Or(s.endpoint, "https://ec2."+region+".amazonaws.com")
}

// renewSession returns the successor of `last`, which is the zero value at first.
func (s settings) renewSession(ctx context.Context, last session) (session, error) {
	if last.credentials.CanExpire && time.Until(last.credentials.Expires) > renewBefore {
		return last, nil
	}
	cfg, err := s.loadConfig(ctx)
	if err != nil {
		return last, fmt.Errorf("%w: %w", errCredentials, err)
	}
	next := session{account: last.account, endpoint: aws.ToString(cfg.BaseEndpoint)}
	next.credentials, err = cfg.Credentials.Retrieve(ctx)
	if err != nil {
		return last, fmt.Errorf("%w; set ec2.credentialsFile, or give Fairlead an IAM role: %w", errCredentials, err)
	}
	if next.credentials.AccessKeyID == last.credentials.AccessKeyID {
		return next, nil
	}
	// Another key may belong to another account, in which every instance would look deleted. This call requires
	// no permission.
	identity, err := sts.NewFromConfig(cfg).GetCallerIdentity(ctx, &sts.GetCallerIdentityInput{})
	if refusal, ok := errors.AsType[smithy.APIError](err); ok && slices.Contains(rejectedKeyCodes, refusal.ErrorCode()) {
		return last, fmt.Errorf("%w: key %s in region %s: %s: %s", errCredentials, next.credentials.AccessKeyID, s.Region, refusal.ErrorCode(), refusal.ErrorMessage())
	}
	if err != nil {
		return last, fmt.Errorf("look up the AWS account: %w", err)
	}
	next.account = aws.ToString(identity.Account)
	return next, nil
}

func (s settings) loadConfig(ctx context.Context) (aws.Config, error) {
	if s.CredentialsFile == "" {
		return config.LoadDefaultConfig(ctx, config.WithRegion(s.Region), config.WithBaseEndpoint(s.Endpoint), config.WithSharedConfigProfile(s.Profile))
	}
	// The default chain would skip an unusable file, and continue with some other identity.
	if _, err := os.ReadFile(s.CredentialsFile); err != nil {
		return aws.Config{}, fmt.Errorf("ec2.credentialsFile: %w", err)
	}
	profile := cmp.Or(s.Profile, "default")
	shared, err := config.LoadSharedConfigProfile(ctx, profile, func(o *config.LoadSharedConfigOptions) {
		o.CredentialsFiles, o.ConfigFiles = []string{s.CredentialsFile}, []string{}
	})
	if err != nil || !shared.Credentials.HasKeys() { // The parser's error could quote a secret.
		return aws.Config{}, fmt.Errorf("ec2.credentialsFile: %s needs a section [%s] with aws_access_key_id and aws_secret_access_key", s.CredentialsFile, profile)
	}
	cfg := aws.Config{Region: s.Region, Credentials: credentials.StaticCredentialsProvider{Value: shared.Credentials}}
	if s.Endpoint != "" {
		cfg.BaseEndpoint = &s.Endpoint
	}
	return cfg, nil
}
