// A Kafka Streams application with exactly-once processing. It copies each numbered record with the sum of all numbers
// of its key so far: "k3", "23" becomes "k3", "23 26". The records pass through a repartition topic, and the sums
// are in a store with a changelog. Once, the record 300 throws an exception, which aborts a transaction.
// Arguments: servers, application id, input topic, output topic, name of the process, directory for its state. Runs
// until its standard input is closed.

import java.time.Duration;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.atomic.AtomicBoolean;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;

public class ExactlyOnceSums {
    private static final AtomicBoolean hasThrown = new AtomicBoolean();

    public static void main(String[] args) throws Exception {
        StreamsBuilder builder = new StreamsBuilder();
        KStream<String, String> sums = builder.stream(args[2], Consumed.with(Serdes.String(), Serdes.String()))
            .selectKey((key, number) -> key)
            .groupByKey(Grouped.with("numbers", Serdes.String(), Serdes.String()))
            .aggregate(() -> "", (key, number, sum) -> next(number, sum),
                Materialized.<String, String, org.apache.kafka.streams.state.KeyValueStore<org.apache.kafka.common.utils.Bytes, byte[]>>as("sums")
                    .withKeySerde(Serdes.String()).withValueSerde(Serdes.String()))
            .toStream();
        sums.to(args[3], Produced.with(Serdes.String(), Serdes.String()));
        sums.foreach((key, sum) -> failOnce(sum));
        KafkaStreams streams = new KafkaStreams(builder.build(), config(args));
        streams.setUncaughtExceptionHandler(error -> {
            System.out.println("ERROR " + error + " caused by " + error.getCause());
            return StreamThreadExceptionResponse.REPLACE_THREAD;
        });
        streams.setStateListener((now, before) -> System.out.println(now));
        streams.start();
        while (System.in.read() >= 0) { }
        System.exit(streams.close(Duration.ofSeconds(15)) ? 0 : 1);
    }

    private static String next(String number, String sum) {
        long before = sum.isEmpty() ? 0 : Long.parseLong(sum.split(" ")[1]);
        return number + " " + (before + Long.parseLong(number));
    }

    private static void failOnce(String sum) {
        if (!sum.startsWith("300 ") || hasThrown.getAndSet(true)) return;
        // The producer writes this sum meanwhile, so the output has something to abort.
        org.apache.kafka.common.utils.Utils.sleep(1_000);
        throw new IllegalStateException("on purpose");
    }

    private static Properties config(String[] args) {
        Properties config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", args[0],
            "application.id", args[1],
            "state.dir", args[5],
            "processing.guarantee", "exactly_once_v2",
            // Every change of a sum is written.
            "statestore.cache.max.bytes", "0",
            "num.stream.threads", "1"));
        // Without these settings, a client waits for 30 seconds for a response from an unreachable broker.
        config.putAll(Map.of(
            "request.timeout.ms", "3000",
            "socket.connection.setup.timeout.ms", "1000",
            "reconnect.backoff.max.ms", "200",
            // KAFKA-20673: the admin client waits for the return of a leader that it remembers. The assignment of tasks
            // continues without its response.
            "admin.default.api.timeout.ms", "3000",
            "producer.transaction.timeout.ms", "8000",
            // A JoinGroup waits for this long, regardless of request.timeout.ms.
            "consumer.max.poll.interval.ms", "12000",
            "consumer.auto.offset.reset", "earliest",
            // The leader of the group must stay a member while it waits twice for its admin client.
            "consumer.session.timeout.ms", "8000",
            "consumer.heartbeat.interval.ms", "500"));
        return config;
    }
}
