import java.time.Duration;
import java.util.Arrays;
import java.util.function.Function;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.KeyValue;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.GlobalKTable;
import org.apache.kafka.streams.kstream.Joined;
import org.apache.kafka.streams.kstream.KTable;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Named;
import org.apache.kafka.streams.kstream.TableJoined;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.ContextualProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.processor.api.Record;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.Stores;
import org.apache.kafka.streams.state.TimestampedKeyValueStore;
import org.apache.kafka.streams.state.ValueAndTimestamp;

/** The topologies of ../topologies-lookups.ts, by the same names. */
final class LookupTopologies extends Topologies {
    private static final Function<String, String> FOREIGN_KEY =
        value -> value == null || value.equals("9") ? null : value.substring(0, 1);

    private static Materialized<String, String, KeyValueStore<Bytes, byte[]>> versions(String name, long history) {
        return Materialized.as(Stores.persistentVersionedKeyValueStore(name + "-versions", Duration.ofMillis(history)));
    }

    private static KTable<String, String> versioned(StreamsBuilder builder, String topic) {
        return builder.table(topic, Consumed.with(TEXT, TEXT), versions(topic, 30));
    }

    static void declare() {
        ALL.put("foreign-key-join", builder ->
            table(builder, "left").join(table(builder, "right"), FOREIGN_KEY, BOTH)
                .toStream().to("out", TEXTS));
        ALL.put("foreign-key-left-join", builder ->
            table(builder, "left").leftJoin(table(builder, "right"), FOREIGN_KEY, BOTH)
                .toStream().to("out", TEXTS));
        ALL.put("foreign-key-named", builder ->
            table(builder, "left").filter((key, value) -> !value.equals("7"))
                .join(table(builder, "right").mapValues(value -> value + "!", Materialized.with(TEXT, TEXT)),
                    FOREIGN_KEY, BOTH, TableJoined.as("joined"), Materialized.as("results"))
                .toStream().to("out", TEXTS));
        ALL.put("foreign-key-burst", builder ->
            stream(builder, "left").flatMapValues(value -> Arrays.asList(("" + value).split("_"))).toTable()
                .join(table(builder, "right"), FOREIGN_KEY, BOTH).toStream().to("out", TEXTS));
        ALL.put("foreign-key-self", builder -> {
            KTable<String, String> rows = table(builder, "in");
            rows.leftJoin(rows, FOREIGN_KEY, BOTH)
                .toStream().to("out", TEXTS);
        });
        ALL.put("foreign-key-regroup", builder ->
            table(builder, "left").join(table(builder, "right"), FOREIGN_KEY, BOTH)
                .groupBy((key, value) -> KeyValue.pair(value, value)).count().toStream().to("out", COUNTS));
        ALL.put("foreign-key-versioned", builder ->
            versioned(builder, "left").join(versioned(builder, "right"), FOREIGN_KEY, BOTH)
                .toStream().to("out", TEXTS));
        ALL.put("global-join", builder -> {
            GlobalKTable<String, String> right = builder.globalTable("right");
            stream(builder, "left").join(right, (key, value) -> FOREIGN_KEY.apply(value), BOTH).to("out", TEXTS);
        });
        ALL.put("global-left-join", builder ->
            stream(builder, "left").selectKey((key, value) -> key)
                .leftJoin(builder.<String, String>globalTable("right", Consumed.as("all"), Materialized.as("rows")),
                    (key, value) -> FOREIGN_KEY.apply(value), BOTH, Named.as("joined"))
                .groupByKey().reduce(BOTH::apply)
                .toStream().to("out", TEXTS));
        ALL.put("global-store", builder -> {
            builder.addGlobalStore(textStore("marked").withLoggingDisabled(), "right", Consumed.with(TEXT, TEXT),
                () -> new ContextualProcessor<String, String, Void, Void>() {
                    @Override
                    public void process(Record<String, String> record) {
                        TimestampedKeyValueStore<String, String> marked = context().getStateStore("marked");
                        marked.put("" + record.value(), ValueAndTimestamp.make(record.key() + "!", record.timestamp()));
                    }
                });
            stream(builder, "left").processValues(() -> new ContextualFixedKeyProcessor<String, String, String>() {
                @Override
                public void process(FixedKeyRecord<String, String> record) {
                    TimestampedKeyValueStore<String, String> marked = context().getStateStore("marked");
                    String found = ValueAndTimestamp.getValueOrNull(marked.get("" + record.value()));
                    context().forward(record.withValue(found));
                }
            }).to("out", TEXTS);
        });
        ALL.put("versioned-join", builder ->
            stream(builder, "left").join(builder.table("right", versions("right", 100)), BOTH).to("out", TEXTS));
        ALL.put("versioned-left-join", builder ->
            stream(builder, "left").leftJoin(
                versioned(builder, "right").filter((key, value) -> !value.equals("7")).mapValues(value -> value + "!"),
                BOTH).to("out", TEXTS));
        ALL.put("versioned-join-grace", builder ->
            stream(builder, "left")
                .join(versioned(builder, "right"), BOTH, Joined.with(TEXT, TEXT, TEXT).withGracePeriod(TEN))
                .to("out", TEXTS));
        ALL.put("versioned-table-join", builder ->
            versioned(builder, "left").outerJoin(table(builder, "right"), BOTH, versions("joined", 30))
                .toStream().to("out", TEXTS));
        ALL.put("versioned-filter", builder ->
            versioned(builder, "in").filter((key, value) -> Integer.parseInt(value) > 2)
                .toStream().to("out", TEXTS));
        ALL.put("versioned-regroup", builder ->
            versioned(builder, "in").groupBy((key, value) -> KeyValue.pair(value, value)).count()
                .toStream().to("out", COUNTS));
        ALL.put("versioned-reduce", builder ->
            stream(builder, "in").groupByKey().reduce(BOTH::apply, versions("reduced", 30))
                .toStream().to("out", TEXTS));
    }
}
