package replace

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"strings"

	crawl "example.com/fairlead/api/crawl/v1alpha1"
)

// annotationRequester holds a digest of the replace annotation's value, followed by the requester's name. The
// digest ties the name to one request. If someone later changes only the replace annotation, as with kubectl
// annotate, the digest stops matching and the stored name is ignored.
const annotationRequester = "crawl.example.com/replace-requester"

// Requester returns who last requested the replacement of p's instance: the name passed to Request, or else the
// field manager that set the replace annotation. The result is empty if neither is known. Anyone who may edit p
// can forge the result, so it is not an audit record.
func Requester(p *crawl.Proxy) string {
	if name, ok := strings.CutPrefix(p.Annotations[annotationRequester], requestDigest(p.Annotations[crawl.AnnotationReplace])); ok {
		return strings.ToValidUTF8(name[:min(len(name), crawl.MaxReplaceValue)], "")
	}
	for _, entry := range p.ManagedFields {
		if entry.FieldsV1 == nil {
			continue
		}
		if fields, err := entry.FieldsV1.MarshalJSON(); err == nil && bytes.Contains(fields, []byte(`"f:`+crawl.AnnotationReplace+`"`)) {
			return entry.Manager
		}
	}
	return ""
}

func requestDigest(value string) string {
	sum := sha256.Sum256([]byte(value))
	return hex.EncodeToString(sum[:4]) + " "
}
