// Copies a topic with franz-go's GroupTransactSession: the records of each poll are written in a transaction, together
// with the consumer's offsets. Every tenth transaction is aborted on purpose, with records that say so. Arguments:
// servers, group, input topic, output topic, transactional id. Runs until its standard input is closed.
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	recordsEach = 20
	abortEvery  = 10
)

func main() {
	ctx, end := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		end()
	}()
	// An error means that the producer was fenced, for instance because its transaction took too long. Another one
	// continues at the committed offsets.
	for ctx.Err() == nil {
		if err := copyTopic(ctx, os.Args[1:]); err != nil {
			fmt.Println("starts again after", err)
		}
	}
}

func copyTopic(ctx context.Context, args []string) error {
	session, err := open(args)
	if err != nil {
		return err
	}
	defer session.Close()
	for count := 1; ctx.Err() == nil; {
		hasCopied, err := copyRecords(ctx, session, args[3], count%abortEvery == 0)
		if err != nil {
			return err
		}
		if hasCopied {
			count++
		}
	}
	return nil
}

func open(args []string) (*kgo.GroupTransactSession, error) {
	return kgo.NewGroupTransactSession(
		kgo.SeedBrokers(strings.Split(args[0], ",")...),
		kgo.ConsumerGroup(args[1]),
		kgo.ConsumeTopics(args[2]),
		kgo.TransactionalID(args[4]),
		kgo.TransactionTimeout(8*time.Second),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtStart()),
		kgo.RequireStableFetchOffsets(),
		kgo.SessionTimeout(3*time.Second),
		kgo.HeartbeatInterval(500*time.Millisecond),
		// Without these settings, a client waits for 10 seconds for a response from an unreachable broker.
		kgo.DialTimeout(time.Second),
		// The default looks for a new leader every 5 seconds.
		kgo.MetadataMinAge(250*time.Millisecond),
		kgo.RequestTimeoutOverhead(3*time.Second),
	)
}

// Returns whether there were records.
func copyRecords(ctx context.Context, session *kgo.GroupTransactSession, output string, isAborted bool) (bool, error) {
	polling, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
	fetches := session.PollRecords(polling, recordsEach)
	cancel()
	if fetches.NumRecords() == 0 {
		return false, nil
	}
	// What has been polled is committed or polled again, also at the end.
	if err := session.Begin(); err != nil {
		return false, err
	}
	var failure kgo.FirstErrPromise
	fetches.EachRecord(func(record *kgo.Record) {
		value := record.Value
		if isAborted {
			value = append(append([]byte{}, value...), " aborted"...)
		}
		copied := &kgo.Record{Topic: output, Key: record.Key, Value: value}
		session.Produce(context.Background(), copied, failure.Promise())
	})
	err := failure.Err()
	hasCommitted, endErr := session.End(context.Background(), kgo.TransactionEndTry(err == nil && !isAborted))
	if endErr == nil && !hasCommitted && !isAborted {
		fmt.Println("repeats after a rebalance or", err)
	}
	return true, endErr
}
