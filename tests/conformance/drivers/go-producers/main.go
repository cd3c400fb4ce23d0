// Usage: go-producers kafka-go|sarama ADDRESS TOPIC CODEC TIMESTAMP...
// Writes one batch with these timestamps to partition 0, and prints Kafka's error code. CODEC is Kafka's number.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"os"
	"strconv"
	"time"

	"github.com/Shopify/sarama"
	"github.com/segmentio/kafka-go"
)

func main() {
	write := map[string]func(string, string, int, []time.Time) error{"kafka-go": withKafkaGo, "sarama": withSarama}
	var times []time.Time
	for _, text := range os.Args[5:] {
		times = append(times, time.UnixMilli(int64(must(strconv.Atoi(text)))))
	}
	err := write[os.Args[1]](os.Args[2], os.Args[3], must(strconv.Atoi(os.Args[4])), times)
	var ofKafkaGo kafka.Error
	var ofSarama sarama.KError
	if err != nil && !errors.As(err, &ofKafkaGo) && !errors.As(err, &ofSarama) {
		log.Fatal(err)
	}
	fmt.Println(int(ofKafkaGo) + int(ofSarama))
}

// The header has the time of the last record.
func withKafkaGo(address, topic string, codec int, times []time.Time) error {
	connection := must(kafka.DialLeader(context.Background(), "tcp", address, topic, 0))
	defer connection.Close()
	var messages []kafka.Message
	for _, at := range times {
		messages = append(messages, kafka.Message{Value: []byte("value"), Time: at})
	}
	_, err := connection.WriteCompressedMessages(kafka.Compression(codec).Codec(), messages...)
	return err
}

// The header has -1.
func withSarama(address, topic string, codec int, times []time.Time) error {
	config := sarama.NewConfig()
	config.Version = sarama.V2_8_0_0
	config.Producer.Return.Successes = true
	config.Producer.RequiredAcks = sarama.WaitForAll
	config.Producer.Compression = sarama.CompressionCodec(codec)
	config.Producer.Flush.Messages = len(times)
	config.Producer.Flush.Frequency = 10 * time.Second
	producer := must(sarama.NewSyncProducer([]string{address}, config))
	defer producer.Close()
	var messages []*sarama.ProducerMessage
	for _, at := range times {
		messages = append(messages, &sarama.ProducerMessage{Topic: topic, Value: sarama.StringEncoder("value"), Timestamp: at})
	}
	err := producer.SendMessages(messages)
	var failures sarama.ProducerErrors
	if errors.As(err, &failures) {
		return failures[0].Err
	}
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
