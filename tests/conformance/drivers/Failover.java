// Writes numbers, and reads them with consumers or with Kafka Streams. See failovers/run.ts.
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Properties;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.common.serialization.StringDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.state.Stores;

public class Failover {
    public static void main(String[] args) throws Exception {
        Thread.setDefaultUncaughtExceptionHandler((thread, error) -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
        });
        String name = args[2];
        int members = Integer.parseInt(args[3]);
        Properties config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", args[1], "acks", "all", "enable.idempotence", "true",
            "retries", String.valueOf(Integer.MAX_VALUE),
            "auto.offset.reset", "earliest", "heartbeat.interval.ms", "300", "group.id", name));
        var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer());
        if (args[0].equals("streams")) count(config, name, members);
        else for (int i = 0; i < members; i++) new Thread(() -> consume(config, name)).start();
        for (int number = 0; ; number++) {
            producer.send(new ProducerRecord<>(name, number % members, "key", String.valueOf(number))).get();
            System.out.println("acknowledged " + number);
            Thread.sleep(20);
        }
    }

    static void consume(Properties config, String name) {
        var consumer = new KafkaConsumer<>(config, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of(name));
        while (true) consumer.poll(Duration.ofSeconds(1)).forEach(record -> System.out.println("read " + record.value()));
    }

    /** Each number passes through a repartition topic and a store with a changelog. */
    static void count(Properties config, String name, int threads) {
        config.putAll(Map.of(
            "application.id", name, "num.stream.threads", threads, "replication.factor", 3, "state.dir", "state",
            "commit.interval.ms", 500,
            "default.key.serde", Serdes.StringSerde.class, "default.value.serde", Serdes.StringSerde.class));
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream(name)
            .groupBy((key, number) -> number)
            .count(Materialized.as(Stores.inMemoryKeyValueStore("counts")))
            .toStream()
            .foreach((number, count) -> System.out.println("read " + number));
        new KafkaStreams(builder.build(), config).start();
    }
}
