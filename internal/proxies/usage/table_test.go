package usage

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"example.com/fairlead/api/client"
)

func TestCSVKeepsTextAsText(t *testing.T) {
	u := client.Usage{By: []string{"client"}}
	for _, name := range []string{"=1+1", "+1", "-1", "@a", " =a", "a;=b", `a,"b"`, "a-b@c.test"} {
		u.Rows = append(u.Rows, client.UsageRow{Client: name})
	}
	u.Rows[0].UsageCounts = client.UsageCounts{Requests: 1, Tunnels: 2, BytesSent: 3, BytesReceived: 5_000_000_000, InstanceSeconds: 5400}
	var got strings.Builder
	if err := WriteCSV(&got, u); err != nil {
		t.Fatal(err)
	}
	want := `client,requests,tunnels,bytes_sent,bytes_received,bytes,instance_hours
'=1+1,1,2,3,5000000000,5000000003,1.5000
'+1,0,0,0,0,0,0.0000
'-1,0,0,0,0,0,0.0000
'@a,0,0,0,0,0,0.0000
' =a,0,0,0,0,0,0.0000
a;'=b,0,0,0,0,0,0.0000
"a,""b""",0,0,0,0,0,0.0000
a-b@c.test,0,0,0,0,0,0.0000
`
	if diff := cmp.Diff(want, got.String()); diff != "" {
		t.Errorf("CSV (-want +got):\n%s", diff)
	}
}
