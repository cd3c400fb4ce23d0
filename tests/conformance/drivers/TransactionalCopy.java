// Copies a topic with Apache Kafka's producer and consumer: every few records are written in a transaction, together
// with the consumer's offsets. Every tenth transaction is aborted on purpose, with records that say so.
// Arguments: servers, group, input topic, output topic, transactional id. Runs until its standard input is closed.

import java.time.Duration;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.clients.consumer.ConsumerRebalanceListener;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.StaleMemberEpochException;
import org.apache.kafka.common.errors.UnknownMemberIdException;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

public class TransactionalCopy {
    private static final int ABORT_EVERY = 10;
    private static final AtomicBoolean isEnding = new AtomicBoolean();

    private final String[] args;
    private KafkaConsumer<String, String> consumer;
    private KafkaProducer<String, String> producer;
    private int transactions;

    public static void main(String[] args) throws Exception {
        Thread copying = new Thread(() -> new TransactionalCopy(args).run());
        copying.setUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            System.exit(1);
        });
        copying.start();
        while (System.in.read() >= 0) { }
        isEnding.set(true);
        copying.join();
    }

    private TransactionalCopy(String[] args) {
        this.args = args;
        consumer = newConsumer();
        producer = newProducer();
    }

    private void run() {
        while (!isEnding.get()) {
            try {
                ConsumerRecords<String, String> records = consumer.poll(Duration.ofMillis(200));
                if (!records.isEmpty()) copy(records);
            } catch (UnknownMemberIdException | StaleMemberEpochException error) {
                // A former member cannot fetch committed offsets (KIP-848), so this one cannot rewind.
                System.out.println("a new consumer after " + error);
                consumer.close(Duration.ZERO);
                consumer = newConsumer();
            }
        }
        consumer.close();
        producer.close();
    }

    private void copy(ConsumerRecords<String, String> records) {
        boolean isAborted = ++transactions % ABORT_EVERY == 0;
        try {
            producer.beginTransaction();
            Map<TopicPartition, OffsetAndMetadata> next = new HashMap<>();
            for (ConsumerRecord<String, String> record : records) {
                String value = isAborted ? record.value() + " aborted" : record.value();
                producer.send(new ProducerRecord<>(args[3], record.key(), value));
                next.put(new TopicPartition(record.topic(), record.partition()), new OffsetAndMetadata(record.offset() + 1));
            }
            producer.sendOffsetsToTransaction(next, consumer.groupMetadata());
            if (!isAborted) {
                producer.commitTransaction();
                return;
            }
            producer.flush();
            producer.abortTransaction();
        } catch (KafkaException error) {
            System.out.println("repeats after " + error);
            abandon();
        }
        rewind();
    }

    /** Aborts the transaction. If the abort fails, the producer is replaced. */
    private void abandon() {
        try {
            producer.abortTransaction();
        } catch (KafkaException error) {
            System.out.println("a new producer after " + error);
            producer.close(Duration.ZERO);
            producer = newProducer();
        }
    }

    /** Continues at the committed offsets of the partitions that this member still has. */
    private void rewind() {
        Map<TopicPartition, OffsetAndMetadata> committed = consumer.committed(consumer.assignment());
        for (TopicPartition partition : consumer.assignment()) {
            OffsetAndMetadata next = committed.get(partition);
            if (next == null) consumer.seekToBeginning(List.of(partition));
            else consumer.seek(partition, next);
        }
    }

    private KafkaConsumer<String, String> newConsumer() {
        KafkaConsumer<String, String> created =
            new KafkaConsumer<>(consumerConfig(), new StringDeserializer(), new StringDeserializer());
        // Without a listener, the consumer of KIP-848 gives up partitions and joins again in its background thread, in
        // the middle of a poll or a transaction. With one, it waits for the next poll.
        created.subscribe(List.of(args[2]), new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) {
                System.out.println("has got " + partitions);
            }

            public void onPartitionsRevoked(Collection<TopicPartition> partitions) {
                System.out.println("gives up " + partitions);
            }
        });
        return created;
    }

    private KafkaProducer<String, String> newProducer() {
        Properties config = commonConfig();
        config.put("transactional.id", args[4]);
        config.put("transaction.timeout.ms", "8000");
        KafkaProducer<String, String> created = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        created.initTransactions();
        return created;
    }

    private Properties consumerConfig() {
        Properties config = commonConfig();
        config.putAll(Map.of(
            "group.id", args[1],
            "auto.offset.reset", "earliest",
            "enable.auto.commit", "false",
            "isolation.level", "read_committed",
            // A JoinGroup waits for this long, regardless of request.timeout.ms.
            "max.poll.interval.ms", "12000",
            "max.poll.records", "20"));
        boolean isNew = !org.apache.kafka.common.utils.AppInfoParser.getVersion().startsWith("3.");
        if (isNew) config.put("group.protocol", "consumer");
        else config.putAll(Map.of("session.timeout.ms", "3000", "heartbeat.interval.ms", "500"));
        return config;
    }

    /** Without these settings, a client waits for 30 seconds for a response from an unreachable broker. */
    private Properties commonConfig() {
        Properties config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", args[0],
            "request.timeout.ms", "3000",
            "socket.connection.setup.timeout.ms", "1000",
            "reconnect.backoff.max.ms", "200"));
        return config;
    }
}
