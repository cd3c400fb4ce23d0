// Writes and reads numbers with kafka-go or sarama. See failovers/run.ts.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/IBM/sarama"
	"github.com/segmentio/kafka-go"
)

const heartbeat = 300 * time.Millisecond

var (
	servers = strings.Split(os.Args[2], ",")
	name    = os.Args[3]
	ctx     = context.Background()
)

func main() {
	start := map[string]func(int) func(string) error{"kafka-go": startKafkaGo, "sarama": startSarama}[os.Args[1]]
	send := start(must(strconv.Atoi(os.Args[4])))
	for number := 0; ; number++ {
		// The default retries of both libraries are shorter than an election, so a write may fail.
		if err := send(strconv.Itoa(number)); err != nil {
			log.Print(err)
		} else {
			fmt.Println("acknowledged", number)
		}
		time.Sleep(20 * time.Millisecond)
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// Both libraries pass a lost connection to the application, which calls them again. An error code is the broker's choice.
func stopOnErrorCode[Code error](err error) {
	if errors.As(err, new(Code)) {
		log.Fatal(err)
	}
	time.Sleep(heartbeat)
}

func startKafkaGo(members int) func(string) error {
	for i := 0; i < members; i++ {
		go func() {
			reader := kafka.NewReader(kafka.ReaderConfig{Brokers: servers, GroupID: name, Topic: name,
				HeartbeatInterval: heartbeat, CommitInterval: time.Second, ErrorLogger: log.Default()})
			for {
				if message, err := reader.ReadMessage(ctx); err == nil {
					fmt.Println("read", string(message.Value))
				} else {
					stopOnErrorCode[kafka.Error](err)
				}
			}
		}()
	}
	writer := &kafka.Writer{Addr: kafka.TCP(servers...), Topic: name, RequiredAcks: kafka.RequireAll, BatchSize: 1}
	return func(value string) error { return writer.WriteMessages(ctx, kafka.Message{Value: []byte(value)}) }
}

type printer struct{}

func (printer) Setup(sarama.ConsumerGroupSession) error   { return nil }
func (printer) Cleanup(sarama.ConsumerGroupSession) error { return nil }
func (printer) ConsumeClaim(session sarama.ConsumerGroupSession, claim sarama.ConsumerGroupClaim) error {
	for message := range claim.Messages() {
		fmt.Println("read", string(message.Value))
		session.MarkMessage(message, "")
	}
	return nil
}

func startSarama(members int) func(string) error {
	sarama.Logger = log.Default()
	config := sarama.NewConfig()
	config.Consumer.Offsets.Initial = sarama.OffsetOldest
	config.Consumer.Group.Heartbeat.Interval = heartbeat
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Partitioner = sarama.NewRoundRobinPartitioner
	config.Producer.Return.Successes = true
	for i := 0; i < members; i++ {
		go func() {
			group := must(sarama.NewConsumerGroup(servers, name, config))
			for {
				stopOnErrorCode[sarama.KError](group.Consume(ctx, []string{name}, printer{}))
			}
		}()
	}
	producer := must(sarama.NewSyncProducer(servers, config))
	return func(value string) error {
		_, _, err := producer.SendMessage(&sarama.ProducerMessage{Topic: name, Value: sarama.StringEncoder(value)})
		return err
	}
}
