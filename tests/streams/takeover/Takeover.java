// The application of the takeover test. topology.ts has the same in TypeScript.
// Arguments: servers, application id, directory for its state. Runs until its standard input is closed.

import java.time.Duration;
import java.util.Arrays;
import java.util.Properties;
import org.apache.kafka.common.serialization.Serdes;
import org.apache.kafka.streams.CloseOptions;
import org.apache.kafka.streams.KafkaStreams;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.Topology;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.Suppressed;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.kstream.Windowed;

public class Takeover {
    public static void main(String[] args) throws Exception {
        Properties config = new Properties();
        config.put("bootstrap.servers", args[0]);
        config.put("application.id", args[1]);
        config.put("state.dir", args[2]);
        config.put("default.key.serde", Serdes.StringSerde.class);
        config.put("default.value.serde", Serdes.StringSerde.class);
        config.put("commit.interval.ms", "200");
        // With these two, what is written does not depend on the wall clock.
        config.put("statestore.cache.max.bytes", "0");
        config.put("__emit.interval.ms.kstreams.outer.join.spurious.results.fix__", 0L);
        KafkaStreams streams = new KafkaStreams(topology(args[1]), config);
        streams.setUncaughtExceptionHandler(error -> {
            error.printStackTrace();
            Runtime.getRuntime().halt(1);
            return null;
        });
        streams.start();
        while (System.in.read() >= 0) { }
        // Otherwise its successor has to wait for the end of the session.
        streams.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.LEAVE_GROUP));
    }

    private static Topology topology(String id) {
        StreamsBuilder builder = new StreamsBuilder();
        builder.<String, String>stream("lines")
            .flatMapValues(line -> Arrays.asList(line.split(" ")))
            .groupBy((key, word) -> word)
            .count()
            .toStream()
            .to(id + ".words");

        KStream<String, String> views = builder.stream("views", Consumed.with(Serdes.String(), Serdes.String()));
        KTable<Windowed<String>, Long> windowed =
            views.groupByKey().windowedBy(TimeWindows.ofSizeAndGrace(seconds(70), seconds(10))).count();
        windowed.toStream().to(id + ".windows");
        windowed.suppress(Suppressed.untilWindowCloses(Suppressed.BufferConfig.unbounded()))
            .toStream()
            .to(id + ".suppressed");
        views.groupByKey()
            .windowedBy(SessionWindows.ofInactivityGapAndGrace(seconds(15), seconds(10)))
            .count()
            .toStream()
            .to(id + ".sessions");

        KStream<String, String> clicks = builder.stream("clicks");
        JoinWindows near = JoinWindows.ofTimeDifferenceAndGrace(seconds(8), seconds(10));
        views.leftJoin(clicks, Takeover::both, near).to(id + ".stream-join");

        KTable<String, String> customers = builder.table("customers");
        clicks.join(customers, Takeover::both).to(id + ".table-join");
        KTable<String, String> orders = builder.table("orders");
        orders.join(customers, order -> order.split(" ")[0], Takeover::both).toStream().to(id + ".foreign-key-join");
        return builder.build();
    }

    private static String both(String left, String right) {
        return left + "+" + right;
    }

    private static Duration seconds(int count) {
        return Duration.ofSeconds(count);
    }
}
