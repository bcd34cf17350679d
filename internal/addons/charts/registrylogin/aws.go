package registrylogin

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	signer "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/config"

	"example.com/fairlead/internal/pkg/fetch"
)

// awsOutages matches the errors that the SDK retries. For a web identity, those include two that STS returns while it
// cannot fetch the keys of the cluster's OIDC provider.
var awsOutages = append(retry.IsErrorRetryables{
	retry.RetryableErrorCode{Codes: map[string]struct{}{"InvalidIdentityToken": {}, "IDPCommunicationError": {}}},
}, retry.DefaultRetryables...)

// authorization is the response of ECR's GetAuthorizationToken.
type authorization struct {
	AuthorizationData []struct {
		// AuthorizationToken is user:password, which the response has in base64.
		AuthorizationToken []byte `json:"authorizationToken"`
		// ExpiresAt is in Unix seconds.
		ExpiresAt float64 `json:"expiresAt"`
	} `json:"authorizationData"`
}

// aws calls GetAuthorizationToken with the SDK's default credentials, which include IRSA and EKS Pod Identity.
func (l *Logins) aws(ctx context.Context, host string) (token, error) {
	region, endpoint := ecrAPI(host)

	// The caller retries, so the SDK need not.
	cfg, err := config.LoadDefaultConfig(ctx, config.WithDefaultRegion(region), config.WithRetryMaxAttempts(1))
	if err != nil {
		return token{}, fetch.Permanent("load the AWS configuration: %s", excerpt(err.Error()))
	}

	keys, err := cfg.Credentials.Retrieve(ctx)
	if err != nil {
		_, ofNetwork := errors.AsType[*net.OpError](err)
		outage := ofNetwork || ctx.Err() != nil || awsOutages.IsErrorRetryable(err).Bool()

		return token{}, failure(outage)("no AWS credentials; check the IAM role of the worker's ServiceAccount: %s", excerpt(err.Error()))
	}

	const body = "{}"
	endpoint = cmp.Or(os.Getenv("AWS_ENDPOINT_URL_ECR"), aws.ToString(cfg.BaseEndpoint), endpoint)

	req, err := http.NewRequestWithContext(ctx, http.MethodPost, endpoint, strings.NewReader(body)) // #nosec G704 -- from the worker's environment, or from a checked host
	if err == nil {
		req.Header.Set("Content-Type", "application/x-amz-json-1.1")
		req.Header.Set("X-Amz-Target", "AmazonEC2ContainerRegistry_V20150921.GetAuthorizationToken")
		err = signer.NewSigner().SignHTTP(ctx, keys, req, fmt.Sprintf("%x", sha256.Sum256([]byte(body))), "ecr", region, l.now())
	}

	if err != nil {
		return token{}, fetch.Permanent("create the request for ECR: %w", fetch.Bare(err))
	}

	response, err := send[authorization](l.client, req, keys.SessionToken)
	if err != nil {
		return token{}, err
	}

	if len(response.AuthorizationData) == 0 {
		return token{}, fetch.Temporary("ECR returned no token")
	}

	data := response.AuthorizationData[0]
	user, password, _ := strings.Cut(string(data.AuthorizationToken), ":")

	return token{login: fetch.Credentials{Username: user, Password: password}, expires: time.Unix(int64(data.ExpiresAt), 0)}, nil
}

// ecrAPI returns the region of a valid registry host, and the API endpoint of the same partition and variant.
func ecrAPI(host string) (region, endpoint string) {
	// The host is ACCOUNT.dkr.SERVICE.REGION.DOMAIN, or for dual-stack ACCOUNT.dkr-SERVICE.REGION.on.DOMAIN.
	labels := strings.SplitN(host[len("123456789012.dkr."):], ".", 3)
	service := labels[0]
	region = labels[1]
	domain := labels[2]

	if rest, dualStack := strings.CutPrefix(domain, "on."); dualStack {
		return region, fmt.Sprintf("https://%s.%s.api.%s/", service, region, rest)
	}

	return region, fmt.Sprintf("https://api.%s.%s.%s/", service, region, domain)
}
