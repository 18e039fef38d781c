package main

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

var franzActions = map[string]kgo.AckStatus{"accept": kgo.AckAccept,
	"release": kgo.AckRelease, "reject": kgo.AckReject}

func actionOf(value string, count int) string {
	word, _, _ := strings.Cut(value, " ")
	steps := strings.Split(word, ",")
	step := steps[min(count, len(steps))-1]
	if _, known := franzActions[step]; known || step == "hold" {
		return step
	}
	return "accept"
}

type place struct {
	topic     string
	partition int32
}

func franzWork(o options) {
	// The library may send the acknowledgements of a poll in several requests.
	var lock sync.Mutex
	failed := map[place]bool{}
	settings := []kgo.Opt{kgo.ShareGroup(o.Queue),
		kgo.ConsumeTopics(o.Topics...),
		kgo.ShareAckCallback(func(_ *kgo.Client, results kgo.ShareAckResults) {
			lock.Lock()
			defer lock.Unlock()
			for _, result := range results {
				if result.Err != nil {
					failed[place{result.Topic, result.Partition}] = true
					emit("refused", fields{"message": result.Err.Error()})
				}
			}
		})}
	if o.RecordsMax != 0 {
		settings = append(settings, kgo.ShareMaxRecords(o.RecordsMax),
			kgo.ShareMaxRecordsStrict())
	}
	client := franzClient(o, settings...)
	defer client.Close()
	running := untilInputEnds()
	for running.Err() == nil {
		fetches := client.PollFetches(running)
		if running.Err() == nil {
			check(fetches.Err())
		}
		offsets := map[place][]int64{}
		for _, r := range fetches.Records() {
			action := actionOf(string(r.Value), int(r.DeliveryCount()))
			emit("delivery", fields{"time": now(), "topic": r.Topic,
				"partition": r.Partition, "offset": r.Offset,
				"key": toText(r.Key), "value": toText(r.Value),
				"count": r.DeliveryCount(), "action": action})
			if action == "hold" {
				<-running.Done()
				return
			}
			r.Ack(franzActions[action])
			at := place{r.Topic, r.Partition}
			offsets[at] = append(offsets[at], r.Offset)
		}
		time.Sleep(time.Duration(o.WorkMs) * time.Millisecond)
		check(client.FlushAcks(context.Background()))
		lock.Lock()
		for at, list := range offsets {
			if !failed[at] {
				emit("settled", fields{"time": now(), "topic": at.topic,
					"partition": at.partition, "offsets": list})
			}
		}
		clear(failed)
		lock.Unlock()
	}
}
