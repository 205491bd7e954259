package agent

import (
	"strings"
	"testing"
)

// Protects the series of a bucket, which its handles share, and the total that includes them.
func TestTheReadsOfABucketHaveItsNameAndThatOfTheService(t *testing.T) {
	counters := Counters{Service: `a "shop"`}
	counters.ReadsOf("carts").Hits.Count(1)
	counters.ReadsOf("carts").Hits.Count(2)
	counters.ReadsOf("carts").Misses.Add(1)
	text := counters.Statistics(&Results[int]{}, nil).PrometheusText()
	for _, line := range []string{
		`ringleader_sdk_cache_reads_total{result="hit"} 2`,
		`ringleader_client_bucket_reads_total{service="a \"shop\"",bucket="carts",result="hit"} 2`,
		`ringleader_client_bucket_reads_total{service="a \"shop\"",bucket="carts",result="miss"} 1`,
	} {
		if !strings.Contains(text, line+"\n") {
			t.Errorf("%s is not in:\n%s", line, text)
		}
	}
}
