import java.util.Arrays;
import java.util.regex.Pattern;
import org.apache.kafka.common.utils.Bytes;
import org.apache.kafka.streams.StreamsBuilder;
import org.apache.kafka.streams.kstream.CogroupedKStream;
import org.apache.kafka.streams.kstream.Consumed;
import org.apache.kafka.streams.kstream.JoinWindows;
import org.apache.kafka.streams.kstream.KGroupedStream;
import org.apache.kafka.streams.kstream.KStream;
import org.apache.kafka.streams.kstream.Materialized;
import org.apache.kafka.streams.kstream.Produced;
import org.apache.kafka.streams.kstream.SessionWindows;
import org.apache.kafka.streams.kstream.SlidingWindows;
import org.apache.kafka.streams.kstream.TimeWindows;
import org.apache.kafka.streams.processor.api.ContextualFixedKeyProcessor;
import org.apache.kafka.streams.processor.api.FixedKeyRecord;
import org.apache.kafka.streams.state.KeyValueStore;
import org.apache.kafka.streams.state.TimestampedKeyValueStore;
import org.apache.kafka.streams.state.ValueAndTimestamp;

/** The topologies of ../topologies-options.ts, by the same names. */
final class OptionTopologies extends Topologies {
    private static CogroupedKStream<String, String> cogrouped(StreamsBuilder builder) {
        return stream(builder, "left").groupByKey().<String>cogroup((key, value, all) -> all + value)
            .cogroup(stream(builder, "right").groupByKey(), (key, value, all) -> all + "(" + value + ")");
    }

    private static Materialized<String, String, KeyValueStore<Bytes, byte[]>> unnamed() {
        return Materialized.with(TEXT, TEXT);
    }

    static void declare() {
        ALL.put("cogroup-hopping", builder ->
            cogrouped(builder).windowedBy(TimeWindows.ofSizeAndGrace(TEN, TEN.plus(FIVE)).advanceBy(FIVE))
                .aggregate(() -> "")
                .toStream().to("out", Produced.with(WINDOWED, TEXT)));
        ALL.put("cogroup-sliding", builder ->
            cogrouped(builder).windowedBy(SlidingWindows.ofTimeDifferenceAndGrace(TEN, FIFTY))
                .aggregate(() -> "")
                .toStream().to("out", Produced.with(WINDOWED, TEXT)));
        ALL.put("cogroup-session", builder ->
            cogrouped(builder).windowedBy(SessionWindows.ofInactivityGapAndGrace(FIVE, FIFTY))
                .aggregate(() -> "", (key, left, right) -> BOTH.apply(left, right))
                .toStream().to("out", Produced.with(SESSION, TEXT)));
        ALL.put("process-values", builder -> {
            builder.addStateStore(textStore("previous"));
            stream(builder, "in").processValues(() -> new ContextualFixedKeyProcessor<String, String, String>() {
                @Override
                public void process(FixedKeyRecord<String, String> record) {
                    TimestampedKeyValueStore<String, String> previous = context().getStateStore("previous");
                    String before = ValueAndTimestamp.getValueOrNull(previous.get("" + record.key()));
                    previous.put("" + record.key(), ValueAndTimestamp.make(record.value(), record.timestamp()));
                    context().forward(record.withValue(before));
                }
            }, "previous").groupByKey().reduce(BOTH::apply)
                .toStream().to("out", TEXTS);
        });
        ALL.put("through", builder -> {
            stream(builder, "in").selectKey((key, value) -> value).to("middle");
            stream(builder, "middle").groupByKey().count().toStream().to("out", COUNTS);
        });
        ALL.put("extracted-time", builder ->
            builder.stream("in", Consumed.with(TEXT, TEXT).withTimestampExtractor((record, partitionTime) ->
                record.value() == null ? partitionTime : Long.parseLong((String) record.value()) - 2)).to("out"));
        ALL.put("pattern", builder ->
            builder.stream(Pattern.compile("in-[0-9]+")).to("out"));
        ALL.put("store-options", builder -> {
            KGroupedStream<String, String> grouped =
                stream(builder, "in").flatMapValues(value -> Arrays.asList(value, value)).groupByKey();
            grouped.reduce(BOTH::apply, unnamed().withLoggingDisabled()).toStream().to("unlogged");
            grouped.reduce(BOTH::apply, unnamed().withCachingDisabled()).toStream().to("uncached");
        });
        ALL.put("rekeyed-two-joins", builder -> {
            KStream<String, String> rekeyed = stream(builder, "in").selectKey((key, value) -> value);
            rekeyed.join(table(builder, "left"), BOTH).to("first");
            rekeyed.leftJoin(table(builder, "right"), BOTH).to("second");
        });
        ALL.put("optimized-repartitions", builder -> {
            KStream<String, String> rekeyed = stream(builder, "in").selectKey((key, value) -> value);
            rekeyed.to("copy");
            rekeyed.groupByKey().count().toStream().to("counts", COUNTS);
            rekeyed.filter((key, value) -> !"7".equals(value)).groupByKey().reduce(BOTH::apply)
                .toStream().to("reduced");
            rekeyed.mapValues(value -> value + "!").groupByKey().reduce(BOTH::apply).toStream().to("mapped");
            rekeyed.join(table(builder, "right"), BOTH).to("joined");
        });
        ALL.put("optimized-merge", builder -> {
            KStream<String, String> all =
                stream(builder, "in").selectKey((key, value) -> value).merge(stream(builder, "right"));
            all.groupByKey().count().toStream().to("counts", COUNTS);
            all.toTable().toStream().to("out");
        });
        ALL.put("self-join", builder ->
            stream(builder, "in")
                .join(stream(builder, "in"), BOTH, JoinWindows.ofTimeDifferenceAndGrace(TEN, TEN).after(FIVE))
                .to("out"));
        ALL.put("optimized-self-join", builder ->
            stream(builder, "in")
                .join(stream(builder, "in"), BOTH, JoinWindows.ofTimeDifferenceAndGrace(TEN, TEN).after(FIVE))
                .to("out"));
    }
}
