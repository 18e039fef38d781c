// A test with a Barnabas cluster of its own. Copy Cluster, StartCluster and Dev
// into your project; they need only the standard library, and barnabas in PATH.
package example

import (
	"bytes"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Cluster is the line that `barnabas dev run` prints when it is ready.
type Cluster struct {
	Bootstrap      string // The addresses for gRPC clients, with commas.
	KafkaBootstrap string // The addresses for Kafka's clients, with commas.
	Data           string
}

// StartCluster passes the flags to `barnabas dev run`. The cluster stops when
// the test ends, also after a panic or a timeout, because its input then closes.
func StartCluster(t testing.TB, flags ...string) Cluster {
	t.Helper()
	command := exec.Command("barnabas", "dev", "run", "-q", "--until-stdin-closes")
	command.Args = append(command.Args, flags...)
	var messages bytes.Buffer
	command.Stderr = &messages
	input, err := command.StdinPipe()
	if err != nil {
		t.Fatal(err)
	}
	output, err := command.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		input.Close()
		if err := command.Wait(); err != nil {
			t.Errorf("barnabas dev run: %v\n%s", err, &messages)
		}
	})
	var cluster Cluster
	if err := json.NewDecoder(output).Decode(&cluster); err != nil {
		t.Fatal("the cluster did not start:", err)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(cluster.Dev(t, "logs", "--lines=20"))
		}
	})
	return cluster
}

// Dev runs `barnabas dev ARGUMENTS` on this cluster, and returns its output.
func (c Cluster) Dev(t testing.TB, arguments ...string) string {
	t.Helper()
	command := exec.Command("barnabas", append([]string{"dev"}, arguments...)...)
	command.Env = append(os.Environ(), "BARNABAS_DEV_DATA="+c.Data)
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", command, err, output)
	}
	return string(output)
}

func TestRecordsSurviveACrash(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithTimeout(context.Background(), 2*time.Minute)
	defer cancel()

	cluster := StartCluster(t, "--topic=orders:1")
	client, err := kgo.NewClient(kgo.SeedBrokers(strings.Split(cluster.KafkaBootstrap, ",")...),
		kgo.DefaultProduceTopic("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	produce := func(value string) {
		if err := client.ProduceSync(ctx, kgo.StringRecord(value)).FirstErr(); err != nil {
			t.Fatal(err)
		}
	}

	produce("tea")
	cluster.Dev(t, "kill", "100")
	if client.Ping(ctx) == nil {
		t.Fatal("the killed broker still answers")
	}
	cluster.Dev(t, "resume", "100")
	produce("milk")

	client.AddConsumeTopics("orders")
	var values []string
	for len(values) < 2 {
		fetches := client.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		for _, record := range fetches.Records() {
			values = append(values, string(record.Value))
		}
	}
	if !slices.Equal(values, []string{"tea", "milk"}) {
		t.Errorf("the topic has %q", values)
	}
}
