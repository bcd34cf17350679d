package pools

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"example.com/fairlead/internal/pkg/fileutil"
)

// This file approves the download links that operators import.
//
// A worker downloads a list only from the hosts that it is configured with, because anyone who may create a ProxyPool
// and a Secret could otherwise make it call any address. An approval is a signature of one link for one pool, with a
// key that is not in the cluster. It allows that download, and no other.

// AnnotationLinkApproval holds the approval on the Secret of a link.
const AnnotationLinkApproval = "crawl.example.com/link-approval"

// creating keeps two first imports from each creating a key.
var creating sync.Mutex

// ApproveLink returns the approval of a link for a pool. It creates the key if there is none.
func ApproveLink(keyFile, namespace, pool, link string) (string, error) {
	creating.Lock()
	defer creating.Unlock()

	key, err := os.ReadFile(filepath.Clean(keyFile))
	if errors.Is(err, os.ErrNotExist) || err == nil && len(key) == 0 {
		key = []byte(rand.Text())
		err = fileutil.WriteAtomic(keyFile, key, 0o600)
	}

	if err != nil {
		return "", fmt.Errorf("approve the link: %w", err)
	}

	return sign(key, namespace, pool, link), nil
}

// IsLinkApproved reports whether approval is a result of ApproveLink. It is false if the key cannot be read.
func IsLinkApproved(keyFile, namespace, pool, link, approval string) bool {
	key, err := os.ReadFile(filepath.Clean(keyFile))

	return err == nil && len(key) > 0 && hmac.Equal([]byte(approval), []byte(sign(key, namespace, pool, link)))
}

func sign(key []byte, namespace, pool, link string) string {
	mac := hmac.New(sha256.New, key)
	_, _ = fmt.Fprintf(mac, "%s/%s %s", namespace, pool, link) // a hash does not fail

	return fmt.Sprintf("%x", mac.Sum(nil))
}
