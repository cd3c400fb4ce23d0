// A Kafka Streams application that counts the words of an input topic and writes the counts to an output topic. It
// creates a repartition topic and two changelogs. Arguments: servers, application id, input topic, output topic, then
// settings as name=value. Runs until its standard input is closed. For each byte of it, prints the hosts with their
// numbers of active and standby partitions.

import java.util.Arrays;
import java.util.Map;
import java.util.Properties;
import java.util.concurrent.CountDownLatch;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.Grouped;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Named;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.UnlimitedWindows;
import org.apache.kafka.streams.state.Stores;

public class WordCount {
    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        config.putAll(Map.of(
            "bootstrap.servers", args[0],
            "application.id", args[1],
            "state.dir", System.getProperty("java.io.tmpdir") + "/" + args[1],
            "auto.offset.reset", "earliest",
            "commit.interval.ms", "500",
            "num.stream.threads", "2"));
        for (String setting : Arrays.copyOfRange(args, 4, args.length)) {
            String[] parts = setting.split("=", 2);
            config.put(parts[0], parts[1]);
        }
        StreamsBuilder builder = new StreamsBuilder();
        KGroupedStream<String, String> words = builder.stream(args[2], Consumed.with(Serdes.String(), Serdes.String()))
            .flatMapValues(line -> Arrays.asList(line.toLowerCase().split("\\W+")))
            .groupBy((key, word) -> word, Grouped.with("words", Serdes.String(), Serdes.String()));
        // An unlimited window: the retention of its changelog is Long.MAX_VALUE milliseconds.
        words.windowedBy(UnlimitedWindows.of()).count(Named.as("ever"), Materialized.as("ever"));
        words.count(Materialized.<String, Long>as(Stores.inMemoryKeyValueStore("counts"))
                .withKeySerde(Serdes.String()).withValueSerde(Serdes.Long()))
            .toStream()
            .mapValues(count -> Long.toString(count))
            .to(args[3], Produced.with(Serdes.String(), Serdes.String()));
        KafkaStreams streams = new KafkaStreams(builder.build(), config);
        CountDownLatch failed = new CountDownLatch(1);
        streams.setUncaughtExceptionHandler(error -> {
            System.err.println("ERROR " + error);
            failed.countDown();
            return org.apache.kafka.streams.errors.StreamsUncaughtExceptionHandler.StreamThreadExceptionResponse.SHUTDOWN_CLIENT;
        });
        streams.setStateListener((now, before) -> System.out.println(now));
        streams.start();
        while (System.in.read() >= 0) {
            System.out.println("hosts " + streams.metadataForAllStreamsClients().stream()
                .map(one -> one.host() + " " + one.topicPartitions().size() + " " + one.standbyTopicPartitions().size())
                .sorted()
                .toList());
        }
        streams.close(java.time.Duration.ofSeconds(20));
        System.exit(failed.getCount() == 0 ? 1 : 0);
    }
}
